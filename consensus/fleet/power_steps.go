package fleet

import (
	"cmp"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

func (b NotePower) apply(s *State, c Command) (any, error) {
	m, err := s.machineForPower(b.MachineID)
	if err != nil {
		return nil, err
	}
	p, r := &m.Power, m.Power.Request
	isPoll := b.Step == 0
	switch {
	case b.Seq != p.Seq, !isPoll && !r.canGoTo(b.Step):
		return nil, refuse(Conflict, "the power request for machine %s changed", m.Name)
	case !isPoll && b.Term != s.leader.Term:
		return nil, refuse(Conflict, "another node now handles power control for machine %s", m.Name)
	}
	if s.level < LevelConsent {
		b = b.withoutIdentity()
	}
	if s.level >= LevelVerified {
		p.WasOff = b.Reading.State == "" && (m.IsOff() || p.WasOff)
	}
	p.takeReading(b.Reading)
	p.Identity = cmp.Or(b.Identity, p.Identity)
	if s.level >= LevelHistory && b.Versions != nil {
		p.Versions = *b.Versions
	}
	p.CheckedAt = c.At
	isStopStep := b.Step == PowerShutDown || b.Step == PowerCut
	if s.level >= LevelEvidence && !isPoll && (isStopStep || r.isStopping()) {
		p.StoppedAt = c.At
	}
	s.setRoute(m, b.Route)
	if m.IsOff() && m.RunsAgent() {
		m.AgentDone = true
	}
	if s.level >= LevelConsent {
		m.noteReading(c.At)
	}
	switch problem := cmp.Or(b.Problem, s.stepProblem(m, b.Step, c.At)); {
	case isPoll:
		s.notePoll(p, problem)
	case b.Problem == nil && m.isRestartOutdated(c.At):
		m.withdrawRestart()
	case problem != nil:
		s.failPower(m, *problem, b.Problem != nil, c)
	case s.exceedsAtATime(m, b.Step):
		s.postponeTurn(m, c)
	case b.Step == PowerDone:
		p.finish(b.Outcome, c.At)
	default:
		if s.level >= LevelConsent && b.Step == PowerCut && r.Step != PowerCut {
			p.explainCut(b.Cut, c.At, s.level)
		}
		s.stepPower(m, b.Step, c)
		if s.level >= LevelObserved && b.BootEntries != nil {
			p.Request.BootEntries = b.BootEntries // stepPower has copied the request
		}
	}
	if s.level >= LevelDefaults && b.Unwatched {
		s.noteUnwatchedPowerOff(m)
	}
	s.putMachine(m, EventMachine)
	return m, nil
}

// takeReading keeps the first pin, and what an earlier answer has said if there was none this time.
func (p *Power) takeReading(r PowerReading) {
	p.State, p.Protocol, p.Pin = r.State, cmp.Or(r.Protocol, p.Protocol), cmp.Or(p.Pin, r.Pin)
	if r.State != "" {
		p.Verified, p.Critical = r.Verified, r.Critical
	}
}

// CutReason is why the power is cut where a shutdown was wanted.
type CutReason struct {
	Text       string
	NoShutdown bool `json:",omitempty"` // the BMC has none
}

func (p *Power) explainCut(why CutReason, at time.Time, level int) {
	// A step is logged before the BMC is told, and some BMCs only then say that they cannot take it.
	if why.NoShutdown && p.lastLineAnnouncesShutdown(level) {
		p.Logs = p.Logs[:len(p.Logs)-1]
	}
	if why.Text != "" {
		p.log(at, why.Text)
	}
}

func (p *Power) lastLineAnnouncesShutdown(level int) bool {
	if len(p.Logs) == 0 || p.Request.Step != PowerShutDown {
		return false
	}
	last := p.Logs[len(p.Logs)-1]
	if level < LevelHosts {
		return announcesShutdownAtLevel5(last)
	}
	return last.At.Equal(p.Request.SwitchedAt)
}

func (r *PowerRequest) canGoTo(step PowerStep) bool {
	return r != nil && step >= r.Step && step <= PowerDone
}

// finish ends a request that has been carried out.
func (p *Power) finish(outcome string, at time.Time) {
	r := p.Request
	if r.Action == PowerIdentify || r.Action == PowerIdentifyOff {
		p.Light = r.Action == PowerIdentify
	}
	if outcome != "" {
		p.log(at, outcome)
	}
	mayStillStop := p.Shutdown == ShutdownPossible && p.State == PowerOn && r.Step == PowerCheck
	if r.Switches() && !mayStillStop {
		p.Shutdown = NoShutdown
	}
	// A task or one-time boot still waits for its machine, unless that was really switched.
	if earlier := p.Earlier.stopped(); r.Switches() && earlier != nil && !earlier.Netboot {
		p.Earlier = nil
	}
	p.setRequest(nil)
	p.Problem = nil
}

// stepProblem checks again, right before the power is switched, what allowed the request.
func (s *State) stepProblem(m *Machine, step PowerStep, at time.Time) *PowerProblem {
	if step < PowerShutDown || step > PowerStart {
		return nil
	}
	// A long queue must not leave a machine off after a user has requested a power cycle.
	r := m.Power.Request
	itsTurn := r.For == "" && r.Step == PowerQueue && step == PowerStart
	if !at.Before(r.Expires) && !itsTurn {
		return &PowerProblem{Kind: ProblemTimeout, Text: "the request expired before it could be carried out", Hint: "Power the machine on, off or cycle it, if that is still wanted."}
	}
	if err := s.checkCut(m, r, at); err != nil && step <= PowerCut {
		return &PowerProblem{Kind: ProblemRefused, Text: err.Message}
	}
	if step == PowerStart && m.BMCJob.MayBeStaged() && m.BMCJob.Interruption != "" {
		return &PowerProblem{Kind: ProblemRefused, Text: "it was left off, because its BMC may hold a RAID job that is no longer approved"}
	}
	if r.OnTrust && r.Step == PowerCheck && step <= PowerCut && m.BMCUnverified() {
		return &PowerProblem{Kind: ProblemRefused, Text: "it was left running, because its BMC is not verified (" + m.Power.Identity.String() + ")",
			Hint: "If that is this machine, ask for the restart again."}
	}
	return nil
}

func (s *State) stepPower(m *Machine, step PowerStep, c Command) {
	p, r := &m.Power, *m.Power.Request
	tellsBMC := step == PowerShutDown || step == PowerCut || step == PowerStart
	if tellsBMC && step != r.Step {
		s.recordPower(&r, c, m, audit.Fact{Kind: "power.switched", Args: audit.Args{"step": powerStepNames[step], "for_netboot": r.For != ""}})
		if s.level >= LevelHosts {
			r.SwitchedAt = c.At
		}
	}
	if step == PowerStart && step != r.Step {
		s.timePowerOn(m, c.At)
		if s.level >= LevelVerified {
			p.StartedFor = r.For
		}
	}
	r.Step = step
	if step >= PowerStart && r.StartedAt.IsZero() {
		r.StartedAt = c.At
	}
	p.Request, p.Problem = &r, nil
	if s.level < LevelConsent {
		return
	}
	r.Queued = step == PowerCheck
	if step > PowerCheck {
		p.Earlier = nil
	}
	if r.isStopping() && r.Action != PowerOff {
		p.Shutdown = ShutdownSent
	} else if step == PowerNetboot {
		p.Shutdown = NoShutdown
	}
}
