package fleet

import (
	"cmp"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

type (
	// AskPower is a person's request. The result is a *Machine.
	AskPower struct {
		MachineID, Action string
		Hard, Netboot     bool `json:",omitempty"`
	}

	// NotePower records what a BMC has answered. With a Step, it is the compare-and-set by which the
	// leader of Term moves the request on. The result is a *Machine, whose request has ended if the step
	// is no longer allowed.
	NotePower struct {
		MachineID string
		Seq       uint64
		Term      uint64        `json:",omitempty"`
		Step      PowerStep     `json:",omitempty"`
		Reading   PowerReading  `json:",omitzero"`
		Problem   *PowerProblem `json:",omitempty"`
		Outcome   string        `json:",omitempty"` // for the timeline, with PowerDone
	}

	// OpenConsole records in the audit that a person has opened a machine's console.
	OpenConsole struct{ MachineID string }
)

// powerWords describes the actions in the audit.
var powerWords = map[string]string{
	PowerOn: "power on", PowerOff: "power off", PowerCycle: "cycle the power", PowerStatus: "check the power",
	PowerIdentify: "switch the identify light on", PowerIdentifyOff: "switch the identify light off",
}

func (b AskPower) apply(s *State, c Command) (any, error) {
	m, err := s.machineForPower(b.MachineID)
	if err != nil {
		return nil, err
	}
	r := &PowerRequest{Action: b.Action, Hard: b.Hard, Netboot: b.Netboot, ByAdmin: c.ActorRole.AtLeast(Admin),
		Step: PowerCheck, Expires: c.At.Add(powerRequestLife)}
	if err := s.checkPowerRequest(m, r, c.At); err != nil {
		return nil, err
	}
	need := s.needOf(m)
	if need.id != "" && !r.Netboot && (r.Action == PowerOn || r.Action == PowerCycle) {
		r.Netboot, r.NetbootOptional = true, true
	}
	switch old := m.Power.Request; {
	case !old.Switches():
	case r.Action == PowerStatus:
		return m, nil // the running request keeps the state current
	case old.Step == PowerNetboot: // it only waits
	case !r.Switches():
		return nil, refuse(Conflict, "machine %s is busy %s; try again when that is done", m.Name, old.Step)
	case old.For == "" && old.Action == r.Action && old.Hard == r.Hard && old.Netboot == r.Netboot:
		return m, nil // a double click must not cycle twice
	}
	if r.Switches() && need.id != "" {
		m.Power.Served = need.key() // the person has taken over
	}
	m.Power.setRequest(r)
	m.Power.Problem = nil
	text := who(c.Actor) + " asked to " + powerWords[r.Action]
	if r.Hard {
		text += ", without a shutdown"
	}
	if r.Netboot {
		text += ", with a network boot"
	}
	s.notePower(c, m, text)
	s.putMachine(m, EventMachine)
	return m, nil
}

func (s *State) checkPowerRequest(m *Machine, r *PowerRequest, at time.Time) *Error {
	cuts := r.Action == PowerOff || r.Action == PowerCycle
	switch {
	case powerWords[r.Action] == "":
		return invalid("action", "%.20q is not a power action; use status, on, off, cycle, identify or identify_off", r.Action)
	case r.Hard && !cuts:
		return invalid("hard", "hard applies only to off and cycle")
	case r.Netboot && r.Action != PowerOn && r.Action != PowerCycle:
		return invalid("netboot", "netboot applies only to on and cycle")
	case m.BMC == "":
		return refuse(Conflict, "machine %s has no BMC; use its power button, or have an admin set one: lpmos machine bmc %[1]s ADDRESS", m.Name)
	case !m.HasBMC() && r.Action != PowerOn:
		return refuse(Conflict, "machine %s uses Wake-on-LAN, which can only power it on", m.Name)
	case cuts:
		return s.checkCut(m, r, at)
	}
	return nil
}

// checkCut says why a machine must not be switched off now.
func (s *State) checkCut(m *Machine, r *PowerRequest, at time.Time) *Error {
	switch t := s.tasks[m.TaskID]; {
	case t != nil && t.Status == wire.StatusInstalling:
		return refuse(Conflict, "machine %s is writing its disk; wait for task %s, or cancel it first", m.Name, t.ID)
	case m.installing(at):
		return refuse(Conflict, "%v", m.refuseInstalling())
	case m.Protected && !r.ByAdmin:
		return refuse(Conflict, "machine %s is protected, so only an admin can power it off or cycle it", m.Name)
	}
	return nil
}

// checkPowerStays is the other half of checkCut: nothing starts on a machine that is being switched off.
func (m *Machine) checkPowerStays() error {
	if r := m.Power.Request; r != nil && (r.Step == PowerShutDown || r.Step == PowerCut) {
		return refuse(Conflict, "machine %s is being switched off; it continues at its next network boot", m.Name)
	}
	return nil
}

func (b NotePower) apply(s *State, c Command) (any, error) {
	m, err := s.machineForPower(b.MachineID)
	if err != nil {
		return nil, err
	}
	p, r := &m.Power, m.Power.Request
	switch {
	case b.Seq != p.Seq, b.Step != 0 && (r == nil || b.Step < r.Step || b.Step > PowerDone):
		return nil, refuse(Conflict, "the power request of machine %s has changed", m.Name)
	case b.Step != 0 && b.Term != s.leader.Term:
		return nil, refuse(Conflict, "another node is now in charge of the power of machine %s", m.Name)
	}
	p.PowerReading = PowerReading{State: b.Reading.State, Protocol: cmp.Or(b.Reading.Protocol, p.Protocol), Pin: cmp.Or(p.Pin, b.Reading.Pin)}
	p.CheckedAt = c.At
	if m.IsOff() && m.RunsAgent() {
		m.AgentDone = true
	}
	switch problem := cmp.Or(b.Problem, s.stepProblem(m, b.Step, c.At)); {
	case b.Step == 0:
		p.notePoll(problem)
	case problem != nil:
		s.failPower(m, *problem, c)
	case b.Step == PowerDone:
		if r.Action == PowerIdentify || r.Action == PowerIdentifyOff {
			p.Light = r.Action == PowerIdentify
		}
		if b.Outcome != "" {
			p.log(c.At, b.Outcome)
		}
		p.setRequest(nil)
		p.Problem = nil
	default:
		s.stepPower(m, b.Step, c)
	}
	s.putMachine(m, EventMachine)
	return m, nil
}

// notePoll keeps the reason for a failed request until a person has dealt with it. Only a refused
// password replaces it, because that has to stop the polls.
func (p *Power) notePoll(problem *PowerProblem) {
	if failed := p.Failed(); failed == nil {
		p.Problem = problem
	} else if problem.Is(ProblemPassword) {
		p.Problem = new(*problem)
		p.Problem.Stopped = failed
	}
}

// stepProblem checks again, right before the power is switched, what allowed the request.
func (s *State) stepProblem(m *Machine, step PowerStep, at time.Time) *PowerProblem {
	if step < PowerShutDown || step > PowerStart {
		return nil
	}
	// A long queue must not leave machines off that a person has asked to cycle.
	r := m.Power.Request
	itsTurn := r.For == "" && r.Step == PowerQueue && step == PowerStart
	if !at.Before(r.Expires) && !itsTurn {
		return &PowerProblem{Kind: ProblemTimeout, Text: "the request expired before it could be carried out", Hint: "Power the machine on, off or cycle it, if that is still wanted."}
	}
	if err := s.checkCut(m, r, at); err != nil && step <= PowerCut {
		return &PowerProblem{Kind: ProblemRefused, Text: err.Message}
	}
	return nil
}

func (s *State) stepPower(m *Machine, step PowerStep, c Command) {
	r := *m.Power.Request
	if step != r.Step && (step == PowerShutDown || step == PowerCut || step == PowerStart) {
		text := step.String()
		if r.For != "" {
			text += " for a network boot"
		}
		s.notePower(c, m, text)
	}
	if r.Step = step; step >= PowerStart && r.StartedAt.IsZero() {
		r.StartedAt = c.At
	}
	m.Power.Request, m.Power.Problem = &r, nil
}

func (s *State) failPower(m *Machine, problem PowerProblem, c Command) {
	r := m.Power.Request
	problem.Text, problem.Hint = cut(problem.Text), cut(problem.Hint)
	// A waiting agent continues without the BMC.
	if r.Switches() && (r.For == "" || !m.RunsAgent() || r.Step > PowerCheck) {
		problem.Stopped = r
	}
	s.notePower(c, m, "stopped while "+r.Step.String()+": "+problem.Text)
	m.Power.setRequest(nil)
	m.Power.Problem = &problem
}

func (b OpenConsole) apply(s *State, c Command) (any, error) {
	m, err := s.machineForPower(b.MachineID)
	if err == nil {
		s.noteMachine(c, m, " opened the console")
	}
	return nil, err
}
