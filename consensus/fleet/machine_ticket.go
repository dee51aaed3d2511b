package fleet

import (
	"cmp"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// MaxTicketLife is shorter than the one day by which node certificates are backdated, because a boot ISO validates
// those certificates against its own creation time.
const MaxTicketLife = 20 * time.Hour

// Ticket lets one agent that was not netbooted report as a machine. It holds no secret: its code is derived from its ID
// and the cluster's secret. It stores every input of the boot ISO, so that the ISO's bytes stay the same.
type Ticket struct {
	ID      string      `json:"id"`
	Door    wire.Door   `json:"door"`
	Arch    string      `json:"arch"`
	Uplink  wire.Uplink `json:"uplink"`
	Nodes   []string    `json:"nodes"`
	At      time.Time   `json:"at"`
	Expires time.Time   `json:"expires"`
	// Allocation is that of the machine when it was issued. A ticket does not outlast a change of hands.
	Allocation string `json:"allocation,omitempty"`
	// UsedBy is the boot whose agent has come in with it.
	UsedBy string `json:"used_by,omitempty"`
}

type (
	// IssueTicket takes the place of the machine's earlier ticket. The result is a *Machine.
	IssueTicket struct {
		MachineID, ID string
		Door          wire.Door
		Arch          string
		Uplink        wire.Uplink
		Nodes         []string
		Life          time.Duration
	}

	// EndTicket records that a BMC no longer has the ticket's boot ISO mounted.
	EndTicket struct{ MachineID, ID string }
)

func (b IssueTicket) apply(s *State, c Command) (any, error) {
	old := s.machines[b.MachineID]
	switch {
	case old == nil:
		return nil, refuse(NotFound, "machine %s not found", b.MachineID)
	case b.Life < time.Minute || b.Life > MaxTicketLife:
		return nil, invalid("valid_seconds", "a boot code must be valid for between 1 minute and 20 hours")
	case b.Door == wire.DoorSSH && !s.AwaitsTakeover(old, c.At):
		return nil, refuse(Conflict, "machine %s has no approved task that allows a shutdown now", old.Name)
	case b.Door != wire.DoorVirtualMedia && old.HasVirtualMedium() && old.Power.Request != nil:
		return nil, refuse(Conflict, "machine %s is booting from virtual media; wait for the boot to finish, or cancel it", old.Name)
	}
	if b.Door == wire.DoorMedium { // the other boot methods replace the agent too
		if err := s.checkRelayUnneeded(old); err != nil {
			return nil, err
		}
	}
	m := *old
	m.Ticket = &Ticket{ID: b.ID, Door: b.Door, Arch: b.Arch, Uplink: b.Uplink, Nodes: b.Nodes, At: c.At, Expires: c.At.Add(b.Life), Allocation: m.allocationID()}
	s.putMachine(&m, EventMachine)
	s.recordMachine(c, &m, audit.Fact{Kind: "machine.code_issued", Args: audit.Args{"door": string(b.Door)}})
	return &m, nil
}

func (b EndTicket) apply(s *State, _ Command) (any, error) {
	old := s.machines[b.MachineID]
	if old != nil && old.Ticket != nil && old.Ticket.ID == b.ID {
		m := *old
		m.Ticket = nil
		s.putMachine(&m, EventMachine)
	}
	return nil, nil
}

// expireTickets follows a restore, since a code may have been used or replaced after the backup. The tickets
// stay, so that BMCs still eject their media.
func (s *State) expireTickets() {
	for _, old := range s.Machines() {
		if old.Ticket != nil {
			m, expired := *old, *old.Ticket
			expired.Expires, m.Ticket = time.Time{}, &expired
			s.putMachine(&m, EventMachine)
		}
	}
}

// AwaitsTakeover reports whether the machine's system may be shut down for its task now.
func (s *State) AwaitsTakeover(m *Machine, at time.Time) bool {
	t := s.tasks[m.TaskID]
	return t.mayGoDown(at) && t.OverSSH && !t.WaitsForTurn && !m.IsPutAside() && !m.Power.Request.Switches()
}

// BootsByVirtualMedia reports whether the machine is set to boot from BMC virtual media instead of the network.
func (m *Machine) BootsByVirtualMedia() bool { return m.BootsBy == string(wire.DoorVirtualMedia) }

// HasVirtualMedium reports whether the machine's BMC may have an LPMOS boot ISO mounted.
func (m *Machine) HasVirtualMedium() bool {
	return m.Ticket != nil && m.Ticket.Door == wire.DoorVirtualMedia
}

func (m *Machine) allocationID() string {
	return cmp.Or(m.Allocation(), &Allocation{}).ID
}

// CheckTicket says why the ticket with that id lets no agent in. m may be nil.
func (m *Machine) CheckTicket(id string, at time.Time) error {
	const wayOn = "; eject the boot ISO, or create a new ISO with lpmos machine medium"
	switch {
	case m == nil || m.Ticket == nil || m.Ticket.ID != id || m.Ticket.Allocation != m.allocationID():
		return refuse(Precondition, "the boot code was replaced or revoked"+wayOn)
	case m.Ticket.UsedBy != "":
		return refuse(Precondition, "the one-time boot code was already used"+wayOn)
	case at.After(m.Ticket.Expires):
		return refuse(Precondition, "the boot code expired"+wayOn)
	}
	return nil
}

// checkTicketOf refuses a report whose ticket is not that of the machine which it describes. known may be nil.
func (s *State) checkTicketOf(b ReportMachine, known *Machine, at time.Time) error {
	owner := s.machines[b.TicketOf]
	isRepeat := known != nil && known == owner && known.SessionHash == b.SessionHash
	if b.Ticket == "" || isRepeat {
		return nil
	}
	if err := owner.CheckTicket(b.Ticket, at); err != nil {
		return err
	}
	if s.level >= LevelHistory && IsFuture(owner.Ticket.At, at) {
		return refuse(Precondition, "the boot code was created before the cluster's clock went back; create a new ISO with lpmos machine medium")
	}
	if known != owner {
		return refuse(Precondition, "the boot code is for machine %s, whose MAC addresses and serial number do not match this machine; create a boot ISO for this machine", owner.Name)
	}
	return nil
}

func (m *Machine) useTicket(id string) {
	if m.Ticket != nil && m.Ticket.ID == id {
		used := *m.Ticket
		used.UsedBy = m.BootID
		m.Ticket = &used
	}
}

// CameByHand reports whether a user started the machine's current agent from a boot ISO.
func (m *Machine) CameByHand() bool {
	return m.Ticket != nil && m.Ticket.Door == wire.DoorMedium && m.BootID != "" && m.Ticket.UsedBy == m.BootID
}

// surveyAfter returns the uplink to use after a report, and the data that a survey read from the running OS. An advance
// approval showed a plan based on both, so they are kept however LPMOS boots the agent. Only an ISO that a user booted
// supplies newer settings. The Host is never taken from the report.
func (s *State) surveyAfter(known *Machine, b ReportMachine) (*wire.Uplink, *wire.Host) {
	if known == nil || known.Expected() || b.Ticket != "" && known.Ticket != nil && known.Ticket.Door == wire.DoorMedium {
		return b.Inventory.Uplink, nil
	}
	t := s.OpenTask(known)
	wasShown := t != nil && t.InAdvance && t.Status == wire.StatusApproved && !t.Spec.OnlyErases()
	isRelayed := b.Ticket != "" && known.hasRelayTicket() // it stays so even if its task has ended meanwhile
	if wasShown || isRelayed || known.BootID == b.BootID {
		return known.Inventory.Uplink, known.Inventory.Host
	}
	return b.Inventory.Uplink, nil
}
