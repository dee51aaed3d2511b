package view

import (
	"testing"

	"github.com/lpmos/lpmos/ui/api/types"
)

func TestAStallHidesOnlyThatAMachineIsReady(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		readyText:                                "stalled: boot loop",
		"off; " + readyText + "; no BMC account": "stalled: boot loop; off; idle; no BMC account",
	} {
		m := types.Machine{Phase: types.PhaseDiscovered, PhaseText: text, Stall: &types.Stall{Text: "boot loop"}}
		if got := WithFacts(m).Detail; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
