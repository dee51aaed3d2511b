package view

import (
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// bootTime is how long a server may take from a power action to a running OS.
const bootTime = 10 * time.Minute

// needsNoEvent reports whether a machine's problem is expected, or already has an event in the failures group.
func (l Presenter) needsNoEvent(kind types.ProblemKind, m *fleet.Machine, t *fleet.Task) bool {
	switch kind {
	case types.ProblemDegraded, types.ProblemUserData, types.ProblemHeld:
		return true
	case types.ProblemFailed: // a power loss during the install leaves the task running, with no event
		return t == nil || t.Status != wire.StatusInstalling
	case types.ProblemBMC:
		return m.Power.Problem.Stopped != nil
	case types.ProblemStalled:
		return m.Held != nil || m.Power.Failed() != nil || l.Lost(m, t)
	case types.ProblemUnsettled:
		eraseHasEnded := m.PoolState() == fleet.PoolReturning && t != nil && t.ID == m.Membership.EraseTask && !t.Open()
		return len(m.MissingDisks) > 0 || eraseHasEnded
	case types.ProblemUnreachable:
		return l.mayBeBooting(m)
	}
	return false
}

// mayBeBooting reports whether the OS has yet to respond after a recent power action.
func (l Presenter) mayBeBooting(m *fleet.Machine) bool {
	logs := m.Power.Logs
	if len(logs) == 0 || m.Power.State != fleet.PowerOn {
		return false
	}
	lastAction := logs[len(logs)-1].At
	return m.UnseenSince().Before(lastAction) && l.Now.Sub(lastAction) < bootTime
}
