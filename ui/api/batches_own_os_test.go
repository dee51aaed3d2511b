package api_test

import (
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// reportDisks has the agent of m0, which has a TPM, report in a new boot.
func (r batchRack) reportDisks(boot string, disks ...wire.Disk) {
	const mac = "52:54:00:07:00:00"
	inv := wire.Inventory{Version: wire.InventoryVersion, NICs: []wire.NIC{{Name: "eth0", MAC: mac}}, TPM: &wire.TPM{Version: "2.0"}, Disks: disks}
	r.propose(fleet.ReportMachine{NewID: "m0", BootID: boot, SessionHash: boot, MAC: mac, Inventory: inv})
}

// startTask approves the reviewed install of m0 and starts it in the agent's boot "first".
func (r batchRack) startTask(set fleet.Settings) (t *fleet.Task) {
	request := types.BatchRequest{Selection: types.Selection{Machines: []string{"m0"}}, Settings: set}
	approval := r.tick(r.ask("POST /batches/plan", request, 200))
	r.ask("POST /batches", types.NewBatch{Settings: set, BatchApproval: approval}, 201)
	r.node.Cluster.View(func(st *fleet.State) { t = st.OpenTask(st.Machine("m0")) })
	r.propose(fleet.StartInstall{TaskID: t.ID, Generation: t.Generation, SessionHash: "first", PlanHash: t.PlanHash})
	return t
}

func (r batchRack) advance(t *fleet.Task, p wire.Progress) {
	r.propose(fleet.Advance{Items: []fleet.AdvanceItem{{TaskID: t.ID, Generation: t.Generation, Progress: p}}})
}

func TestOnlyAReinstallOverItsOwnOSNeedsNoConfirmationOfData(t *testing.T) {
	tiny := fleet.Settings{Image: "tiny", SSHKeys: []string{teamKey}}
	anyContents := types.BatchApproval{AnyContents: true}
	for name, c := range map[string]struct {
		batch    types.NewBatch
		approved bool
	}{
		"a reinstall":       {types.NewBatch{Reinstall: true}, true},
		"an install":        {types.NewBatch{Settings: tiny}, false},
		"in advance":        {types.NewBatch{Reinstall: true, NextBoot: true}, true},
		"with any contents": {types.NewBatch{Reinstall: true, NextBoot: true, BatchApproval: anyContents}, false},
		"with any contents in the agent, where it has no effect": {types.NewBatch{Reinstall: true, BatchApproval: anyContents}, true},
		"on another disk": {types.NewBatch{Reinstall: true, Settings: fleet.Settings{Disk: "DATA"}}, false},
	} {
		t.Run(name, func(t *testing.T) {
			r := newBatchRack(t, 0)
			os := wire.Disk{Name: "sda", Serial: "OS", WWN: "0x5000c500a0000001", SizeBytes: 1 << 30}
			data := wire.Disk{Name: "sdb", Serial: "DATA", SizeBytes: 2 << 30, Contents: wire.Contents{Signatures: []string{"xfs"}}}
			r.reportDisks("first", os, data)
			task := r.startTask(tiny)
			r.advance(task, wire.Progress{Stage: wire.StageConfiguring, Percentage: 95})
			r.propose(fleet.FinishInstall{TaskID: task.ID, Generation: task.Generation, SessionHash: "first"})
			os.Contents = wire.Contents{Table: "gpt", OS: "Debian 13", Marker: &wire.Marker{MachineID: "m0", TaskID: task.ID}}
			os.Contents.Partitions = []wire.Partition{{Number: 1, SizeBytes: 1 << 20, Filesystem: "ext4"}}
			r.reportDisks("second", os, data)
			if c.batch.NextBoot {
				r.propose(fleet.LeaveAgent{SessionHash: "second"})
			}

			request := types.BatchRequest{Selection: types.Selection{Machines: []string{"m0"}}, Reinstall: c.batch.Reinstall,
				NextBoot: c.batch.NextBoot, Settings: c.batch.Settings}
			approval := r.tick(r.ask("POST /batches/plan", request, 200, `"has_data":true`))
			approval.Plans[0].HasData = false
			c.batch.Plans = approval.Plans
			c.batch.Confirm = approval.Confirm
			if c.approved {
				r.ask("POST /batches", c.batch, 201, `"state":"running"`)
			} else {
				r.ask("POST /batches", c.batch, 412, "was not confirmed (has_data)")
			}
		})
	}
}
