package fleet

import (
	"fmt"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

func TestABatchShowsTheStepOfEachTask(t *testing.T) {
	t.Parallel()
	seeded, unseeded := Consent{Plan: &wire.Plan{}}, Consent{Plan: &wire.Plan{Layout: wire.Layout{NoSeed: true}}}
	first := Consent{FirstApproval: &Approval{}}
	for name, test := range map[string]struct {
		task      Task
		roll      *Roll
		was, want Step
	}{
		"netboot":          {task: Task{Status: wire.StatusReady}, want: StepNetboot},
		"not started":      {task: Task{Status: wire.StatusReady, NotStarted: true}, want: StepFailed},
		"started by hand":  {task: Task{Status: wire.StatusInstalling, NotStarted: true}, want: StepInstall},
		"one approval":     {task: Task{Status: wire.StatusPendingApproval, Consent: first}, want: StepSecond},
		"rejected":         {task: Task{Status: wire.StatusRejected, Consent: first}, want: StepCancelled},
		"silent":           {task: Task{Status: wire.StatusCompleted, Consent: seeded, Silent: true}, want: StepSilent},
		"given up":         {task: Task{Status: wire.StatusCompleted, Consent: seeded}, was: StepSilent, want: StepSilent},
		"no seed":          {task: Task{Status: wire.StatusCompleted, Consent: unseeded}, want: StepSilent},
		"no seed, rollout": {task: Task{Status: wire.StatusCompleted, Consent: unseeded}, roll: &Roll{}, want: StepWritten},
	} {
		b := Batch{Steps: []Step{test.was}, Roll: test.roll}
		wantSame(t, name, string(b.stepOf(&test.task)), string(test.want))
	}
}

func TestBatchTitlesAndSummaries(t *testing.T) {
	t.Parallel()
	one, two := []BatchItem{{Name: "a"}}, []BatchItem{{Name: "a"}, {Name: "b"}}
	waiting, down := Turn{Stage: TurnWaiting}, Turn{Stage: TurnDown}
	start := newRig(t).at
	end := start.Add(5 * time.Second)
	for want, b := range map[string]Batch{
		"Erase of a, 1 machine: 1 erasing": {Items: one, Steps: []Step{StepInstall}, Erase: wire.EraseClear},
		"Install, 1 machine: 1 installing": {Items: []BatchItem{{}}, Steps: []Step{StepInstall}, Roll: &Roll{Turns: []Turn{down}}},
		"Install, 2 machines: 1 queued, 1 skipped": {
			Items: two, Steps: []Step{StepInstall, StepLeftOut}, Roll: &Roll{Turns: []Turn{waiting, waiting}}},
		"Erase, 2 machines erased in 5 s, slowest b": {
			Items: two, Steps: []Step{StepErased, StepErased}, Erase: wire.EraseClear,
			Slowest: "b", StartedAt: start, LastAt: end, FinishedAt: end},
	} {
		wantSame(t, "batch", b.Title()+", "+b.Summary(), want)
	}
	b := Batch{Items: one, Steps: []Step{StepErased}, Erase: wire.EraseClear}
	args := b.outcome(Level, time.Time{}).Args
	wantSame(t, "outcome", []any{args["only"], args["several"], args["erase"]}, []any{"a", false, true})
	wantSame(t, "name at an older level", b.outcome(LevelConsent, time.Time{}).Args["only"], "")
}

func TestTheSlowestMachineIsTimedFromWhenItCouldBegin(t *testing.T) {
	t.Parallel()
	start := newRig(t).at
	for level, want := range map[int]time.Duration{LevelRacks: 40 * time.Minute, Level: 50 * time.Minute} {
		b := Batch{Items: []BatchItem{{Name: "slow"}, {Name: "fast"}}, Steps: make([]Step, 2)}
		for place, turn := range []time.Time{start.Add(10 * time.Minute), start.Add(30 * time.Minute)} {
			task := &Task{BatchPlace: place, Status: wire.StatusCompleted, TurnAt: turn, StartedAt: turn.Add(10 * time.Minute),
				Consent: Consent{Plan: &wire.Plan{}, Approval: &Approval{At: start}}}
			b.follow(task, start.Add(time.Hour), level)
		}
		wantSame(t, "slowest", b.Slowest, "slow")
		wantSame(t, "time", b.SlowestTook, want)
	}
}

func TestABatchKeepsTheResultOfADeletedTask(t *testing.T) {
	t.Parallel()
	r := rackRig(t, 1)
	r.must(r.reviewed("b", 1))
	r.writeDisk("b-0", nil)
	wantSame(t, "overdue", r.s.OverdueBatches(r.at), nil)
	r.at = r.at.Add(firstBootWait)
	r.refused(Invalid, DecideBatch{ID: "b", Action: "unknown"})
	r.must(ReportUp{PhoneToken: "token-b-0"}, DeleteTask{TaskID: "b-0"})
	wantSame(t, "steps", r.s.Batch("b").Steps, []Step{StepUp})
	wantSame(t, "overdue when finished", r.s.OverdueBatches(r.at.Add(firstBootWait)), nil)
	r.ignores(DecideBatch{ID: "b", Action: BatchCancel})
}

func TestASnapshotWithAnInconsistentBatchIsRefused(t *testing.T) {
	t.Parallel()
	s := NewState()
	wantError(t, s.restoreBatch(&Batch{Steps: []Step{StepUp}}), "incomplete")
	wantError(t, s.restoreBatch(&Batch{Roll: &Roll{Turns: []Turn{{}}}}), "incomplete")
	for _, place := range []int{-1, 0} {
		wantError(t, s.restoreBatch(&Batch{Roll: &Roll{Stop: &RollStop{Place: place}}}), "not in the batch")
	}
	for i := range maxBatches {
		wantReason(t, "within the limit", s.restoreBatch(&Batch{ID: fmt.Sprint(i)}), "")
	}
	wantError(t, s.restoreBatch(&Batch{ID: "extra"}), "limit")
}
