package fleet

import (
	"cmp"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// SurveyMachine records what the agent has read on a running system, so that a plan can be approved in advance.
// Nothing is erased on its word: the booted agent reports again. The result is a *Machine.
type SurveyMachine struct {
	MachineID string `json:",omitempty"` // if set, it has to be this machine
	// A machine that is new gets NewID, and Name or else Hostname if that is free. With a Name, it has to be new.
	NewID, Name, Hostname string
	RegionID, IP          string
	Inventory             wire.Inventory

	Classification *Classification `json:",omitempty"` // as in ReportMachine
	Comparison     *Comparison     `json:",omitempty"`
}

// asReport returns the survey as a report, or false if it names no NIC that leads to the node.
func (b SurveyMachine) asReport() (ReportMachine, bool) {
	uplink := b.Inventory.Uplink
	if uplink == nil || len(uplink.Cards) == 0 {
		return ReportMachine{}, false
	}
	return ReportMachine{RegionID: b.RegionID, MAC: uplink.Cards[0], IP: b.IP, Inventory: b.Inventory,
		Classification: b.Classification, Comparison: b.Comparison}, true
}

func (b SurveyMachine) apply(s *State, c Command) (any, error) {
	report, hasUplink := b.asReport()
	if !hasUplink {
		return nil, invalid("inventory.uplink", "the inventory must include the NIC used to reach the node")
	}
	report, ids := report.tidied(s.level)
	known, question := s.identify(&ids, report)
	if err := cmp.Or(b.checkWhich(s, known), s.CheckUse(known, c), s.checkIdle(known)); err != nil {
		return nil, err
	}
	if question != "" {
		return nil, s.raiseIDConflict(known.ID, question, ids, report, c)
	}
	compared, err := report.comparedWith(known)
	if err != nil {
		return nil, err
	}
	m := &Machine{ID: b.NewID, Name: b.nameFor(s, ids)}
	if known != nil {
		*m = *known
		report.RegionID = cmp.Or(known.RegionID, b.RegionID)
	} else if err := s.checkNewMachine(b.NewID); err != nil {
		return nil, err
	}
	if t := s.taskWaitingFor(ids.MACs); t != nil {
		return nil, errSurveyWithTask(m, t)
	}
	if m.Expected() {
		m.FirstSeen = c.At
	}
	s.shared.inventory(&report.Inventory)
	check := m.CheckAsked // it waits for an agent that can run it
	s.takeReport(m, report, ids, c.At)
	m.AgentDone, m.CheckAsked, m.FirstReport = true, check, time.Time{}
	s.followHardware(known, m, compared.Changes, c)
	s.putMachine(m, EventHardware)
	s.recordMachine(c, m, audit.Fact{Kind: "machine.surveyed"})
	return m, nil
}

func (b SurveyMachine) nameFor(s *State, ids IDs) string {
	short, _, _ := strings.Cut(b.Hostname, ".")
	name := cmp.Or(b.Name, hostnameFrom(short))
	if name == "" || name == "localhost" || s.named(name) != nil {
		return s.firstName(b.NewID, ids)
	}
	return name
}

// checkWhich refuses a host that is another machine than the person takes it for. found may be nil.
func (b SurveyMachine) checkWhich(s *State, found *Machine) error {
	meant := s.machines[b.MachineID]
	switch {
	case b.MachineID != "" && meant == nil:
		return refuse(NotFound, "machine %s not found", b.MachineID)
	case meant != nil && found == nil:
		return refuse(Conflict, "that host is not machine %s: its MAC addresses and serial number do not match", meant.Name)
	case meant != nil && found != meant:
		return refuse(Conflict, "that host is machine %s, not %s", found.Name, meant.Name)
	case b.Name != "" && found != nil:
		return refuse(Conflict, "that host is machine %s, not %.64s", found.Name, b.Name)
	case b.Name != "" && (!plain.ValidHostname(b.Name) || s.named(b.Name) != nil):
		return invalid("name", "cannot name the new machine %.64q; use a valid hostname that is not in use", b.Name)
	}
	return nil
}

// checkIdle keeps a survey from changing what a plan rests on. m may be nil.
func (s *State) checkIdle(m *Machine) error {
	switch {
	case m == nil:
		return nil
	case s.OpenTask(m) != nil:
		return errSurveyWithTask(m, s.OpenTask(m))
	case m.NextBoot != nil:
		return refuse(Conflict, "machine %s is scheduled to boot %s; cancel that boot first: lpmos machine boot %[1]s --cancel", m.Name, m.NextBoot.Profile)
	}
	return nil
}

func errSurveyWithTask(m *Machine, t *Task) error {
	return refuse(Conflict, "machine %s has an open task; cancel it first: lpmos task cancel %s", m.Name, t.ID)
}

// withoutHostStorage returns the inventory of a machine whose surveyed OS has been replaced or erased. inv may be nil.
func withoutHostStorage(inv *wire.Inventory) *wire.Inventory {
	if inv == nil || inv.HostStorage() == nil {
		return inv
	}
	out, host := *inv, *inv.Host
	host.Storage = nil
	out.Host = &host
	return &out
}
