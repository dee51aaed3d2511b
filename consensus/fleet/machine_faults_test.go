package fleet

import (
	"slices"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

// failWrite has an install fail on the disk sda.
func (r *rig) failWrite(task string) {
	r.t.Helper()
	r.must(create(task))
	r.must(r.approve(task))
	r.must(r.start(task))
	r.must(r.finish(task, &wire.TaskError{Code: wire.CodeVerifyFailed, Message: "it differs", Failing: []wire.DiskID{sda().ID()}, Trace: []string{"sda: flush: errno 5"}}))
}

func (r *rig) wantBadDisks(when, machine string, want ...wire.DiskID) {
	r.t.Helper()
	if got := r.s.adviceOn(r.machine(machine)).BadDisks; !slices.Equal(got, want) {
		r.t.Errorf("%s, the bad disks are %v, want %v", when, got, want)
	}
}

func soundDisk() wire.Readings {
	return wire.Readings{Disks: []wire.DiskHealth{{Disk: sda().ID(), Grade: wire.GradeGood}}}
}

func testedDisk(session string, grade wire.Grade) NoteCheck {
	return NoteCheck{SessionHash: session, Result: wire.CheckResult{ID: "c1", Disks: []wire.DiskTrial{{Disk: sda().ID(), Trial: wire.Trial{Grade: grade}}}}}
}

func TestThePlannerHearsOfBadDisks(t *testing.T) {
	t.Parallel()
	r, b := checkable(t, "boot-1")
	r.must(NoteReadings{b.SessionHash, failingDisk()})
	r.wantBadDisks("by its readings", "m1", sda().ID())
	r.must(NoteReadings{b.SessionHash, soundDisk()})
	r.wantBadDisks("after good readings", "m1")
	r.must(askCheck("c1", "m1"), testedDisk(b.SessionHash, wire.GradeBad))
	r.wantBadDisks("by its test", "m1", sda().ID())
}

func TestADiskThatFailedAWriteStaysBad(t *testing.T) {
	t.Parallel()
	r, b := checkable(t, "boot-1")
	r.failWrite("t1")
	r.must(DeleteTask{TaskID: "t1"}, b, NoteReadings{b.SessionHash, soundDisk()}, askCheck("c1", "m1"), testedDisk(b.SessionHash, wire.GradeGood))
	r.wantBadDisks("after good news", "m1", sda().ID())
	r.must(report("boot-2", disk("NEW", 100)))
	r.wantBadDisks("once it is replaced", "m1")
	r.must(ReportMachine{NewID: "m2", BootID: "other", SessionHash: "s-other", MAC: mac2, Inventory: inventory(uuid2, "SER2", []string{mac2}, sda())})
	r.wantBadDisks("in another machine", "m2", sda().ID())
	shrunk := sda()
	shrunk.SizeBytes = gb
	r.must(report("boot-3", shrunk))
	r.wantBadDisks("back, with another size", "m1", shrunk.ID())
}

func TestAnAcceptanceCoversNoNewFault(t *testing.T) {
	t.Parallel()
	r, b := checkable(t, "boot-1")
	acceptOne := func(what string) {
		t.Helper()
		if open := r.machine("m1").UnacceptedFaults(); len(open) != 1 {
			t.Fatalf("%s: not accepted are %v", what, open)
		}
		r.must(AcceptHardware{MachineID: "m1", Faults: r.machine("m1").Faults()}, b, NoteReadings{b.SessionHash, wire.Readings{}}, NoteReadings{b.SessionHash, failingDisk()})
		if open := r.machine("m1").UnacceptedFaults(); len(open) != 0 {
			t.Fatalf("%s: the acceptance of %v has not lasted", what, open)
		}
	}
	r.must(NoteReadings{b.SessionHash, failingDisk()})
	acceptOne("a bad reading")
	r.must(NoteReadings{b.SessionHash, soundDisk()}, NoteReadings{b.SessionHash, failingDisk()})
	acceptOne("a fault that returns")
	r.failWrite("t1")
	if kept := r.task("t1").Faults; len(kept) != 1 || kept[0].Kind != FaultDiskReading {
		t.Errorf("the task keeps %v", kept)
	}
	acceptOne("a failed write")
	r.failWrite("t2")
	acceptOne("another failed write")
}

func TestNoFaultIsStoredBeforeItsLevel(t *testing.T) {
	t.Parallel()
	r, b := newRig(t), report("boot-1")
	r.must(RaiseLevel{Level: LevelConsent}, debian(), b, NoteReadings{b.SessionHash, failingDisk()})
	r.failWrite("t1")
	r.must(AcceptHardware{MachineID: "m1", Faults: r.machine("m1").Faults()},
		PutPolicy{ApprovalCap: 1, ApprovalWindow: maxWindow, SecondApprover: SecondNever, RefuseConcerns: new(true)})
	m, task := r.machine("m1"), r.task("t1")
	if m.FailedDisks != nil || m.Accepted != nil || task.Faults != nil || task.Error.Failing != nil || task.Error.Trace != nil || r.s.Policy().RefuseConcerns {
		t.Errorf("machine %+v, task %+v, policy %+v", m, task, r.s.Policy())
	}
}
