package fleet

import "time"

// NotePresence records that installed systems have stopped answering on the network, or answer again.
// Only such changes go into the log, not every answer.
type NotePresence struct{ Systems []Presence }

// Presence is about the system that one task installed.
type Presence struct {
	MachineID, TaskID string
	UnseenSince       time.Time `json:",omitzero"` // zero if it answers
	// PowerSeq is Power.Seq if the system answered while a network boot was awaited.
	PowerSeq uint64 `json:",omitempty"`
	// Address, if set, replaces Installed.Address, and nothing else changes. It needs LevelObserved.
	Address *string `json:",omitempty"`
	// StorageOverdue is the same for Installed.StorageOverdue.
	StorageOverdue *bool `json:",omitempty"`

	// The rest needs LevelOutages. Outage opens one, and nothing else changes.
	Outage   bool `json:",omitempty"`
	OtherMAC bool `json:",omitempty"` // as in Monitoring
	// Lost goes with an Address that another machine has taken. It replaces Monitoring.LostAddress instead.
	Lost bool `json:",omitempty"`
	// BootedAt is that of Monitoring when the system was probed. An answer says nothing about a later boot.
	BootedAt time.Time `json:",omitzero"`

	// Unanswered, if set, sets or clears Monitoring.UnansweredSince, and nothing else changes. It needs LevelHistory.
	Unanswered *bool `json:",omitempty"`
}

func (b NotePresence) apply(s *State, c Command) (any, error) {
	for _, p := range b.Systems {
		if s.level >= LevelHistory && p.Unanswered != nil {
			s.noteUnanswered(p)
			continue
		}
		if s.level >= LevelObserved && p.Address != nil {
			s.noteAddress(p)
			continue
		}
		if s.level >= LevelObserved && p.StorageOverdue != nil {
			s.noteStorageOverdue(p)
			continue
		}
		if s.level >= LevelOutages {
			s.noteOutage(p, c)
			if p.Outage {
				continue
			}
		}
		if old := s.machines[p.MachineID]; old != nil && old.Power.AwaitsNetboot() && old.Power.Seq == p.PowerSeq {
			m := *old
			s.failPower(&m, BootedFromDisk(), false, c)
			s.putMachine(&m, EventMachine)
		}
		old := s.machines[p.MachineID]
		if old == nil || old.Installed == nil || old.Installed.TaskID != p.TaskID || old.Installed.UnseenSince.IsZero() == p.UnseenSince.IsZero() {
			continue
		}
		m, system := *old, *old.Installed
		system.UnseenSince, m.Installed = p.UnseenSince, &system
		s.putMachine(&m, EventMachine)
	}
	return nil, nil
}

func (s *State) noteAddress(p Presence) {
	old := s.machines[p.MachineID]
	if old == nil || old.Installed == nil || old.Installed.TaskID != p.TaskID {
		return
	}
	m, installed := *old, *old.Installed
	m.Installed = &installed
	m.Monitoring.LostAddress = ""
	if s.level >= LevelOutages && p.Lost {
		m.Monitoring.LostAddress = *p.Address
		m.Monitoring.OtherMAC = false // that is no bridge
	} else {
		installed.Address = *p.Address
	}
	if installed.Address != old.Installed.Address || m.Monitoring != old.Monitoring {
		s.putMachine(&m, EventMachine)
	}
}

// RunsSystem reports whether the machine was last known to be running what was installed on it.
func (m *Machine) RunsSystem() bool {
	return m.Installed != nil && m.Installed.hasStarted() && m.AgentDone && !m.Unfinished
}

// UnseenSince is when the installed system last answered, if it should be running and does not answer.
func (m *Machine) UnseenSince() time.Time {
	if !m.RunsSystem() {
		return time.Time{}
	}
	return m.Installed.UnseenSince
}
