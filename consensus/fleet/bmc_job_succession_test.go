package fleet

import (
	"slices"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

func biosJobOf(id string, names ...string) NoteBIOSChange {
	b := biosJob(ChangeNone)
	b.JobID, b.Job.Items = id, nil
	for _, name := range names {
		b.Job.Items = append(b.Job.Items, BIOSItem{Name: name, Old: "Off", New: "On", State: "planned"})
	}
	return b
}

func TestNoJobHidesTheFailureOfAnother(t *testing.T) {
	t.Parallel()
	jobs := map[string]Body{
		"mirror": mirrorApproval("m1", "j1", "A", "B"), "other mirror": mirrorApproval("m1", "j2", "C", "D"),
		"setting": biosJobOf("j3", "Pxe"), "other setting": biosJobOf("j4", "Vlan"),
	}
	for failedName, failed := range jobs {
		for nextName, next := range jobs {
			r := withVerifiedBMC(t)
			r.must(failed)
			r.must(r.jobStep(JobFailed))
			if nextName != failedName {
				r.refused(Conflict, next)
				r.must(CancelBMCJob{MachineID: "m1"})
			}
			r.must(next)
		}
	}
}

func TestARefusedBIOSChangeLeavesTheEarlierJob(t *testing.T) {
	t.Parallel()
	for _, stage := range []JobStage{JobStaged, JobFailed} {
		r := withVerifiedBMC(t)
		r.must(biosJobOf("first", "Pxe"))
		r.must(r.jobStep(stage), biosJobOf("second", "Pxe"))
		r.must(r.jobStep(JobCancelled))
		wantSame(t, "job", r.job().ID, "first")
		r.wantStage(stage)
	}
}

func TestLaterJobsDoNotHideThatTheVolumesMayHaveChanged(t *testing.T) {
	t.Parallel()
	r := withVerifiedBMC(t)
	r.must(mirrorApproval("m1", "j1", "A", "B"))
	r.must(r.jobStep(JobStaged))
	r.must(r.jobStep(JobFailed), CancelBMCJob{MachineID: "m1"}, biosJobOf("j2", "Pxe"), biosJobOf("j3", "Pxe"))
	wantSame(t, "the inventory is trusted", r.s.NotInAdvance(r.machine("m1")) == "", false)
	r.must(report("boot-2"))
	wantSame(t, "a new inventory is trusted", r.s.NotInAdvance(r.machine("m1")), "")
}

func TestAnUnidentifiedJobEndsTheApproval(t *testing.T) {
	t.Parallel()
	r := withVerifiedBMC(t)
	r.must(mirrorApproval("m1", "j1", "A", "B"))
	r.must(r.jobStep(JobStaged))
	found := r.jobStep(JobStaged)
	found.Unidentified = "/tasks/JID_1"
	r.must(found)
	r.must(r.jobStep(JobBooting))
	r.wantStage(JobStaged)
	r.refused(Conflict, AskPower{MachineID: "m1", Action: PowerCycle})
	r.must(CancelBMCJob{MachineID: "m1", Force: true}, AskPower{MachineID: "m1", Action: PowerCycle})
}

func TestAnAgentThatOutrunsThePowerOffLeavesNothingToFail(t *testing.T) {
	t.Parallel()
	r := withVerifiedBMC(t)
	r.must(mirrorApproval("m1", "j1", "A", "B"))
	r.must(r.jobStep(JobStaged))
	applied := r.jobStep(JobBooting)
	applied.Applied = true
	r.must(applied, LeaveAgent{SessionHash: "s-boot-1"})
	r.must(r.powerStep(PowerCut), report("boot-2"))
	r.must(r.jobStep(JobDone))
	r.wantPower("")
	r.must(NotePower{MachineID: "m1", Seq: r.power().Seq, Reading: PowerReading{State: PowerOff}})
	r.wantPower(PowerOn) // the BMC was only late
}

func TestARestartThatLosesTheRaceWithItsTaskIsOnlyMissed(t *testing.T) {
	t.Parallel()
	r := withVerifiedBMC(t)
	r.must(LeaveAgent{SessionHash: "s-boot-1"}, create("t1"), AskPower{MachineID: "m1", Action: PowerCycle}, report("boot-2"))
	r.must(r.approve("t1"))
	r.must(r.start("t1"))
	r.must(r.powerStep(PowerCut))
	wantSame(t, "a missed reboot", HasMissedReboot(r.machine("m1")), true)
}

// deleteOneOfTwins installs on one of two disks, deletes a volume that may be either, and reports those that are left.
func deleteOneOfTwins(t *testing.T, left ...int) *rig {
	r := withVerifiedBMC(t)
	r.must(report("boot-2", sda(), withDebian(disk("B", 960))), create("t1"))
	r.install("t1")
	r.must(report("boot-3", r.machine("m1").Inventory.Disks...))
	disks := slices.Clone(r.machine("m1").Inventory.Disks)
	deletion := volumeDeletion(r.machine("m1"), "j1")
	deletion.Plans[0].Replaced, deletion.Plans[0].Candidates = nil, []wire.DiskID{disks[0].ID(), disks[1].ID()}
	r.must(deletion)
	r.must(r.jobStep(JobStaged))
	after := report("boot-4")
	after.Inventory.Disks = nil
	for _, i := range left {
		after.Inventory.Disks = append(after.Inventory.Disks, disks[i])
	}
	r.must(r.jobStep(JobBooting), after)
	return r
}

func TestADeletionExplainsTheLossOfOneOfItsCandidates(t *testing.T) {
	t.Parallel()
	wantSame(t, "missing after one has gone", len(deleteOneOfTwins(t, 0).machine("m1").MissingDisks), 0)
	wantSame(t, "missing after both have gone", len(deleteOneOfTwins(t).machine("m1").MissingDisks), 2)
}

func TestSavedSettingsOutliveTheOSVolume(t *testing.T) {
	t.Parallel()
	r := deleteOneOfTwins(t, 1)
	m := r.machine("m1")
	if m.Installed != nil || r.s.ReinstallSettings(m).Image != r.task("t1").Spec.Image || m.Inherited.RAIDLevel != "1" {
		t.Fatalf("got %+v and %+v, want no OS, and its settings and RAID level", m.Installed, m.Inherited)
	}
	r.must(r.jobStep(JobFailed))
	r.eraseWith("e1", Settings{Erase: wire.EraseClear})
	wantSame(t, "settings after an erase", r.machine("m1").Inherited, nil)
}
