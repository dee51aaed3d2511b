package fleet

import (
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// Expectation is the hardware that a site expects of some machines. Both parts are filters, which the
// rules do not read: the node that takes an approval compares them with the machine.
type Expectation struct {
	Name   string `json:"name" required:"false"`
	Select string `json:"select" maxLength:"2000" doc:"Filter that selects the machines to check, such as: rack=r7"`
	Expect string `json:"expect" maxLength:"2000" doc:"Filter that every selected machine must match, such as: nvme=2 memory=256G links@25G=2"`
}

// Acceptance is a user's decision to use a machine whose hardware is failing or does not meet expectations.
type Acceptance struct {
	// Unmet are the shortfalls that were shown. Any other is not accepted.
	Unmet []string  `json:"unmet"`
	By    string    `json:"by"`
	At    time.Time `json:"at"`
	// Faults are the faults that the user was shown. Each stays listed until it is fixed.
	Faults []Fault `json:"faults,omitempty"`
}

type (
	// PutExpectation adds or replaces an expectation.
	PutExpectation struct{ Expectation Expectation }

	// DeleteExpectation deletes an expectation.
	DeleteExpectation struct{ Name string }

	// AcceptHardware accepts a machine's shortfalls and faults, in place of those accepted before. Without any, it takes
	// the acceptance back.
	AcceptHardware struct {
		MachineID string
		Unmet     []string `json:",omitempty"`
		Faults    []Fault  `json:",omitempty"`
		// Shown are the words in which the person has read the faults, for the audit.
		Shown []string `json:",omitempty"`
	}
)

// Expectation by name, or nil.
func (s *State) Expectation(name string) *Expectation { return s.expectations[name] }

// Expectations sorted by name.
func (s *State) Expectations() []*Expectation { return sorted(s.expectations) }

func (b PutExpectation) apply(s *State, c Command) (any, error) {
	e, old := b.Expectation, s.expectations[b.Expectation.Name]
	switch {
	case !plain.ValidName(e.Name):
		return nil, invalid("name", "invalid expectation name %.70q: use up to 64 lowercase letters, digits, dots, dashes and underscores", e.Name)
	case old == nil && len(s.expectations) >= maxExpectations:
		return nil, refuse(Conflict, "the limit of %d expectations has been reached; delete one first", maxExpectations)
	case old != nil && *old == e:
		return nil, nil
	}
	s.expectations[e.Name] = &e
	s.events = append(s.events, Event{Type: EventExpectation, Name: e.Name, Expectation: &e})
	s.record(c, audit.Record{}, audit.Fact{Kind: "expectation.saved", Args: audit.Args{"expectation": e.Name, "select": e.Select, "expect": e.Expect}})
	return nil, nil
}

func (b DeleteExpectation) apply(s *State, c Command) (any, error) {
	if s.expectations[b.Name] == nil {
		return nil, refuse(NotFound, "expectation %.70s not found", b.Name)
	}
	delete(s.expectations, b.Name)
	s.events = append(s.events, Event{Type: EventExpectationDeleted, Name: b.Name})
	s.record(c, audit.Record{}, audit.Fact{Kind: "expectation.deleted", Args: audit.Args{"expectation": b.Name}})
	return nil, nil
}

func (b AcceptHardware) apply(s *State, c Command) (any, error) {
	old := s.machines[b.MachineID]
	if old == nil {
		return nil, refuse(NotFound, "machine %.70s not found", b.MachineID)
	}
	if s.level < LevelPlans {
		b.Faults, b.Shown = nil, nil
	}
	if slices.Equal(old.AcceptedShortfalls(), b.Unmet) && slices.EqualFunc(old.AcceptedFaults(), b.Faults, Fault.equal) {
		return nil, nil
	}
	m := *old
	if len(b.Unmet)+len(b.Faults) == 0 {
		m.Accepted = nil
		s.recordMachine(c, &m, audit.Fact{Kind: "machine.acceptance_ended"})
	} else {
		m.Accepted = &Acceptance{Unmet: b.Unmet, Faults: b.Faults, By: c.Actor, At: c.At}
		s.recordMachine(c, &m, audit.Fact{Kind: "machine.hardware_accepted", Args: audit.Args{"unmet": b.Unmet, "faults": b.Shown}})
	}
	s.putMachine(&m, EventMachine)
	return nil, nil
}

// AcceptedShortfalls returns the unmet expectations that a user has accepted for the machine.
func (m *Machine) AcceptedShortfalls() []string {
	if m.Accepted == nil {
		return nil
	}
	return m.Accepted.Unmet
}
