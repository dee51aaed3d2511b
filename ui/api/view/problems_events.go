package view

import (
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// needsNoEvent reports whether a machine's problem is expected, or already has an event in the failures group.
func (l Presenter) needsNoEvent(kind types.ProblemKind, m *fleet.Machine, t *fleet.Task) bool {
	switch kind {
	case types.ProblemDegraded, types.ProblemUserData, types.ProblemHeld:
		return true
	case types.ProblemFailed: // a power loss during the install leaves the task running, with no event
		return t == nil || t.Status != wire.StatusInstalling
	case types.ProblemBMC:
		return m.Power.Problem == nil || m.Power.Problem.Stopped != nil
	case types.ProblemStalled:
		return m.Held != nil || m.Power.Failed() != nil || l.Lost(m, t) || l.isExpectedStall(m, t)
	case types.ProblemUnsettled:
		eraseHasEnded := m.PoolState() == fleet.PoolReturning && t != nil && t.ID == m.Membership.EraseTask && !t.Open()
		return len(m.MissingDisks) > 0 || eraseHasEnded
	}
	return false
}

// isExpectedStall reports whether the machine is down or booting, or its user data started before the upgrade.
func (l Presenter) isExpectedStall(m *fleet.Machine, t *fleet.Task) bool {
	stall := l.MachineStall(m, t)
	if !IsMissingReport(stall) {
		return false
	}
	isOld := stall.ID == slowUserData && !m.Monitoring.TimesUserData
	bootedAgain := IsBooting(m, l.Now) && m.Installed != nil && m.Monitoring.BootedAt.After(m.Installed.At)
	return isOld || bootedAgain || m.Monitoring.Down != ""
}
