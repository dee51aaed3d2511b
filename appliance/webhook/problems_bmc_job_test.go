package webhook

import (
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/hwraid"
)

func (r *problemRig) changeFleet(body fleet.Body) (m *fleet.Machine) {
	r.t.Helper()
	if _, err := r.fleet.Propose(r.t.Context(), body); err != nil {
		r.t.Fatal(err)
	}
	r.fleet.View(func(s *fleet.State) { m = s.Machine("m1") })
	return m
}

func TestAFailedRAIDJobReachesWebhooksOnce(t *testing.T) {
	withProblemRig(t, func(r *problemRig) {
		const mac = "52:54:00:07:00:01"
		r.changeFleet(fleet.ReportMachine{NewID: "m1", BootID: "b1", SessionHash: "s1", MAC: mac,
			Inventory: wire.Inventory{Version: wire.InventoryVersion, NICs: []wire.NIC{{Name: "eth0", MAC: mac}}}})
		m := r.changeFleet(fleet.PutBMC{MachineID: "m1", Address: new("redfish://10.8.0.1")})
		r.changeFleet(fleet.NotePower{MachineID: "m1", Seq: m.Power.Seq, Step: fleet.PowerDone, Reading: fleet.PowerReading{State: fleet.PowerOn, Verified: true}})
		p := fleet.RAIDPlan{JobID: "j1", Drives: []wire.PlanDisk{{DiskID: wire.DiskID{Serial: "A"}, Emptied: true}},
			Change: hwraid.Change{Action: hwraid.Create, Level: "0", Drives: []hwraid.Drive{{Serial: "A"}}}}
		p.MachineID, p.Disks, p.Power = "m1", 1, fleet.ChangeNone
		p.PlanHash = p.Consent().PlanHash
		r.changeFleet(fleet.ApproveRAID{Plans: []fleet.RAIDPlan{p}, Confirm: 1})
		r.changeFleet(fleet.NoteBMCJob{MachineID: "m1", JobID: "j1", From: fleet.JobApproved, To: fleet.JobStaged, BootID: "b1"})
		r.expect(time.Minute, "")

		r.changeFleet(fleet.ProtectMachine{MachineID: "m1", Protected: true}) // the BMC may still hold the job
		r.expect(promptly, "bmc_job 1")
		r.changeFleet(fleet.NoteBMCJob{MachineID: "m1", JobID: "j1", From: fleet.JobStaged, To: fleet.JobFailed, Problem: "outcome unknown"})
		r.expect(time.Minute, "")
		r.restart()
		r.expect(10*time.Minute, "")
		r.changeFleet(fleet.CancelBMCJob{MachineID: "m1"})
		r.expect(10*time.Minute, "bmc_job 0")
	})
}
