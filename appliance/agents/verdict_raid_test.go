package agents

import (
	"sync"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/hwraid"
)

// stagedRAIDJob returns an agent whose machine has to reboot to run the job that its BMC holds.
func (r *rig) stagedRAIDJob() (session, machineID string) {
	r.propose(fleet.RaiseLevel{Level: fleet.Level})
	session = r.report(machineReport())
	var m *fleet.Machine
	r.c.View(func(s *fleet.State) { m = s.MachineByMAC(mac) })
	r.propose(fleet.PutBMC{MachineID: m.ID, Address: new("redfish://10.8.0.1")})
	r.c.View(func(s *fleet.State) { m = s.MachineByMAC(mac) })
	r.propose(fleet.NotePower{MachineID: m.ID, Seq: m.Power.Seq, Step: fleet.PowerDone, Reading: fleet.PowerReading{State: fleet.PowerOn, Verified: true}})
	p := fleet.RAIDPlan{JobID: "j1", Drives: []wire.PlanDisk{{DiskID: wire.DiskID{Serial: "A"}, Emptied: true}},
		Change: hwraid.Change{Action: hwraid.Create, Level: "0", Drives: []hwraid.Drive{{Serial: "A"}}}}
	p.MachineID, p.Disks, p.Power = m.ID, 1, fleet.ChangeNone
	p.PlanHash = p.Consent().PlanHash
	r.propose(fleet.ApproveRAID{Plans: []fleet.RAIDPlan{p}, Confirm: 1})
	r.propose(fleet.NoteBMCJob{MachineID: m.ID, JobID: "j1", From: fleet.JobApproved, To: fleet.JobStaged, BootID: m.BootID})
	r.propose(fleet.NoteBMCJob{MachineID: m.ID, JobID: "j1", From: fleet.JobStaged, To: fleet.JobBooting})
	return session, m.ID
}

func TestOnlyACurrentNodeOrdersTheRebootForARAIDJob(t *testing.T) {
	for name, c := range map[string]struct {
		arise func(r *rig, machineID string)
		want  wire.Verdict
	}{
		"current":        {func(*rig, string) {}, wire.VerdictReboot},
		"without quorum": {func(r *rig, _ string) { r.c.cut = true }, wire.VerdictWait},
		"behind a cancel": {func(r *rig, id string) {
			r.c.behind = sync.OnceFunc(func() { r.propose(fleet.CancelBMCJob{MachineID: id}) })
		}, wire.VerdictWait},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			session, id := r.stagedRAIDJob()
			c.arise(r, id)
			if got := r.poll(session); got.Verdict != c.want {
				t.Errorf("the agent is told %s (%s), want %s", got.Verdict, got.Reason, c.want)
			}
		})
	}
}
