package fleet

import (
	"time"

	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// AcceptSilence says that the OS of a task is not expected to report, for example because its network cannot reach a
// node. From LevelOutages on, it also accepts user data that never ends, and answers from another MAC, such as a
// bridge's. The result is a *Machine.
type AcceptSilence struct{ MachineID, TaskID string }

func (b AcceptSilence) apply(s *State, c Command) (any, error) {
	old := s.machines[b.MachineID]
	switch {
	case old == nil:
		return nil, refuse(NotFound, "machine %.70s not found", b.MachineID)
	case old.Installed == nil, !s.lacksReport(old.Installed) && !old.Monitoring.OtherMAC:
		return nil, refuse(Conflict, "machine %s has no missing report to accept", old.Name)
	case old.Installed.TaskID != b.TaskID:
		return nil, refuse(Precondition, "machine %s was reinstalled since you reviewed it; review it again", old.Name)
	}
	m := *old
	m.Installed = new(*old.Installed)
	m.Installed.SilenceAccepted = s.lacksReport(m.Installed)
	// Accepting a report must not also end an outage, so the MAC takes a command of its own.
	acceptsReport := m.Installed.SilenceAccepted && !old.Installed.SilenceAccepted
	if w := &m.Monitoring; w.OtherMAC && !acceptsReport {
		w.OtherMAC, w.AnyMAC = false, true
		w.LostAddress = ""
		w.setDown("", c.At)
		m.Installed.UnseenSince = time.Time{}
	}
	s.putMachine(&m, EventMachine)
	s.recordMachine(c, &m, audit.Fact{Kind: "machine.silence_accepted"})
	return &m, nil
}

func (s *State) lacksReport(in *Installed) bool {
	runsUserData := s.level >= LevelOutages && UserDataResult(in) == UserDataRunning
	return !in.hasStarted() || in.StorageOverdue || runsUserData
}

func (s *State) noteStorageOverdue(p Presence) {
	old := s.machines[p.MachineID]
	if old == nil || old.Storage() == nil || old.Installed.TaskID != p.TaskID || old.Installed.StorageOverdue == *p.StorageOverdue {
		return
	}
	m := *old
	m.Installed = new(*old.Installed)
	m.Installed.StorageOverdue = *p.StorageOverdue
	m.Installed.SilenceAccepted = false
	s.putMachine(&m, EventMachine)
}

// ShouldReportStorage reports whether the machine is believed to be running an OS that sends storage reports.
func ShouldReportStorage(m *Machine) bool {
	if m.Storage() == nil || m.Installed.Config.Silent() || m.Installed.Relayed != "" {
		return false
	}
	isDown := m.IsOff() || m.Power.WasOff || !m.UnseenSince().IsZero()
	return m.RunsSystem() && m.WrittenBy == "" && m.EveryBoot == nil && !isDown
}
