package fleet

import (
	"github.com/lpmos/lpmos/agent/wire"
)

// A relayed machine has no route to a node. The command that installs it over SSH carries its agent's connections,
// and reports the first boot of the new OS, which cannot do so itself.

// RelayDestination is the SSH destination of the machine's survey, if that was relayed. m may be nil.
func (m *Machine) RelayDestination() string {
	if m == nil || m.Inventory == nil || m.Inventory.Host == nil {
		return ""
	}
	return m.Inventory.Host.Relay
}

// CameByRelay reports whether the agent that reported last did so through a relay. m may be nil.
func (m *Machine) CameByRelay() bool {
	return m.hasRelayTicket() && m.BootID != "" && m.Ticket.UsedBy == m.BootID
}

// UsesRelay reports whether the machine's agent is relayed, or is about to be. m may be nil.
func (m *Machine) UsesRelay() bool {
	isOnlySurveyed := m.RelayDestination() != "" && m.BootID == ""
	return isOnlySurveyed || (m.CameByRelay() && m.RunsAgent())
}

// RelayTicket returns the ticket that a relayed agent was started with since the survey, or nil. Its expiry does not
// matter, because an agent that has begun to write waits without a limit. m may be nil.
func (m *Machine) RelayTicket() *Ticket {
	if !m.hasRelayTicket() || m.Ticket.Allocation != m.allocationID() {
		return nil
	}
	isStarting := m.Ticket.UsedBy == "" && !m.Ticket.At.Before(m.ReportedAt)
	if isStarting || m.CameByRelay() {
		return m.Ticket
	}
	return nil
}

func (m *Machine) hasRelayTicket() bool {
	return m.RelayDestination() != "" && m.Ticket != nil && m.Ticket.Door == wire.DoorSSH
}

// checkRelayUnneeded refuses to drop the ticket of a relayed agent that is installing or has left a disk half-written.
// The relay's key is derived from it, and there may be no other way to that server. Deleting the task gives it up.
func (s *State) checkRelayUnneeded(m *Machine) error {
	t := s.tasks[m.TaskID]
	if t == nil || m.RelayTicket() == nil {
		return nil
	}
	giveUp := "lpmos task delete " + t.ID
	switch {
	case t.Open():
		giveUp = "lpmos task cancel " + t.ID + " and " + giveUp
	case !m.Unfinished || !m.CameByRelay():
		return nil
	}
	return refuse(Conflict, "machine %s has an unfinished relayed install, and this would make its agent unreachable; "+
		"run the install command again, or abandon the install with %s", m.Name, giveUp)
}

// RelayedBoot is what is known about the first boot after a relayed install. Its values are stored.
type RelayedBoot string

// The states of such a boot.
const (
	RelayedAwaited  RelayedBoot = "awaited"
	RelayedUp       RelayedBoot = "up"       // its SSH port answers, with host keys that nothing vouches for
	RelayedVerified RelayedBoot = "verified" // the same, and the command has verified those keys
	RelayedTimeout  RelayedBoot = "timeout"
	RelayedSkipped  RelayedBoot = "skipped" // there is no SSH port to wait for
)

// NoteRelayedBoot ends the wait for the OS of a relayed install. The result is a *Task.
type NoteRelayedBoot struct {
	TaskID   string
	Result   RelayedBoot
	HostKeys []string `json:",omitempty"` // as in Installed
}

func (b NoteRelayedBoot) apply(s *State, c Command) (any, error) {
	t, err := s.task(b.TaskID)
	if err != nil {
		return nil, err
	}
	m := s.machines[t.MachineID]
	switch {
	case t.Status != wire.StatusCompleted:
		return nil, refuse(Conflict, "task %s is %s, not completed", t.ID, t.Status)
	case m == nil || m.Installed == nil || m.Installed.TaskID != t.ID || m.Unfinished:
		return nil, refuse(Conflict, "the OS installed by task %s is no longer on the machine", t.ID)
	case m.Installed.Relayed == "":
		return nil, refuse(Conflict, "task %s was not relayed, so machine %s reports its first boot itself", t.ID, m.Name)
	case t.CameUp != nil || m.Installed.Relayed == b.Result:
		return t, nil // a repeat, which must not replace the host keys
	}

	installed := *m.Installed
	installed.Relayed = b.Result
	switch b.Result {
	case RelayedUp, RelayedVerified:
		t.CameUp = &CameUp{At: c.At, IP: m.AgentIP}
		installed.CameUp = c.At
		installed.HostKeys = b.HostKeys
		t.log(c.At, "the new OS responded on its SSH port")
	case RelayedSkipped:
		t.Silent = true
		t.log(c.At, "the first boot was not checked: the new OS has no SSH port to wait for")
	case RelayedTimeout:
		t.log(c.At, "timed out waiting for the SSH port of the new OS")
		s.giveUpOn(t, c)
	default:
		return nil, invalid("result", "invalid first-boot result %.20q", b.Result)
	}
	changed := *m
	changed.Installed = &installed
	s.putTask(t, EventStatus)
	s.putMachine(&changed, EventMachine)
	return t, nil
}

// giveUpOn stops the task's batch from waiting for its first boot.
func (s *State) giveUpOn(t *Task, c Command) {
	old := s.batches[t.BatchID]
	if old == nil || old.Steps[t.BatchPlace] != StepWritten {
		return
	}
	b := old.clone()
	b.Steps[t.BatchPlace] = StepSilent
	s.putBatch(b, c)
}
