package clustercmd

import (
	"slices"
	"testing"

	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

func TestStatusGivesSharedAdviceOnce(t *testing.T) {
	t.Parallel()
	const fix = "reinstall it, or fix it and run lpmos machine resolve "
	for _, c := range []struct{ names, want []string }{
		{[]string{"web-1"}, []string{"web-1: failed; " + fix + "web-1 user-data"}},
		{[]string{"To be filled"}, []string{"To be filled: failed; " + fix + "m-1 user-data"}},
		{[]string{"it", "-rf"}, []string{"it: failed", "-rf: failed", "for each of it, -rf: " + fix + "MACHINE user-data"}},
	} {
		var stats types.Stats
		for _, name := range c.names {
			problems := []types.MachineProblem{{Kind: types.ProblemUserData, Text: "failed"}}
			view.AddMachineProblems(&stats, types.Machine{ID: "m-1", Name: name, Problems: problems})
		}
		if got := problemLines(stats.Problems[0].Examples); !slices.Equal(got, c.want) {
			t.Errorf("for %q: got %q, want %q", c.names, got, c.want)
		}
	}
}
