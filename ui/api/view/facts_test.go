package view

import (
	"testing"

	"github.com/lpmos/lpmos/ui/api/types"
)

func TestACommandNamesAMachineByIDIfItsNameWouldBeMisread(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{"web-1": "web-1", "To be filled": "m-1", "-rf": "m-1"} {
		if got := commandArgument("m-1", name); got != want {
			t.Errorf("for %q: got %q, want %q", name, got, want)
		}
	}
}

func TestAStallHidesOnlyThatAMachineIsReady(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		readyText:                                "stalled: boot loop",
		"off; " + readyText + "; no BMC account": "stalled: boot loop; off; idle; no BMC account",
	} {
		m := types.Machine{Phase: types.PhaseDiscovered, PhaseText: text, Stall: &types.Stall{Text: "boot loop"}}
		m.Problems = problemsOf(&m, outage{})
		if got := detailOf(&m); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
