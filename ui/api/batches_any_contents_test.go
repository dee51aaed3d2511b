package api_test

import (
	"fmt"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

const restartFirst = `{"machines":["m0"],"restart":true}`

// reportAndLeave has a machine report disks of growing size, with this partition table, and then boot its OS.
func (r batchRack) reportAndLeave(i int, table string, disks ...wire.Disk) {
	mac, session := fmt.Sprint("52:54:00:07:00:0", i), fmt.Sprint(table, i)
	inv := wire.Inventory{Version: wire.InventoryVersion, NICs: []wire.NIC{{Name: "eth0", MAC: mac}}}
	for n, d := range disks {
		d.Name = fmt.Sprint("disk", n)
		d.SizeBytes = 1 << (30 + n)
		d.Contents.Table = table
		inv.Disks = append(inv.Disks, d)
	}
	r.propose(fleet.ReportMachine{NewID: fmt.Sprint("m", i), BootID: session, SessionHash: session, MAC: mac, Inventory: inv})
	r.propose(fleet.LeaveAgent{SessionHash: session})
}

func (r batchRack) wantStillApproved(task string, approved bool) {
	r.Helper()
	status := `"status":"needs_review"`
	if approved {
		status = `"status":"approved"`
	}
	r.ask("GET /tasks/"+task, "", 200, status)
}

func TestAnyContentsNeedsAUniqueDiskID(t *testing.T) {
	const wwn = "naa.5000c500c8a1b207"
	for name, c := range map[string]struct {
		disks, elsewhere []wire.Disk
		covered          bool
	}{
		"serial":             {disks: []wire.Disk{{Serial: "ZL2K9A"}}, covered: true},
		"WWN":                {disks: []wire.Disk{{WWN: wwn}}, covered: true},
		"NVMe namespaces":    {disks: []wire.Disk{{Serial: "S64F", WWN: "eui.0025385b1"}, {Serial: "S64F", WWN: "eui.0025385b2"}}, covered: true},
		"duplicate serial":   {disks: []wire.Disk{{Serial: "ZL2K9A"}, {Serial: "ZL2K9A"}}},
		"in another machine": {disks: []wire.Disk{{Serial: "ZL2K9A", WWN: wwn}}, elsewhere: []wire.Disk{{Serial: "ZL2K9A", WWN: wwn}}},
		"placeholder serial": {disks: []wire.Disk{{Serial: "0123456789ABCDEF"}}},
		"placeholder WWN":    {disks: []wire.Disk{{WWN: "0x5000000000000001"}}},
		"derived WWN":        {disks: []wire.Disk{{Serial: "00000000", WWN: "t10.ATA SSD 00000000"}}},
		"only a path":        {disks: []wire.Disk{{Path: "pci-0000:00:04.0"}}},
	} {
		t.Run(name, func(t *testing.T) {
			r := newBatchRack(t, 0)
			r.reportAndLeave(0, "gpt", c.disks...)
			r.reportAndLeave(1, "gpt", c.elsewhere...)
			offer := `"any_contents":{"limit"`
			if c.covered {
				offer = `"any_contents":{"disks"`
			}
			r.ask("PUT /machines/m0", `{"disk":"smallest"}`, 200)
			a := r.tick(r.ask("POST /batches/plan", restartFirst, 200, offer))
			a.Restart = true
			a.AnyContents = true
			b := r.create(a)
			r.reportAndLeave(0, "mbr", c.disks...)
			r.wantStillApproved(b.Machines[0].TaskID, c.covered)
		})
	}
}

func TestBothApproversMustChooseAnyContents(t *testing.T) {
	for _, c := range []struct {
		first, second bool
		shown         string
	}{
		{true, true, "First approval covers any contents"},
		{true, false, "First approval covers any contents"},
		{false, true, "approved only the contents shown"},
	} {
		t.Run(fmt.Sprint(c.first, c.second), func(t *testing.T) {
			r := runningRack(t).as("anna", people.Admin)
			r.ask("PUT /policy", `{"approval_cap":10,"approval_window_minutes":10,"second_approver":"always"}`, 200)
			a := r.tick(r.ask("POST /batches/plan", restartFirst, 200))
			a.Restart = true
			a.AnyContents = c.first
			b := r.create(a)
			second := r.as("bert", people.Admin)
			second.ask("GET /batches/"+b.ID+"/review", "", 200, c.shown)
			a.AnyContents = c.second
			second.ask("POST /batches/"+b.ID+"/approve", a, 200)
			r.netboot(0, "mbr")
			r.wantStillApproved(b.Machines[0].TaskID, c.first && c.second)
		})
	}
}

func TestAnyContentsIsNotStored(t *testing.T) {
	r := newBatchRack(t, 1)
	r.ask("PUT /presets/web", `{"image":"tiny","any_contents":true}`, 400, "any_contents")
	r.ask("POST /pools/lab/approve", `{"plans":[],"confirm":0,"any_contents":true}`, 400, "any_contents")
}
