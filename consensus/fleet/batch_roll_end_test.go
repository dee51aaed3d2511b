package fleet

import (
	"testing"
	"time"
)

func TestAMemberOfARolloutIsNotForgottenUntilItIsSkippedOrTheRolloutIsCancelled(t *testing.T) {
	t.Parallel()
	for _, wayOut := range []string{BatchSkip, BatchCancel} {
		r := newRollout(t, Level, RollPlan{AtATime: 1})
		r.expect("", 0)
		r.reinstall(0)
		r.must(r.bmc(0, 0, PowerOff))
		r.expect(StopOff)
		r.reloadSnapshot()
		r.refused(Conflict, DeleteMachine{MachineID: "m0"})
		r.must(steerRollout(wayOut), DeleteMachine{MachineID: "m0"})
	}
}

func TestAStoppedRolloutLeavesTheRestOfItsGroupRunning(t *testing.T) {
	t.Parallel()
	for name, halt := range map[string]func(rolloutRig){
		"a failure": func(r rolloutRig) { r.failBMC(0) },
		"a pause":   func(r rolloutRig) { r.must(steerRollout(BatchPause)) },
	} {
		t.Run(name, func(t *testing.T) {
			r := newRollout(t, Level, RollPlan{AtATime: 2})
			r.expect("", 0, 1)
			halt(r)
			r.must(r.bmc(1, PowerShutDown, PowerOn), BeginRound{"b"})
			if request := r.member(1).Power.Request; request != nil {
				t.Errorf("got power request %+v, want none", request)
			}
			r.wantStage(1, TurnWaiting)
		})
	}
}

// cancelledWhileBooting has a rollout that was cancelled after it wrote m0, which has yet to report.
func cancelledWhileBooting(t *testing.T) rolloutRig {
	r := newRollout(t, Level, RollPlan{AtATime: 1})
	r.expect("", 0)
	r.netboot(0)
	r.writeDisk("b-0", nil)
	r.must(steerRollout(BatchCancel))
	return r
}

func TestACancelledRolloutFollowsTheMachinesThatItHasWritten(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		end  func(rolloutRig)
		want Step
	}{
		"it reports":   {func(r rolloutRig) { r.must(ReportUp{PhoneToken: "token-0"}) }, StepUp},
		"cancel again": {func(r rolloutRig) { r.must(steerRollout(BatchCancel)) }, StepSilent},
		"it is overdue": {func(r rolloutRig) {
			r.at = r.at.Add(firstBootWait + time.Minute)
			r.must(r.s.OverdueBatches(r.at)...)
		}, StepSilent},
	} {
		t.Run(name, func(t *testing.T) {
			r := cancelledWhileBooting(t)
			r.expect("", 0)
			wantSame(t, "step", r.s.Batch("b").Steps[0], StepWritten)
			wantSame(t, "ends in the audit", len(r.auditOfKind("batch.finished")), 0)
			c.end(r)
			wantSame(t, "step", r.s.Batch("b").Steps[0], c.want)
			wantSame(t, "ends in the audit", len(r.auditOfKind("batch.finished")), 1)
			wantSame(t, "stops in the audit", len(r.auditOfKind("batch.stopped")), 0)
		})
	}
}

func TestACancelledRolloutWaitsForAReadinessCheck(t *testing.T) {
	t.Parallel()
	r := withFirstWritten(t, Level, RollPlan{Ready: "443"})
	r.must(ReportUp{PhoneToken: "token-0"}, steerRollout(BatchCancel))
	r.wantStage(0, TurnProbing)
	wantSame(t, "ends in the audit", len(r.auditOfKind("batch.finished")), 0)
	r.must(NoteTurn{BatchID: "b", Stage: TurnProbing})
	wantSame(t, "ends in the audit", len(r.auditOfKind("batch.finished")), 1)
}

func TestTheNextRolloutWaitsForWhatACancelledOneHasWritten(t *testing.T) {
	t.Parallel()
	r := cancelledWhileBooting(t)
	wantSame(t, "members that a second rollout must leave out", len(InServiceForRollout(r.s)), 0)
	plan := RollPlan{AtATime: 1, Patience: time.Minute, Life: rolloutLife}
	next := CreateBatch{ID: "next", Settings: Settings{Image: "debian-12"}, Restart: true, Confirm: 1, Roll: &plan}
	row := BatchPlan{MachineID: "m1", TaskID: "next-1", PhoneToken: "token-next"}
	draft, _, err := r.s.Draft(next, row, r.at)
	if err != nil {
		t.Fatal(err)
	}
	row.PlanHash = draft.PlanHash
	next.Plans = []BatchPlan{row}
	r.must(next, BeginRound{"next"}, BeginRound{"next"})
	wantSame(t, "waits while m0 boots", r.task("next-1").WaitsForTurn, true)
	r.must(ReportUp{PhoneToken: "token-0"}, BeginRound{"next"}, BeginRound{"next"})
	wantSame(t, "waits after m0 has reported", r.task("next-1").WaitsForTurn, false)
}
