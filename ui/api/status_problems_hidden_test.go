package api

import (
	"slices"
	"testing"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

func TestBMCProblemEndsOnlyWithAReading(t *testing.T) {
	t.Parallel()
	for state, want := range map[string]bool{"": true, fleet.PowerOn: false} {
		m := &fleet.Machine{}
		m.BMC, m.Power.State = "192.0.2.1", state
		if got := slices.Contains(hiddenProblems(m, time.Now()), types.ProblemBMC); got != want {
			t.Errorf("with the power state %q: hidden is %t, want %t", state, got, want)
		}
	}
}
