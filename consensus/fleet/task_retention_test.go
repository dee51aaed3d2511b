package fleet

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
)

func keepingTasks(n int) PutPolicy {
	return PutPolicy{ApprovalCap: maxCap, ApprovalWindow: time.Minute, SecondApprover: SecondNever, KeepTasks: &n}
}

func TestRetentionKeepsWhatIsStillNeeded(t *testing.T) {
	t.Parallel()
	for _, unpacked := range []int{1, 9, unpackedPast} {
		r := readyToEncrypt(t, disksBySerial("A")...)
		r.s.past.unpacked = unpacked
		r.runInstall(taskWith("t1-key", Settings{Image: "encrypting"}), nil)
		r.rebootWith(disksBySerial("B")...)
		r.eraseWith("t2-certificate", Settings{Erase: wire.EraseClear})
		r.runInstall(taskWith("t3-os", Settings{Image: "mirrored", AllowUnencrypted: true}), nil)
		for i := 40; i < 70; i++ {
			id := fmt.Sprint("t", i)
			r.must(taskWith(id, Settings{Image: "mirrored"}), CancelTask{TaskID: id})
		}
		wantSame(t, "tasks without a policy", len(r.s.Tasks()), 33)
		r.s.batches["open"] = &Batch{ID: "open", Items: []BatchItem{{TaskID: "t50"}}, Steps: []Step{StepCancelled}}

		r.must(keepingTasks(2))
		var ids []string
		for _, task := range r.s.Tasks() {
			ids = append(ids, task.ID)
		}
		wantSame(t, "tasks", strings.Join(ids, " "), "t1-key t2-certificate t3-os t50 t67 t68 t69")
		wantSame(t, "cancelled tasks", r.s.TaskCounts()[wire.StatusCancelled], 4)
		wantSame(t, "tokens", len(r.s.byToken), len(ids))
		spec, _ := r.s.InstalledWith(r.machine("m1"))
		wantSame(t, "the image for a reinstall", spec.Image, "mirrored")
	}
}

func TestRetentionNeedsItsLevelAndAValidNumber(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.must(RaiseLevel{LevelVerified}, keepingTasks(5), RaiseLevel{Level})
	wantSame(t, "set too early", r.s.Policy().KeepTasks, 0)
	r.refused(Invalid, keepingTasks(-1))
	r.refused(Invalid, keepingTasks(maxKeepTasks+1))
	r.must(keepingTasks(5), lasting(time.Hour))
	wantSame(t, "after another change", r.s.Policy().KeepTasks, 5)
	r.must(keepingTasks(0))
	wantSame(t, "turned off", r.s.Policy().KeepTasks, 0)
}

func TestRetentionLeavesTheNewestTasksOfAPoolUnchanged(t *testing.T) {
	t.Parallel()
	const machines, cycles, unpacked = 2, 70, 3
	start := func(keep int) *cyclingPool {
		p := newCyclingPool(t, machines, keep)
		p.s.past.unpacked = unpacked
		return p
	}
	history := func(p *cyclingPool) []*Task { return p.s.TaskPage(TaskQuery{MachineID: "m1", Limit: 1000}).Tasks() }
	all := start(0)
	all.cycleUntil(cycles)
	wantSame(t, "tasks without a policy", len(history(all)), cycles)
	for _, keep := range []int{1, 11, maxKeepExactly + 1} {
		steady, restarted := start(keep), start(keep)
		steady.cycleUntil(cycles)
		restarted.cycleUntil(cycles - 15)
		snapshot := snapshotOf(t, restarted.s)
		restarted.s = NewState()
		restarted.s.past.unpacked = unpacked
		if _, err := restore(bytes.NewReader(snapshot), restarted.s); err != nil {
			t.Fatal(err)
		}
		restarted.cycleUntil(cycles)
		wantSame(t, "digest after a restart", restarted.s.Snapshot().Digest(), steady.s.Snapshot().Digest())
		kept := history(steady)
		if len(kept) <= keep || len(kept) > keep+packSize {
			t.Fatalf("with a limit of %d, %d tasks are kept", keep, len(kept))
		}
		wantSame(t, "kept tasks", plain.JSON(kept), plain.JSON(history(all)[:len(kept)]))
	}
}

func TestAReturnReadsOnlyNewPacks(t *testing.T) {
	p := newCyclingPool(t, 1, 0)
	p.s.past.unpacked = 0
	allocationsAt := func(cycles int) float64 {
		p.cycleUntil(cycles)
		return testing.AllocsPerRun(5, func() { p.s.past.dropPackedSecrets("m0") })
	}
	early, late := allocationsAt(8), allocationsAt(80)
	if late > early+10 {
		t.Errorf("allocations grew from %v to %v", early, late)
	}
	// A pack that has been checked gets a holder's task, whose ID is from a node with a slow clock.
	p.run(redToken, Allocate{ID: "a", Pool: "lab", Key: "k", Purpose: "tests", Count: 1, Candidates: []string{"m0"}})
	for _, id := range []string{"t-0", "t-9"} {
		task := create(id)
		task.TargetMAC = p.machine("m0").TargetMAC()
		p.run(redToken, task)
		p.run(redToken, CancelTask{TaskID: id})
	}
	p.run(redToken, ReturnMachine{MachineID: "m0"})
	wantSame(t, "secrets are left", slices.ContainsFunc(p.s.Tasks(), (*Task).hasHolderSecrets), false)
}
