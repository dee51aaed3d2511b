package fleet

import "time"

// A machine that boots the agent although nobody asked for it may be a production server with PXE first in its boot
// order. It is sent back to its disk sooner than a machine that somebody is waiting for.

// noteUnasked sets UnaskedSince in the copy of a machine that is about to take a report.
func (s *State) noteUnasked(m *Machine, isNew bool, b ReportMachine, at time.Time) {
	isDeclared := !isNew && m.Expected()
	switch {
	case s.level < LevelDefaults:
	case isDeclared || m.NextBoot != nil || b.Ticket != "" || m.BMCJob.HoldsMachine():
		m.UnaskedSince = time.Time{}
	case m.BootID != b.BootID:
		m.UnaskedSince = at
	}
}

// KeepInAgent restarts the short wait of machines that came unasked, because a client is about to review them.
type KeepInAgent struct{ MachineIDs []string }

func (b KeepInAgent) apply(s *State, c Command) (any, error) {
	for _, id := range b.MachineIDs {
		old := s.machines[id]
		if old == nil || old.UnaskedSince.IsZero() || !old.RunsAgent() {
			continue
		}
		m := *old
		m.UnaskedSince = c.At
		s.putMachine(&m, EventMachine)
	}
	return nil, nil
}

// HasLeftAgent reports whether a machine that is not known to be in use was sent from the agent back to its own disk.
func (s *State) HasLeftAgent(m *Machine, now time.Time) bool {
	isInUse := m.hasOSFromLPMOS() || m.CheckUnclaimed() != nil
	hasLeft := m.SessionHash != "" && m.AgentDone
	return hasLeft && !isInUse && s.BootAt(m.TargetMAC(), now).Action == BootLocal
}
