package api_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

func (r batchRack) addSystem(name string, system wire.Configurer) {
	r.propose(fleet.PutImage{Image: fleet.Image{Name: name, OSType: name, Digest: strings.Repeat("cd", 32), SizeBytes: 1 << 20, Sector: 512,
		Facts: &wire.ImageFacts{Table: "gpt", Version: wire.FactsVersion, Config: system, Partitions: []wire.Partition{{Number: 3, Label: "boot", Filesystem: "ext4"}}}}})
}

func TestWhatAnImageCannotReadIsRefusedAtOnce(t *testing.T) {
	r := newBatchRack(t, 1)
	r.addSystem("coreos", wire.ConfigCoreOS)
	const order = `{"target_mac":"52:54:00:00:99:01","settings":{"image":"coreos","user_data":`
	r.ask("POST /tasks", order+`"#cloud-config\n"}}`, 400, "provide an Ignition file")
	r.ask("POST /tasks", order+`"{\"ignition\":{\"version\":\"3.0.0\"},\"passwd\":1}"}}`, 400, "Ignition would abort the boot")
	r.ask("PUT /presets/web", `{"user_data":"{\"ignition\":{}}"}`, 400, "requires a version")
}

func TestTheSecretsOfTalosAreKeptFromViewers(t *testing.T) {
	const secret = "wlzjyw.bei2zfylhs2by0wd"
	r := newBatchRack(t, 1)
	r.addSystem("talos", wire.ConfigTalos)
	r.ask("PUT /presets/web", `{"image":"talos","user_data":"machine:\n  token: `+secret+`\n"}`, 200)
	var made struct{ ID string }
	if err := json.Unmarshal(r.ask("POST /tasks", `{"machine_id":"ser0","preset":"web"}`, 201, "TCP port 50000", "!will not be able to log in"), &made); err != nil {
		t.Fatal(err)
	}
	viewer := r.as("vera", people.Viewer)
	for _, path := range []string{"/tasks/" + made.ID, "/tasks", "/machines/ser0", "/presets", "/presets/web", "/audit"} {
		viewer.ask("GET "+path, "", 200, "!"+secret)
	}
}
