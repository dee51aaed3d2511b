package api_test

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/apitest"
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

func TestAnInstallersReviewWarnsOfAnswersWithoutALogin(t *testing.T) {
	r := newReviewRack(t)
	for text, warns := range map[string]bool{"rootpw --lock": true, "rootpw secret": false, "machine: {}": false} {
		r.putAnswers(text)
		got := r.reviewOfPreview("GET /machines/m0/boot?profile=ks", "")
		for field, texts := range map[string][]string{"warnings": {got.text}, "will_fail": got.row.WillFail} {
			if strings.Contains(strings.Join(texts, " "), "no SSH key or password") != warns {
				t.Errorf("%s: got %s %q, want the missing login there: %t", text, field, texts, warns)
			}
		}
	}
}
