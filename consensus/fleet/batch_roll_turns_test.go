package fleet

import (
	"fmt"
	"testing"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

func (r rolloutRig) wantStage(place int, want TurnStage) {
	r.t.Helper()
	wantSame(r.t, fmt.Sprint("stage of member ", place), r.s.Batch("b").Roll.Turns[place].Stage, want)
}

// atRolloutLevels runs a test under the released rules and the current ones.
func atRolloutLevels(t *testing.T, plan RollPlan, test func(*testing.T, rolloutRig)) {
	for _, level := range []int{LevelPlans, Level} {
		t.Run(fmt.Sprint("level ", level), func(t *testing.T) { test(t, newRollout(t, level, plan)) })
	}
}

func TestATurnWaitsForTheDrainAndTheReadinessCheck(t *testing.T) {
	t.Parallel()
	atRolloutLevels(t, RollPlan{AtATime: 1, Drain: "k8s", Ready: "22"}, func(t *testing.T, r rolloutRig) {
		timeOutThenSucceed := func(stage TurnStage, cause StopCause) {
			t.Helper()
			success, timeout := NoteTurn{BatchID: "b", Stage: stage}, NoteTurn{BatchID: "b", Stage: stage, Problem: "503"}
			r.expect("", 0)
			r.wantStage(0, stage)
			r.ignores(timeout, NoteTurn{BatchID: "b", Stage: TurnDown})
			r.at = r.at.Add(time.Minute)
			r.must(timeout)
			r.expect(cause, 0)
			b := r.s.Batch("b")
			wantSame(t, "reason", b.Stopped().Reason(), audit.CurrentWording.Phrases["stop."+string(cause)]+": 503")
			wantSame(t, "fix", r.s.FixCommands(b, b.Stopped()), []string{"lpmos batch resume b"})
			r.ignores(success)
			r.must(steerRollout(BatchResume), success)
		}
		r.wantAuditArgs("batch.rolls", audit.Args{"drain": "k8s"})
		r.ignores(NoteTurn{BatchID: "b", Stage: TurnWaiting})
		timeOutThenSucceed(TurnDraining, StopNotDrained)
		r.wantStage(0, TurnDown)
		r.reinstall(0)
		timeOutThenSucceed(TurnProbing, StopNotReady)
		r.expect("", 1)
		wantSame(t, "stops in the audit", len(r.auditOfKind("batch.stopped")), 2)
	})
}

func TestAPausedRolloutShutsNothingDown(t *testing.T) {
	t.Parallel()
	atRolloutLevels(t, RollPlan{AtATime: 1, Drain: "k8s"}, func(t *testing.T, r rolloutRig) {
		pause, resume := steerRollout(BatchPause), steerRollout(BatchResume)
		r.ignores(resume)
		r.must(pause)
		r.ignores(pause, BeginRound{"b"})
		r.must(resume, BeginRound{"b"}, pause)
		r.ignores(NoteTurn{BatchID: "b", Stage: TurnDraining})
		r.must(resume)
		wantSame(t, "drains", r.s.AwaitsAnswer(r.s.Batch("b"), 0, r.at), true)
		wantSame(t, "drains after expiry", r.s.AwaitsAnswer(r.s.Batch("b"), 0, r.at.Add(rolloutLife)), false)
		r.must(steerRollout(BatchCancel))
		r.wantStage(0, TurnOver)
		r.wantStage(1, TurnWaiting)
		r.refused(Conflict, pause)
	})
}

func TestARolloutEndsWhenItsLastMemberIsReady(t *testing.T) {
	t.Parallel()
	atRolloutLevels(t, RollPlan{AtATime: 4, Ready: "22"}, func(t *testing.T, r rolloutRig) {
		r.expect("", 0, 1, 2, 3)
		for i := range 4 {
			r.reinstall(i)
		}
		for i := 3; i >= 0; i-- {
			wantSame(t, "running rollouts", len(r.s.Rolls()), 1)
			r.must(NoteTurn{BatchID: "b", Place: i, Stage: TurnProbing})
		}
		wantSame(t, "running rollouts at the end", len(r.s.Rolls()), 0)
	})
}

func TestASilentMemberStopsARolloutWithoutAReadinessCheck(t *testing.T) {
	t.Parallel()
	for ready, cause := range map[string]StopCause{"": StopSilent, "22": ""} {
		atRolloutLevels(t, RollPlan{AtATime: 1, Ready: ready}, func(_ *testing.T, r rolloutRig) {
			r.expect("", 0)
			r.netboot(0)
			r.writeDisk("b-0", nil)
			r.expect("", 0)
			r.at = r.at.Add(firstBootWait)
			r.must(r.s.OverdueBatches(r.at)...)
			r.expect(cause, 0)
		})
	}
}

func TestRolloutCommandsIgnoreUnknownBatchesAndMembers(t *testing.T) {
	t.Parallel()
	newRollout(t, Level, RollPlan{AtATime: 1}).ignores(BeginRound{"gone"}, NoteTurn{BatchID: "gone"},
		NoteTurn{BatchID: "b", Place: -1}, NoteTurn{BatchID: "b", Place: 4})
	r := rackRig(t, 1)
	r.must(r.reviewed("b", 1))
	r.ignores(BeginRound{"b"}, NoteTurn{BatchID: "b"})
	wantSame(t, "running rollouts", len(r.s.Rolls()), 0)
	wantSame(t, "in a rollout", r.s.rolls(r.task("b-0")), false)
}

func TestNoGroupBeginsWithoutALastingApproval(t *testing.T) {
	t.Parallel()
	atRolloutLevels(t, RollPlan{AtATime: 2}, func(t *testing.T, r rolloutRig) {
		wantSame(t, "now", r.s.NextRound(r.s.Batch("b"), r.at), []int{0, 1})
		wantSame(t, "just before expiry", r.s.NextRound(r.s.Batch("b"), r.at.Add(rolloutLife-time.Minute)), nil)
		r.must(ProtectMachine{MachineID: "m1", Protected: true})
		wantSame(t, "with a protected member", r.s.NextRound(r.s.Batch("b"), r.at), nil)
	})
}

func TestASecondRolloutKeepsToTheLimitOfTheFirst(t *testing.T) {
	t.Parallel()
	r := newRollout(t, LevelOutages, RollPlan{AtATime: 1})
	second := &Batch{Items: r.s.Batch("b").Items[2:]}
	allowed := func() []int { return r.s.withinLimitOf(r.s.Batch("b"), second, []int{0, 1}) }
	wantSame(t, "before the first turn", allowed(), []int{0})
	r.must(BeginRound{"b"})
	wantSame(t, "during a turn", len(allowed()), 0)
	r.must(r.bmc(3, 0, PowerOff))
	wantSame(t, "with a member that is down", allowed(), []int{1})
}
