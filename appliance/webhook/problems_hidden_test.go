package webhook

import (
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

func TestEventCountsAMachineThatCannotBeObserved(t *testing.T) {
	t.Parallel()
	last := fleet.ReportedProblem{Summary: fleet.ProblemSummary{Kind: "approval", Count: 1}, Keys: []string{"m1/"}}
	group := types.ProblemGroup{Kind: types.ProblemApproval, Examples: []types.ProblemExample{{Name: "web-2", MachineID: "m2"}}}
	for hidden, want := range map[string]int{"approval/m1": 2, "approval/m3": 1} {
		tracked := newTracker(last, time.Hour)
		for range settleTime / checkEvery {
			tracked.observe(last, group, map[string]bool{hidden: true})
		}
		report := tracked.next(last, group, time.Now())
		if report.Problem.Summary.Count != want || strings.Contains(report.Text, "and 1 more") != (want == 2) {
			t.Errorf("with %s hidden: got %+v, want a count of %d", hidden, report, want)
		}
	}
}
