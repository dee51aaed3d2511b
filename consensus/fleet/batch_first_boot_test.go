package fleet

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/lpmos/lpmos/agent/wire"
)

func firstBootInLog(r *rig, do func(Body)) {
	token := r.task("t141").PhoneToken
	do(AcceptSilence{MachineID: "m140", TaskID: "t141"})
	do(ReportStarted{PhoneToken: token, IP: "192.0.2.140", HostKeys: []string{"ssh-ed25519 AAAA"}})
	do(ReportUp{PhoneToken: token, Result: UserDataFailed, FailedModules: []string{"scripts_user"}})
	do(AcceptUserData{MachineID: "m140", TaskID: "t141"})
	do(PutWebhook{Name: "problems"})
	do(problemReport(0, false))
	do(problemReport(1, true))
	do(NoteBIOSChange{MachineID: "m140", Changes: []BIOSChange{{Name: "Pxe", Old: "Off", New: "On"}}})
}

func anyFirstBootBody(t *rapid.T, r *rig, task *Task) Body {
	if r.s.level < LevelObserved {
		return ReportUp{PhoneToken: task.PhoneToken}
	}
	return oneOf[Body](t, "first boot", ReportUp{PhoneToken: task.PhoneToken}, ReportStarted{PhoneToken: task.PhoneToken},
		ReportUp{PhoneToken: task.PhoneToken, Result: UserDataFailed}, AcceptUserData{MachineID: task.MachineID, TaskID: task.ID},
		AcceptSilence{MachineID: task.MachineID, TaskID: task.ID})
}

func startBeforeFirstBoot(t *testing.T) *rig { return withFirstWritten(t, Level, RollPlan{}).rig }

func anyUserDataBody(t *rapid.T, _ *rig, _ *Machine) Body {
	return evenly[Body](t, "user data", earlyReport(), finalReport(UserDataFailed), finalReport(UserDataOK),
		AcceptUserData{MachineID: "m0", TaskID: "b-0"}, AcceptSilence{MachineID: "m0", TaskID: "b-0"}, steerRollout(BatchResume))
}

// withFirstWritten returns a rollout, one at a time, whose first member is about to boot its new OS.
func withFirstWritten(t *testing.T, level int, plan RollPlan) rolloutRig {
	plan.AtATime = 1
	r := newRollout(t, level, plan)
	r.expect("", 0)
	r.netboot(0)
	r.writeDisk("b-0", nil)
	return r
}

func earlyReport() ReportStarted {
	return ReportStarted{PhoneToken: "token-0", IP: "192.0.2.7", HostKeys: []string{"early"}}
}

func finalReport(result FirstBootResult) ReportUp {
	return ReportUp{PhoneToken: "token-0", Result: result}
}

func (r rolloutRig) waitForReports(d time.Duration) {
	r.at = r.at.Add(d)
	for _, body := range r.s.OverdueBatches(r.at) {
		r.must(body)
	}
}

func TestUserDataDecidesWhetherARolloutContinues(t *testing.T) {
	ignore, patient := RollPlan{IgnoreUserDataErrors: true}, RollPlan{UserDataTimeout: time.Hour}
	for name, c := range map[string]struct {
		plan    RollPlan
		reports []Body
		minutes time.Duration
		stop    StopCause
		inTurn  int
	}{
		"ok":                   {reports: []Body{earlyReport(), finalReport(UserDataOK)}, inTurn: 1},
		"warnings":             {reports: []Body{finalReport(UserDataWarnings)}, inTurn: 1},
		"no result":            {reports: []Body{earlyReport(), finalReport("")}, inTurn: 1},
		"out of order":         {reports: []Body{finalReport(UserDataOK), earlyReport()}, minutes: 16, inTurn: 1},
		"failed":               {reports: []Body{earlyReport(), finalReport(UserDataFailed)}, stop: StopUserDataFailed},
		"failed, then ok":      {reports: []Body{finalReport(UserDataFailed), finalReport(UserDataOK)}, stop: StopUserDataFailed},
		"slow":                 {reports: []Body{earlyReport()}, minutes: 14},
		"too slow":             {reports: []Body{earlyReport()}, minutes: 16, stop: StopUserDataRunning},
		"longer timeout":       {plan: patient, reports: []Body{earlyReport()}, minutes: 59},
		"early report lost":    {plan: patient, minutes: 59},
		"beyond the timeout":   {plan: patient, reports: []Body{earlyReport()}, minutes: 61, stop: StopUserDataRunning},
		"short timeout, POST":  {plan: RollPlan{UserDataTimeout: time.Minute}, minutes: 14},
		"ignored failure":      {plan: ignore, reports: []Body{finalReport(UserDataFailed)}, inTurn: 1},
		"ignored, still waits": {plan: ignore, reports: []Body{earlyReport()}, minutes: 14},
		"ignored timeout":      {plan: ignore, reports: []Body{earlyReport()}, minutes: 16, inTurn: 1},
		"ignored, no boot":     {plan: ignore, minutes: 16, stop: StopSilent},
	} {
		t.Run(name, func(t *testing.T) {
			r := withFirstWritten(t, LevelObserved, c.plan)
			for _, report := range c.reports {
				r.must(report)
			}
			r.waitForReports(c.minutes * time.Minute)
			r.expect(c.stop, c.inTurn)
		})
	}
}

func TestUserDataResultIsIgnoredBelowItsLevel(t *testing.T) {
	r := withFirstWritten(t, LevelVerified, RollPlan{UserDataTimeout: time.Hour})
	r.refused(Conflict, earlyReport())
	r.must(finalReport(UserDataFailed))
	r.expect("", 1)
	if b := r.s.Batch("b"); r.task("b-0").FirstBoot != nil || b.Results != nil || b.Roll.UserDataTimeout != 0 {
		t.Errorf("got %+v and %+v, want nothing that an older node would not store", r.task("b-0").FirstBoot, b)
	}
}

func TestUserDataEndsBeforeTheReadinessCheck(t *testing.T) {
	ready := NoteTurn{BatchID: "b", Stage: TurnProbing}
	r := withFirstWritten(t, LevelObserved, RollPlan{Ready: "443"})
	r.must(earlyReport(), ready)
	r.expect("", 0)
	r.must(finalReport(UserDataFailed), ready)
	r.expect("", 1)

	r = withFirstWritten(t, LevelObserved, RollPlan{Ready: "443"})
	r.waitForReports(16 * time.Minute)
	r.must(ready, earlyReport())
	if got := r.s.Batch("b").Steps[0]; got != StepUp {
		t.Errorf("a late early report has moved the member back to step %c", got)
	}
}

func TestUserDataOfARepairEndsBeforeTheReadinessCheck(t *testing.T) {
	for _, reports := range []bool{true, false} {
		r := newRollout(t, LevelObserved, RollPlan{AtATime: 1, Ready: "22"})
		r.expect("", 0)
		r.netboot(0)
		r.writeDisk("b-0", &wire.TaskError{Message: "no space"})
		r.netboot(0)
		repair := CreateBatch{ID: "repair", Settings: Settings{Image: "debian-12"}, Confirm: 1}
		plan := BatchPlan{MachineID: "m0", TaskID: "repair-0", PhoneToken: "repair"}
		draft, _, err := r.s.Draft(repair, plan, r.at)
		if err != nil {
			t.Fatal(err)
		}
		plan.PlanHash = draft.PlanHash
		plan.HasData = true
		repair.Plans = []BatchPlan{plan}
		r.must(repair)
		r.writeDisk("repair-0", nil)
		r.refused(Conflict, steerRollout(BatchResume))
		if reports {
			r.must(ReportStarted{PhoneToken: "repair"})
			r.refused(Conflict, steerRollout(BatchResume))
			r.must(ReportUp{PhoneToken: "repair", Result: UserDataOK})
		} else {
			r.waitForReports(16 * time.Minute)
		}
		r.must(steerRollout(BatchResume), NoteTurn{BatchID: "b", Stage: TurnProbing})
		r.expect("", 1)
	}
}

func TestUserDataStopLastsUntilAPersonResumes(t *testing.T) {
	r := withFirstWritten(t, LevelObserved, RollPlan{})
	r.must(earlyReport())
	r.waitForReports(16 * time.Minute)
	r.refused(Conflict, steerRollout(BatchResume))
	r.must(finalReport(UserDataFailed))
	r.expect(StopUserDataFailed, 0)
	r.refused(Conflict, steerRollout(BatchResume))
	r.refused(Precondition, AcceptUserData{MachineID: "m0", TaskID: "earlier"})
	r.must(AcceptUserData{MachineID: "m0", TaskID: "b-0"})
	r.expect("")
	r.must(steerRollout(BatchResume))
	r.expect("", 1)
}

func TestUserDataFailuresGoFirstInTheNextRollout(t *testing.T) {
	r := newRollout(t, LevelObserved, RollPlan{AtATime: 2})
	r.member(3).Installed = &Installed{FirstBoot: &FirstBootStatus{Result: UserDataRunning}}
	r.member(2).Installed = &Installed{FirstBoot: &FirstBootStatus{Result: UserDataFailed}}
	if got := r.s.NextRound(r.s.Batch("b"), r.at); !slices.Equal(got, []int{2, 3}) {
		t.Errorf("the rollout begins with %v, want the members with failed or unfinished user data", got)
	}
}

func TestUserDataReportsSendEachEventOnce(t *testing.T) {
	r := withFirstWritten(t, LevelObserved, RollPlan{})
	r.must(PutWebhook{Name: "chat"})
	before := r.s.lastChange()
	r.must(earlyReport(), earlyReport())
	if in := r.member(0).Installed; !in.CameUp.IsZero() || len(in.HostKeys) != 1 {
		t.Errorf("after the early report, got %+v, want a host key and no came_up", in)
	}
	r.must(finalReport(UserDataFailed), finalReport(UserDataFailed), AcceptUserData{MachineID: "m0", TaskID: "b-0"})
	if in := r.member(0).Installed; in.CameUp.IsZero() || len(in.HostKeys) != 1 {
		t.Errorf("after a final report without keys, got %+v, want the early key and came_up", in)
	}
	var got []string
	for _, change := range r.s.ChangesAfter(before) {
		if choiceOf([]string{"task.*", "failures"}).Wants(change) {
			got = append(got, change.Type+":"+change.Kind)
		}
	}
	want := []string{"audit:task.user_data_failed", "task.came_up:", "audit:batch.stopped"}
	if !slices.Equal(got, want) {
		t.Errorf("got events %v, want %v", got, want)
	}
}
