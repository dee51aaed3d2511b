package view

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
)

func TestBootEntriesAreShownWhileWaitingAndInTheError(t *testing.T) {
	for want, names := range map[string][]string{
		"no PXE boot entry":                       nil,
		`no PXE boot entry, only "HTTP Device 1"`: {"HTTP Device 1"},
		`these network boot entries: "Network"`:   {"Network"},
	} {
		r := &fleet.PowerRequest{Action: fleet.PowerOn, Step: fleet.PowerNetboot, BootEntries: &fleet.NetbootEntries{Names: names}}
		waiting := powerView(&fleet.Machine{Power: fleet.Power{Request: r}})
		failed := powerView(&fleet.Machine{Power: fleet.Power{Problem: &fleet.PowerProblem{Kind: fleet.ProblemNetboot, Stopped: r}}})
		if !strings.HasSuffix(waiting.Doing, want) || !strings.HasSuffix(failed.Problem, want) {
			t.Errorf("got %q and %q, want both to end in %q", waiting.Doing, failed.Problem, want)
		}
	}
}
