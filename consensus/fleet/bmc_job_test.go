package fleet

import (
	"fmt"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/hwraid"
)

// withVerifiedBMC returns a rig whose machine m1 runs the agent.
func withVerifiedBMC(t *testing.T) *rig {
	r := switched(t)
	r.must(NotePower{MachineID: "m1", Seq: r.power().Seq, Reading: PowerReading{State: PowerOn, Verified: true}})
	return r
}

func mirrorApproval(machine, jobID string, serials ...string) ApproveRAID {
	p := RAIDPlan{JobID: jobID, Change: hwraid.Change{Action: hwraid.Create, Controller: "c0", Level: "1"}}
	for i, serial := range serials {
		p.Change.Drives = append(p.Change.Drives, hwraid.Drive{ID: fmt.Sprint(i), Serial: serial, SizeBytes: 1 << 40})
		p.Drives = append(p.Drives, wire.PlanDisk{DiskID: wire.DiskID{Serial: serial, SizeBytes: 1 << 40}, Emptied: true,
			Contents: wire.Contents{Unreadable: hwraid.MayHoldData}})
	}
	p.BatchPlan = BatchPlan{MachineID: machine, HasData: true, Disks: len(serials), Power: ChangeNone}
	p.PlanHash = p.Consent().PlanHash
	return ApproveRAID{Plans: []RAIDPlan{p}, Confirm: len(serials)}
}

func (r *rig) job() *BMCJob { return r.machine("m1").BMCJob }

func (r *rig) jobStep(to JobStage) NoteBMCJob {
	return NoteBMCJob{MachineID: "m1", JobID: r.job().ID, From: r.job().Stage, To: to, BootID: r.machine("m1").BootID}
}

func (r *rig) wantStage(want JobStage) {
	r.t.Helper()
	if got := r.job(); got.Stage != want {
		r.t.Fatalf("got job %+v, want stage %s", got, want)
	}
}

// interruptions are what ends a job's approval, whatever its kind.
func interruptions() map[string]Body {
	return map[string]Body{
		"cancel":         CancelBMCJob{MachineID: "m1"},
		"protection":     ProtectMachine{MachineID: "m1", Protected: true},
		"out of service": PutMachines{[]MachineEdit{{MachineID: "m1", OutOfService: new("repair")}}},
		"power off":      AskPower{MachineID: "m1", Action: PowerOff},
		"emergency access": RecordOfflineActions{NodeID: "n1", Actions: []OfflineAction{
			{Seq: 1, MachineID: "m1", Kind: OfflinePower, Action: PowerOff, Outcome: OfflineDone}}},
		"restore": RaiseEpoch{Reason: "restored"},
		"no BMC":  PutBMC{MachineID: "m1", Address: new("")},
	}
}

func TestARAIDApprovalPassesTheGuards(t *testing.T) {
	t.Parallel()
	for name, spoil := range map[string]func(*ApproveRAID){
		"another drive":    func(b *ApproveRAID) { b.Plans[0].Change.Drives[1].Serial = "OTHER" },
		"another size":     func(b *ApproveRAID) { b.Plans[0].Change.Drives[1].SizeBytes++ },
		"another level":    func(b *ApproveRAID) { b.Plans[0].Change.Level = "0" },
		"unconfirmed data": func(b *ApproveRAID) { b.Plans[0].HasData = false },
		"a wrong count":    func(b *ApproveRAID) { b.Plans[0].Disks, b.Confirm = 1, 1 },
	} {
		t.Run(name, func(t *testing.T) {
			r, b := withVerifiedBMC(t), mirrorApproval("m1", "j1", "A", "B")
			spoil(&b)
			r.refused(Precondition, b)
		})
	}
	for name, before := range map[string]Body{"a task": create("t1"), "a boot": ask("rescue"), "protection": interruptions()["protection"],
		"another job": mirrorApproval("m1", "j0", "C", "D"), "a BIOS job": biosJob(ChangeNone)} {
		t.Run(name, func(t *testing.T) {
			r := withVerifiedBMC(t)
			r.must(before)
			r.refused(Conflict, mirrorApproval("m1", "j1", "A", "B"))
		})
	}
	switched(t).refused(Conflict, mirrorApproval("m1", "j1", "A", "B")) // its BMC is not verified
}

func TestARAIDRequestIsAllowedOnce(t *testing.T) {
	t.Parallel()
	r := withVerifiedBMC(t)
	r.must(mirrorApproval("m1", "j1", "A", "B"))
	r.refused(Conflict, create("t1"))
	if r.machine("m1").CheckNotWritten(nil, r.at) == nil {
		t.Error("emergency access may boot the machine, although the leader may have sent the request")
	}
	r.refused(Conflict, r.jobStep(JobBooting))
	send := r.jobStep(JobStaged)
	r.must(report("boot-2"))
	r.refused(Conflict, send) // the drives were checked against the earlier agent's inventory
	send = r.jobStep(JobStaged)
	r.must(send)
	r.refused(Conflict, send)
	r.refused(Conflict, r.jobStep(JobApproved))
}

func TestAnInterruptedRAIDJobSendsNothing(t *testing.T) {
	t.Parallel()
	for name, end := range interruptions() {
		t.Run(name, func(t *testing.T) {
			r := withVerifiedBMC(t)
			r.must(mirrorApproval("m1", "j1", "A", "B"))
			send := r.jobStep(JobStaged)
			r.must(end)
			r.refused(Conflict, send)
			if isOpen := r.job().IsOpen(); isOpen != (name == "restore") { // it may have been sent after the backup
				t.Errorf("got job %+v", r.job())
			}
		})
	}
	r := withVerifiedBMC(t)
	r.must(mirrorApproval("m1", "j1", "A", "B"))
	r.at = r.at.Add(r.s.Policy().ApprovalLife)
	r.refused(Conflict, r.jobStep(JobStaged))
	r.must(r.jobStep(JobApproved))
	r.wantStage(JobFailed)
}

func TestAWithdrawnRAIDJobBlocksBootsUntilItIsGone(t *testing.T) {
	t.Parallel()
	for name, end := range interruptions() {
		t.Run(name, func(t *testing.T) {
			r := withVerifiedBMC(t)
			r.must(mirrorApproval("m1", "j1", "A", "B"))
			r.must(r.jobStep(JobStaged), end)
			r.must(r.jobStep(JobBooting))
			r.wantStage(JobStaged)
			for _, work := range []Body{create("t1"), ask("rescue"), DeleteMachine{MachineID: "m1"},
				AskPower{MachineID: "m1", Action: PowerCycle}, AskPower{MachineID: "m1", Action: PowerOn}} {
				r.refused(Conflict, work)
			}
			r.must(CancelBMCJob{MachineID: "m1"})
			r.wantStage(JobStaged)
			r.must(CancelBMCJob{MachineID: "m1", Force: true})
			r.wantStage(JobCancelled)
		})
	}
}

func TestAMachineThatWasShutDownForAWithdrawnRAIDJobStaysOff(t *testing.T) {
	t.Parallel()
	r := withVerifiedBMC(t)
	r.must(mirrorApproval("m1", "j1", "A", "B"))
	r.must(r.jobStep(JobStaged))
	r.must(r.jobStep(JobBooting), LeaveAgent{SessionHash: "s-boot-1"})
	r.must(r.powerStep(PowerCut), CancelBMCJob{MachineID: "m1"})
	r.wantPower("")
	r.must(r.jobStep(JobCancelled))
	r.wantPower(PowerOn)
}

func TestADeletedVolumeTakesItsOSAndRaisesNoMissingDisk(t *testing.T) {
	t.Parallel()
	r := withVerifiedBMC(t)
	r.must(create("t1"))
	r.install("t1")
	r.must(report("boot-2"))
	volume := r.machine("m1").Installed.Disk
	approval := mirrorApproval("m1", "j1", "A", "B")
	approval.Plans[0].Replaced = []wire.DiskID{volume}
	r.must(approval)
	r.must(r.jobStep(JobStaged))
	if r.s.NotInAdvance(r.machine("m1")) == "" {
		t.Error("the old inventory can still carry an approval in advance")
	}
	after := report("boot-3")
	after.Inventory.Disks = nil
	r.must(r.jobStep(JobBooting), after)
	if m := r.machine("m1"); m.Installed != nil || m.Erased != nil || len(m.MissingDisks) > 0 {
		t.Errorf("got installed %+v, erased %+v and missing disks %v, want none", m.Installed, m.Erased, m.MissingDisks)
	}
	if got := r.machine("m1").TaskID; got != "" {
		t.Errorf("got the last task %s, want none, because what it installed is gone", got)
	}
}

func biosJob(power PowerChange) NoteBIOSChange {
	return NoteBIOSChange{MachineID: "m1", Changes: []BIOSChange{{Name: "Pxe", Old: "Off", New: "On"}}, JobID: "j0", Power: power,
		Job: &BIOSJob{Timeout: time.Hour, Items: []BIOSItem{{Name: "Pxe", Old: "Off", New: "On", State: "planned"}}}}
}

func (r *rig) biosReboot() NoteBMCJob {
	step := r.jobStep(JobBooting)
	step.PowerAction = PowerCycle
	return step
}

func TestABIOSJobRebootsOnce(t *testing.T) {
	t.Parallel()
	r := withVerifiedBMC(t)
	r.must(biosJob(ChangePowerOn))
	r.refused(Conflict, r.biosReboot())
	r.must(biosJob(ChangeRestart))
	reboot := r.biosReboot()
	r.must(reboot)
	r.wantPower(PowerCycle)
	r.must(r.powerStep(PowerDone), NoteLeader{NodeID: "n2", Term: 2})
	r.refused(Conflict, reboot)
	r.must(r.biosReboot())
	r.wantPower("")
}

func TestOtherWorkEndsABIOSJobsReboot(t *testing.T) {
	t.Parallel()
	ends := interruptions()
	ends["task"] = create("t1")
	for name, end := range ends {
		for _, isRequested := range []bool{false, true} {
			t.Run(fmt.Sprint(name, "/", isRequested), func(t *testing.T) {
				r := withVerifiedBMC(t)
				r.must(biosJob(ChangeRestart))
				reboot := r.biosReboot()
				if isRequested {
					r.must(reboot)
				}
				r.must(end)
				if r.power().Request.IsForJob() || r.job().Power != nil {
					t.Errorf("got request %+v and job %+v, want no reboot", r.power().Request, r.job())
				}
			})
		}
	}
}

// anyJobBody is anyBody for BMC jobs.
func anyJobBody(t *rapid.T, r *rig, m *Machine) Body {
	id, j := fmt.Sprintf("j%04d", r.index), m.BMCJob
	switch kind := rapid.IntRange(0, 9).Draw(t, "job kind"); {
	case !m.Power.Verified && kind > 1:
		return NotePower{MachineID: m.ID, Seq: m.Power.Seq, Reading: PowerReading{State: PowerOn, Verified: true}}
	case j != nil && kind == 0:
		return CancelBMCJob{MachineID: m.ID, JobID: oneOf(t, "job", "", j.ID, "other"), Force: rapid.Bool().Draw(t, "force")}
	case j.IsOpen() && kind > 1:
		return NoteBMCJob{MachineID: m.ID, JobID: j.ID, From: j.Stage, BootID: m.BootID, Applied: rapid.Bool().Draw(t, "applied"),
			To: oneOf(t, "stage", JobStaged, JobStaged, JobBooting, JobBooting, JobDone, JobFailed), PowerAction: oneOf(t, "action", "", PowerOn, PowerCycle),
			Problem: oneOf(t, "problem", "", "", "rejected"), States: oneOf(t, "states", nil, []string{"pending"}),
			BMCTask: oneOf(t, "BMC task", "", "/tasks/1"), DrivesChanged: evenly(t, "drives changed", false, false, false, true)}
	case kind%2 == 0:
		b := biosJob(oneOf(t, "power", ChangeNone, ChangePowerOn, ChangeRestart))
		b.MachineID, b.JobID = m.ID, id
		b.Booting, b.Job.Items[0].OneTime = oneOf(t, "booting", false, false, true), rapid.Bool().Draw(t, "one time")
		return b
	}
	b := oneOf(t, "change", mirrorApproval(m.ID, id, "A", "B"), volumeDeletion(m, id))
	b.OverCap = oneOf(t, "over cap", false, false, true)
	b.Restart, b.Plans[0].Power = true, oneOf(t, "power", ChangeNone, ChangePowerOn, ChangeRestart)
	return b
}

func checkJob(t *rapid.T, s *State, m *Machine) {
	j, r := m.BMCJob, m.Power.Request
	switch {
	case j.HoldsMachine() && (s.OpenTask(m) != nil || m.NextBoot != nil):
		t.Fatalf("machine %s has other work beside RAID job %+v", m.ID, j)
	case j.HoldsMachine() && j.Interruption == "" && (m.IsPutAside() || !j.coversPlan()):
		t.Fatalf("machine %s has RAID job %+v without an approval that holds", m.ID, j)
	case j.MayBeStaged() && j.Interruption != "" && r != nil && r.starts() && r.Step >= PowerStart:
		t.Fatalf("machine %s is being started, and its BMC may hold withdrawn job %+v", m.ID, j)
	}
}

// bmcJobsInLog has a RAID job that is done, one that is withdrawn, and a BIOS job with its reboot.
func bmcJobsInLog(r *rig, do func(Body)) {
	const id = "m777"
	machine := func() *Machine { return r.machine(id) }
	note := func(n NoteBMCJob) {
		n.MachineID, n.JobID, n.From, n.BootID = id, machine().BMCJob.ID, machine().BMCJob.Stage, machine().BootID
		do(n)
	}
	approve := func(jobID string, serials ...string) {
		b := mirrorApproval(id, jobID, serials...)
		b.OverCap = true
		do(b)
		note(NoteBMCJob{To: JobStaged})
	}
	do(rackReport(777, sda()))
	do(PutBMC{MachineID: id, Address: new("10.0.9.77")})
	do(NotePower{MachineID: id, Seq: machine().Power.Seq, Term: r.s.Leader().Term, Step: PowerDone,
		Reading: PowerReading{State: PowerOn, Verified: true}})
	approve("j1", "A", "B")
	note(NoteBMCJob{To: JobBooting, Applied: true})
	note(NoteBMCJob{To: JobDone})
	approve("j2", "C", "D")
	note(NoteBMCJob{To: JobBooting, BMCTask: "/tasks/1", DrivesChanged: true})
	do(AskPower{MachineID: id, Action: PowerCycle}) // refused
	do(CancelBMCJob{MachineID: id, Force: true})
	change := biosJob(ChangeRestart)
	change.MachineID = id
	do(change)
	note(NoteBMCJob{To: JobBooting, States: []string{"pending"}, PowerAction: PowerCycle})
}
