package fleet

import (
	"reflect"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

// Readings and checks are kept beside the inventory. They only advise the planner, so they void no approval.

// DatedReadings are an agent's readings, with the time at which they arrived.
type DatedReadings struct {
	At time.Time `json:"at"`
	wire.Readings
}

// CheckRequest asks the agent of one boot to test its machine.
type CheckRequest struct {
	wire.Check
	BootID string    `json:"boot_id,omitempty"` // empty while it waits for the machine to netboot
	At     time.Time `json:"at"`
	// FirstBoot says that it waits for a machine that has no MAC yet, and so can have no one-time boot.
	FirstBoot bool `json:"first_boot,omitempty"`
}

// DatedCheck is the result of a test, with the time at which it arrived.
type DatedCheck struct {
	At time.Time `json:"at"`
	wire.CheckResult
}

type (
	// NoteReadings replaces the readings of the machine whose agent has the session.
	NoteReadings struct {
		SessionHash string
		Readings    wire.Readings
	}

	// AskCheck has machines test themselves: at once or, if they are to boot the agent, after that. It passes
	// over those that cannot, or that are at it already.
	AskCheck struct {
		Check      wire.Check
		MachineIDs []string
	}

	// NoteCheck is an agent's answer to a CheckRequest. Any other result is dropped.
	NoteCheck struct {
		SessionHash string
		Result      wire.CheckResult
	}
)

func (b NoteReadings) apply(s *State, c Command) (any, error) {
	old := s.MachineBySession(b.SessionHash)
	if old == nil {
		return nil, nil
	}
	m := *old
	m.Readings = &DatedReadings{At: c.At, Readings: s.KeptReadings(b.Readings)}
	s.shared.readings(&m)
	s.followCables(old, &m, c)
	s.putMachine(&m, EventMachine)
	s.followReadings(&m)
	return nil, nil
}

// KeptReadings are readings without the fields that older nodes of the cluster would drop.
func (s *State) KeptReadings(r wire.Readings) wire.Readings {
	if s.level >= LevelPlans {
		return r
	}
	r.Disks = slices.Clone(r.Disks)
	for i := range r.Disks {
		r.Disks[i].Place = wire.DiskPlace{}
	}
	return r
}

// PlaceOf is where the machine's agent last saw a disk.
func (m *Machine) PlaceOf(disk wire.DiskID) wire.DiskPlace {
	if m.Readings == nil || !disk.Known() {
		return wire.DiskPlace{}
	}
	for _, h := range m.Readings.Disks {
		if h.Disk == disk && h.Place != (wire.DiskPlace{}) { // there may be several paths to a disk
			return h.Place
		}
	}
	return wire.DiskPlace{}
}

// readings interns readings that no reader has seen yet.
func (s *shared) readings(m *Machine) { s.value(reflect.ValueOf(m.Readings)) }

func (b AskCheck) apply(s *State, c Command) (any, error) {
	switch {
	case b.Check.ID == "":
		return nil, invalid("id", "a hardware check ID is required")
	case b.Check.Seconds < MinCheckSeconds || b.Check.Seconds > MaxCheckSeconds:
		return nil, invalid("seconds", "the hardware check duration must be between %d and %d seconds", MinCheckSeconds, MaxCheckSeconds)
	case len(b.MachineIDs) > MaxBatch:
		return nil, invalid("select", "at most %d machines can be checked at a time, but %d are selected; narrow the selection", MaxBatch, len(b.MachineIDs))
	}
	for _, id := range b.MachineIDs {
		old := s.machines[id]
		if old == nil {
			continue
		}
		m := *old
		switch {
		case m.BootsAgentNext(c.At):
			m.CheckAsked = &CheckRequest{Check: b.Check, At: c.At}
		case s.level >= LevelPlans && m.NetbootsWithoutMAC():
			m.CheckAsked = &CheckRequest{Check: b.Check, At: c.At, FirstBoot: true}
		case m.CanBeChecked(s.tasks[m.TaskID]) && !m.Checking(c.At):
			m.CheckAsked = &CheckRequest{Check: b.Check, BootID: m.BootID, At: c.At}
		default:
			continue
		}
		s.putMachine(&m, EventMachine)
	}
	return nil, nil
}

func (b NoteCheck) apply(s *State, c Command) (any, error) {
	old := s.MachineBySession(b.SessionHash)
	if old == nil || !old.AwaitsResult(b.Result.ID) {
		return nil, nil
	}
	m := *old
	m.CheckAsked, m.Checked = nil, &DatedCheck{At: c.At, CheckResult: b.Result}
	s.putMachine(&m, EventMachine)
	s.followReadings(&m)
	return nil, nil
}

// followReadings lets the planner choose again, unless the machine's plan is approved.
func (s *State) followReadings(m *Machine) {
	if t := s.tasks[m.TaskID]; s.level >= LevelPlans && t != nil && t.Undecided() {
		s.refreshPlan(t)
	}
}

// KnowsChecks reports whether the agent that reported last sends readings and can run a test.
func (m *Machine) KnowsChecks() bool { return m.Inventory != nil && m.Inventory.Version >= 2 }

// CanBeChecked reports whether the machine's agent is free to run a test. t is its latest task, or nil.
func (m *Machine) CanBeChecked(t *Task) bool {
	busy := t != nil && t.underWay()
	return m.RunsAgent() && m.KnowsChecks() && !busy
}

// Checking reports whether the machine's agent has been asked for a test, and still has time to answer.
func (m *Machine) Checking(at time.Time) bool {
	asked := m.CheckAsked
	return asked != nil && asked.BootID == m.BootID && m.RunsAgent() && m.KnowsChecks() && at.Before(asked.Deadline())
}

// BootsAgentNext reports whether somebody has asked for the machine to netboot into the agent.
func (m *Machine) BootsAgentNext(at time.Time) bool { return m.asked(at) && m.NextBoot.Agent() }

// NetbootsWithoutMAC reports whether a BMC is starting a machine that is known only by its serial. It will get the agent.
func (m *Machine) NetbootsWithoutMAC() bool {
	return len(m.IDs.MACs) == 0 && m.Power.Request != nil && m.Power.Request.Netboot
}

// ChecksAfterNetboot reports whether a test waits for either. A machine that has a system leaves the agent
// right after its report, so there is no other time to ask.
func (m *Machine) ChecksAfterNetboot(at time.Time) bool {
	asked := m.CheckAsked
	if asked == nil || asked.BootID != "" {
		return false
	}
	return m.BootsAgentNext(at) || asked.FirstBoot && at.Before(asked.At.Add(NextBootLife))
}

// beginCheck hands a test that waits for a netboot to the agent that has just reported.
func (m *Machine) beginCheck(at time.Time) {
	if m.ChecksAfterNetboot(at) {
		m.CheckAsked = &CheckRequest{Check: m.CheckAsked.Check, BootID: m.BootID, At: at}
	}
}

// AwaitsResult reports whether the test with this id was asked of the machine and is unanswered. A late
// result is still worth having.
func (m *Machine) AwaitsResult(id string) bool { return m.CheckAsked != nil && m.CheckAsked.ID == id }

// Deadline is when nobody waits for the result any longer.
func (r *CheckRequest) Deadline() time.Time {
	return r.At.Add(time.Duration(r.Seconds)*time.Second + checkGrace)
}
