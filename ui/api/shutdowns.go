package api

import (
	"fmt"
	"net/http"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

// allowedPower returns what a request lets LPMOS do to a machine, which may be nil. restart says whether
// one is asked for.
func (s *Server) allowedPower(shown fleet.PowerChange, m *fleet.Machine, restart bool) fleet.PowerChange {
	if shown == "" { // from a program that was written before reviews were sent back
		shown = fleet.ChangePowerOn
		if s.startOf(m, restart).Change() == fleet.ChangeRestart {
			shown = fleet.ChangeRestart
		}
	}
	if shown == fleet.ChangeRestart && !restart {
		return fleet.ChangePowerOn
	}
	return shown
}

// confirmedPower is allowedPower for a request about one machine, whose shutdown has to be counted.
func (s *Server) confirmedPower(shown types.ShownPower, m *fleet.Machine, restart bool) (fleet.PowerChange, error) {
	change := s.allowedPower(shown.Power, m, restart)
	var n shutdownCount
	if change == fleet.ChangeRestart {
		n.add(m)
	}
	return change, s.checkShutdowns(n, shown.Shutdowns)
}

// shutdownCount is how many machines a request shuts down.
type shutdownCount struct {
	machines   int
	unverified *fleet.Machine // one of them whose BMC may be another machine's
}

// add counts a machine, which may be nil if it is gone.
func (n *shutdownCount) add(m *fleet.Machine) {
	n.machines++
	if n.unverified == nil && m != nil && m.BMCUnverified() {
		n.unverified = m
	}
}

// checkShutdowns compares the number of machines that a request shuts down with the one that it gives.
func (s *Server) checkShutdowns(n shutdownCount, given *int) error {
	demanded := confirmShutdownsOf(s.currentPolicy()) == shared.ConfirmAlways
	unchanged := "nothing was changed: this request would shut down " + plain.Count(n.machines, "machine")
	switch {
	case given != nil && *given != n.machines:
		return types.NewProblem(http.StatusPreconditionFailed, fmt.Sprintf("%s, but you confirmed %d; review the request again", unchanged, *given))
	case given == nil && demanded && n.machines > 0:
		return types.NewProblem(http.StatusPreconditionRequired, unchanged+"; confirm that number in the shutdowns field")
	case given == nil && n.unverified != nil:
		return types.NewProblem(http.StatusPreconditionRequired, fmt.Sprintf("%s; confirm that number in the shutdowns field, because on %s %s", unchanged, n.unverified.Name, view.UnverifiedText(n.unverified)))
	}
	return nil
}
