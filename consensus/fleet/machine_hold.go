package fleet

import (
	"fmt"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// A machine whose agent crashes before reporting would netboot forever. After a few attempts it is
// held: it waits, visibly, until a person releases it.

// Held says why a machine is kept from netbooting, and since when.
type Held struct {
	Reason string    `json:"reason"`
	Since  time.Time `json:"since"`
}

// ReleaseHold lets a machine that is held netboot again: the machine named, or the
// one that the task waits for when it was never seen. The result is the *Machine
// or *Task. Of a machine that is not held, it forgets that a fast boot has hung on it.
type ReleaseHold struct {
	MachineID string `json:",omitempty"`
	TaskID    string `json:",omitempty"`
	By        string
}

// holdText is shown by firmware, so it must be short and plain ASCII.
var holdText = fmt.Sprintf("network booted %d times, but the agent never reported; release the machine to try again", maxNetboots)

// holdReason is the stored form of holdText.
var holdReason = fmt.Sprintf("told %d times to start the agent, which never reported; it waits until somebody releases it", maxNetboots)

// neverReported is holdReason for the audit.
var neverReported = audit.Phrase{Kind: "never_reported", Args: audit.Args{"netboots": maxNetboots}}

// countNetboot counts a boot into the agent and holds the machine after too many. It reports whether
// the machine is held.
func (s *State) countNetboot(mac string, c Command) bool {
	if old := s.MachineByMAC(mac); old != nil {
		if old.Held != nil {
			return true
		}
		m := *old
		m.Netboots, m.Held = counted(m.Netboots, c.At)
		s.timeNetboot(&m, c.At)
		if s.TaskForMAC(mac) == nil && !m.Unfinished && !m.BMCJob.HoldsMachine() {
			m.Held = nil // it has nothing to do and may boot its disk
		}
		s.putMachine(&m, EventMachine)
		if m.Held != nil {
			s.record(c, audit.Record{Machine: m.ID}, audit.Fact{Kind: "machine.held", Args: audit.Args{"machine": m.Name, "reason": neverReported}})
		}
		return m.Held != nil
	}
	old := s.TaskForMAC(mac)
	if old == nil || old.Held != nil {
		return old != nil
	}
	t := old.clone()
	if t.Netboots, t.Held = counted(t.Netboots, c.At); t.Held != nil {
		t.log(c.At, "the machine is on hold: "+holdText)
	}
	s.putTask(t, EventStatus)
	if t.Held != nil {
		s.recordTask(c, t, "", audit.Fact{Kind: "task.held", Args: audit.Args{"reason": neverReported}})
	}
	return t.Held != nil
}

// IsHeld reports whether it is on record that the machine is held.
func (s *State) IsHeld(mac string) bool {
	if m := s.MachineByMAC(mac); m != nil {
		return m.Held != nil
	}
	t := s.TaskForMAC(mac)
	return t != nil && t.Held != nil
}

// counted is the count after one more netboot, and the hold if that was too many.
func counted(n int, at time.Time) (int, *Held) {
	if n >= maxNetboots {
		return n, &Held{Reason: holdReason, Since: at}
	}
	return n + 1, nil
}

func (b ReleaseHold) apply(s *State, c Command) (any, error) {
	b.By = c.by(b.By)
	if b.MachineID == "" {
		t, err := s.task(b.TaskID)
		switch {
		case err != nil:
			return nil, err
		case t.Held == nil && t.Netboots < maxNetboots:
			return t, nil
		}
		t.Held, t.Netboots = nil, 0
		t.log(c.At, "released by "+plain.Who(b.By)+"; the machine can network boot again")
		s.putTask(t, EventStatus)
		s.recordTask(c, t, b.By, audit.Fact{Kind: "task.released"})
		return t, nil
	}
	old := s.machines[b.MachineID]
	if old == nil {
		return nil, refuse(NotFound, "machine %s not found", b.MachineID)
	}
	if old.Held == nil && old.Netboots < maxNetboots {
		return s.forgetHang(old, b.By, c), nil
	}
	m := *old
	m.Held, m.Netboots = nil, 0
	s.putMachine(&m, EventMachine)
	s.record(c, audit.Record{By: b.By, Machine: m.ID}, audit.Fact{Kind: "machine.released", Args: audit.Args{"machine": m.Name}})
	return &m, nil
}
