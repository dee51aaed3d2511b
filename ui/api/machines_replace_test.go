package api_test

import (
	"context"
	"encoding/json"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/types"
)

func TestReplacingAMachine(t *testing.T) {
	r := newBatchRack(t, 2)
	const route, preview = "POST /machines/m0/replace", `{"spare":"m1","dry_run":true}`
	r.ask(route, preview, 409, "still responds") // its agent
	r.installWith("0", `{"image":"tiny","user_data":"#cloud-config\n# 52:54:00:07:00:00\n"}`)

	probed := func(answers, isProbed bool) batchRack {
		return r.with(func(cfg *api.Config) {
			cfg.ProbeOS = func(context.Context, *fleet.Machine) (bool, bool) { return answers, isProbed }
		})
	}
	probed(true, true).ask(route, preview, 409, "still responds")
	probed(true, false).ask(route, preview, 409, "no node can probe it now")
	probed(false, true).ask(route, preview, 200, "!no node probes")
	r.as("vic", people.Viewer).ask(route, preview, 403)
	r.ask(route, `{"spare":"m1"}`, 400, "plan_hash")
	var plan types.Replacement
	if err := json.Unmarshal(r.ask(route, preview, 200, "no node probes", "user data refers to old NIC"), &plan); err != nil {
		t.Fatal(err)
	}
	confirmed := types.ReplaceRequest{Spare: "m1", PlanHash: plan.PlanHash}
	probed(true, true).ask(route, confirmed, 409, "still responds")
	r.ask(route, `{"spare":"m1","plan_hash":"other"}`, 412)
	r.as("otto", people.Operator).ask(route, confirmed, 200)
	r.ask("GET /machines/m0", "", 404)

	r.ask("POST /batches/plan", `{"machines":["m1"],"reinstall":true}`, 200, "plan_hash")
	r.as("vic", people.Viewer).ask("GET /machines/m1", "", 200, "!cloud-config", "!installed_with")
	r.ask("POST /batches/plan", `{"select":"*","arrivals":1,"settings":{"image":"tiny"}}`, 200, "lpmos reinstall "+plan.Name, "!plan_hash")
}

const reinstallSpare = `{"machines":["m1"],"reinstall":true}`

// replace has m1 take the place of m0. The preview must contain the texts.
func (r batchRack) replace(texts ...string) {
	r.Helper()
	var plan types.Replacement
	preview := r.ask("POST /machines/m0/replace", `{"spare":"m1","dry_run":true}`, 200, texts...)
	if err := json.Unmarshal(preview, &plan); err != nil {
		r.Fatal(err)
	}
	r.ask("POST /machines/m0/replace", types.ReplaceRequest{Spare: "m1", PlanHash: plan.PlanHash}, 200)
}

func TestASpareDoesNotGetANetworkFileForTheOldNICs(t *testing.T) {
	r := newBatchRack(t, 2)
	file := func(mac string) string {
		return `"network_config":"version: 2\nethernets:\n  lan: {match: {macaddress: '` + mac + `'}, dhcp4: true}\n"`
	}
	r.installWith("0", `{"image":"tiny",`+file("52:54:00:07:00:00")+`}`)
	r.replace("network file refers to old NIC 52:54:00:07:00:00")
	r.ask("POST /batches/plan", reinstallSpare, 200, "specify a corrected file", "!plan_hash")
	r.ask("POST /tasks", `{"machine_id":"m1","own_settings":true}`, 409, "specify a corrected file")
	r.ask("POST /batches/plan", `{"machines":["m1"],"reinstall":true,"settings":{`+file("52:54:00:07:00:01")+`}}`, 200, "plan_hash")
}

func TestAReplacementNamesWhatStaysWithTheHardware(t *testing.T) {
	r := newBatchRack(t, 2)
	r.propose(fleet.PutMachines{Edits: []fleet.MachineEdit{{MachineID: "m0", Labels: map[string]string{"rack": "r7", "role": "db"}}}})
	r.installWith("0", `{"image":"tiny","disk":"DISK0","network":{"cards":["52:54:00:07:00:00"],"vlan":7}}`)
	r.replace("label rack=r7 describes", "!label role=db describes", "OS disk DISK0 does not move", "select old NIC 52:54:00:07:00:00")
	r.ask("POST /batches/plan", reinstallSpare, 200, "has no NIC 52:54:00:07:00:00", "!plan_hash")
}

func TestASpareHasNoDriftFromItsPresetsImage(t *testing.T) {
	r := newBatchRack(t, 2)
	r.propose(fleet.PutPreset{Preset: fleet.Preset{Name: "web", Settings: fleet.Settings{Image: "tiny"}}})
	r.installWith("0", `{},"preset":"web"`) // the preset is a field beside the settings
	r.replace()
	r.ask("POST /batches/plan", reinstallSpare, 200, "plan_hash", `"preset":"web"`, "!differ from preset")
}

func TestTheImageThatASpareNeedsIsNotPruned(t *testing.T) {
	r := newBatchRack(t, 2)
	r.installWith("0", `{"image":"tiny"}`)
	r.replace()
	site := &siteRig{t, r.node, r.server, people.Admin}
	site.refused("images: []", "prune=true", 400, "the image is needed to reinstall ")
}
