package api_test

import (
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/apitest"
	"github.com/lpmos/lpmos/ui/api/types"
)

func galleryRack(t *testing.T) batchRack {
	t.Parallel()
	node, server := newGallery(t)
	return batchRack{t, node, server, apitest.Anna}
}

func TestAWrittenMachineHasNotBooted(t *testing.T) {
	r := galleryRack(t)
	r.ask("GET /machines?select=is:booted", "", 200, `"name":"web-1"`, `!"name":"written"`)
	for _, format := range []string{"ansible", "ansible-yaml"} {
		route := "GET /machines/export?format=" + format + "&select=name%3D"
		r.ask(route+"web-1", "", 200, "lpmos_booted", "lpmos_user", "lpmos_port", "!ansible_user")
		r.ask(route+"written", "", 200, "lpmos_installed", "!lpmos_booted")
	}
}

func TestOnlyAReplacedNICIsAWarning(t *testing.T) {
	for name, want := range map[string]string{"NIC": "same_machine_warning", "board": "!same_machine_warning"} {
		t.Run(name, func(t *testing.T) {
			r := galleryRack(t)
			var inv wire.Inventory
			r.node.Cluster.View(func(st *fleet.State) { inv = *st.MachinesByName("web-1")[0].Inventory })
			if name == "NIC" {
				inv.NICs = []wire.NIC{{Name: "eth0", MAC: "52:54:00:99:99:99"}}
			}
			inv.System.Serial = "NEW-BOARD"
			if name == "board" {
				inv.System.UUID = "7d1c0e52-3b7a-4c11-9f0e-5a2b8c9d1e34"
			}
			// The report may be refused, because it raises the conflict.
			_, _ = r.node.Cluster.Propose(t.Context(), fleet.ReportMachine{NewID: "new", BootID: "b", SessionHash: "s", MAC: inv.NICs[0].MAC, Inventory: inv})
			r.ask("GET /machines/web-1", "", 200, `"rival":{`, want)
		})
	}
}

func TestAnInstallersReviewNamesUnusedSettings(t *testing.T) {
	r := newBatchRack(t, 1)
	review := func(answers string, want ...string) {
		t.Helper()
		r.ask("POST /profiles", types.ProfileRequest{Name: "os", Replace: true, Kind: "script", Script: "#!ipxe\nchain {{answers}}a",
			Answers: []fleet.AnswerFile{{Name: "a", Text: answers}}}, 201)
		r.ask("GET /machines/m0/boot?profile=os", "", 200, want...)
	}
	review("dhcp", "plan_hash", "!--ssh-keys", "!DHCP server")
	r.propose(fleet.PutPreset{Preset: fleet.Preset{Name: "base", Default: true, Settings: fleet.Settings{SSHKeys: []string{teamKey}}}})
	r.ask("PUT /machines/m0", `{"address":"192.0.2.5/24"}`, 200)
	review("dhcp", "--ssh-keys", "DHCP server")
	review("{{static_address}} "+teamKey, "plan_hash", "!--ssh-keys", "!DHCP server")
}
