package fleet

import "testing"

func problemReport(revision uint64, cleared bool) ReportProblem {
	summary := ProblemSummary{Kind: "bmc", Severity: "warning", Title: "BMC problem", Count: 1, Names: []string{"web-1"}}
	return ReportProblem{Text: "BMC problem: web-1",
		Problem: ReportedProblem{Revision: revision, Summary: summary, Keys: []string{"m1/"}, Cleared: cleared, Spread: 1, Flaps: 1}}
}

func TestTwoLeadersReportAProblemOnce(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.must(RaiseLevel{Level: LevelVerified}, PutWebhook{Name: "chat"})
	r.refused(Conflict, problemReport(0, false))
	r.must(RaiseLevel{Level: Level})
	before := r.s.lastChange()
	r.must(problemReport(0, false))
	r.refused(Conflict, problemReport(0, false))
	r.must(problemReport(1, true))
	got := r.s.ChangesAfter(before)
	if len(got) != 2 || got[0].Problem.Count != 1 || got[1].Type != ProblemClearedEvent || got[1].Problem.Count != 0 {
		t.Errorf("got the changes %+v, want one that raises and one that clears", got)
	}
	r.must(DeleteWebhook{Name: "chat"})
	r.refused(NotFound, problemReport(0, false))
	r.must(PutWebhook{Name: "pager"}, problemReport(0, false))
}
