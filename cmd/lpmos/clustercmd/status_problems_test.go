package clustercmd

import (
	"slices"
	"testing"

	"github.com/lpmos/lpmos/ui/api/types"
)

func TestStatusGivesSharedAdviceOnce(t *testing.T) {
	t.Parallel()
	const fix = "reinstall it, or fix it and run lpmos machine resolve "
	example := func(name, argument string) types.ProblemExample {
		return types.ProblemExample{MachineID: "m-1", Name: name, Text: "failed", Fix: fix + argument + " user-data"}
	}
	for _, c := range []struct {
		examples []types.ProblemExample
		want     []string
	}{
		{[]types.ProblemExample{example("web-1", "web-1")}, []string{"web-1: failed; " + fix + "web-1 user-data"}},
		{[]types.ProblemExample{example("it", "it"), example("-rf", "m-1")},
			[]string{"it: failed", "-rf: failed", "for each of it, -rf: " + fix + "MACHINE user-data"}},
	} {
		if got := problemLines(c.examples); !slices.Equal(got, c.want) {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}
