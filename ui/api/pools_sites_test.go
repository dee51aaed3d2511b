package api_test

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

func TestAPoolPrefersConnectedSitesAndWarnsOfOthers(t *testing.T) {
	r := newBatchRack(t, 0)
	for i, region := range []string{"dc2", "dc1"} {
		id, mac := region+"-machine", "52:54:00:07:00:0"+string(rune('0'+i))
		r.propose(fleet.ReportMachine{NewID: id, RegionID: region, BootID: "boot", SessionHash: id, MAC: mac, Inventory: wire.Inventory{
			Version: wire.InventoryVersion, System: wire.System{Serial: "SER-" + id}, NICs: []wire.NIC{{Name: "eth0", MAC: mac}},
			CPU: wire.CPU{Cores: 1 + i}, Disks: []wire.Disk{{Serial: "DISK-" + id, SizeBytes: 1 << 30}}}})
	}
	r.ask("PUT /pools/lab", `{"machines": ["dc1-machine", "dc2-machine"]}`, 200)
	approval := r.tick(r.ask("GET /pools/lab/review", "", 200))
	for i := range approval.Plans {
		approval.Plans[i].Disks = 1
	}
	r.ask("POST /pools/lab/approve", map[string]any{"plans": approval.Plans, "confirm": approval.Confirm}, 200)
	r.node.Membership.Silence() // the only node of dc2, whose smaller machine would be handed out first

	allocate := func(purpose string) string {
		return string(r.ask("POST /pools/lab/allocate", types.AllocationRequest{Purpose: purpose, Count: 1}, 200))
	}
	if got := allocate("first"); !strings.Contains(got, `"id":"dc1-machine"`) || strings.Contains(got, "disconnected") {
		t.Errorf("got %.300s, want the machine of dc1 without a warning", got)
	}
	if got := allocate("second"); !strings.Contains(got, "disconnected site (region dc2)") {
		t.Errorf("got %.300s, want a warning about dc2", got)
	}
}
