package fleet

import (
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// A request that has failed needs a person, until the machine is switched after all or nothing waits
// for it any more. Reading the power, or new settings for the BMC, do not hide it.

// PowerProblem is why a request or poll failed. Text and Hint hold no address or password.
type PowerProblem struct {
	Kind    string `json:"kind"`
	Text    string `json:"text"`
	Hint    string `json:"hint,omitempty"`
	Seen    string `json:"seen,omitempty"`    // the pin or identity that an admin could accept
	Network string `json:"network,omitempty"` // the BMC network that applied
	// Identity is what the BMC has said, with ProblemIdentity.
	Identity *BMCIdentity `json:"identity,omitempty"`

	// Stopped is the request that it ended, if a person has to deal with that.
	Stopped *PowerRequest `json:"stopped,omitempty"`
}

// The kinds of problem that the rules tell apart.
const (
	ProblemPassword = "password"
	ProblemSetup    = "setup" // no network or credential covers the BMC
	ProblemIdentity = "identity"
	ProblemRefused  = "refused"
	ProblemTimeout  = "timeout"
	ProblemNetboot  = "netboot" // the machine was started, and did not boot from the network
)

// BootedFromDisk is the problem of a machine whose system was heard from while a network boot was awaited.
func BootedFromDisk() PowerProblem {
	return PowerProblem{Kind: ProblemNetboot, Text: "the machine started its installed system instead of booting from the network",
		Hint: "Enable network boot for its card and put it first in the boot order, then restart the machine."}
}

// Is reports whether there is a problem of that kind.
func (p *PowerProblem) Is(kind string) bool { return p != nil && p.Kind == kind }

// stopped returns the request that the problem, which may be nil, has ended, or nil.
func (p *PowerProblem) stopped() *PowerRequest {
	if p == nil {
		return nil
	}
	return p.Stopped
}

// Failure returns the problem that needs a person, or nil. There is none while another attempt runs.
func (p Power) Failure() *PowerProblem {
	if p.Problem.stopped() != nil {
		return p.Problem
	}
	if p.Request.Switches() {
		return nil
	}
	return p.Earlier
}

// Failed returns the request whose failure needs a person, or nil.
func (p Power) Failed() *PowerRequest { return p.Failure().stopped() }

// lastFailed is Failed, even while another attempt runs.
func (p Power) lastFailed() *PowerRequest {
	if r := p.Problem.stopped(); r != nil {
		return r
	}
	return p.Earlier.stopped()
}

// setProblemAside has the BMC tried again, even with a password that it has refused. A start that has
// failed stays on record.
func (p *Power) setProblemAside() {
	if failed := p.Problem.stopped(); failed != nil && failed.Action != PowerOff {
		p.Earlier = p.Problem
	}
	p.Problem = nil
}

// dismiss drops a problem that no longer holds anything up. A refused password stays on record, so
// that it is not tried again.
func (p *Power) dismiss() {
	p.Seq++
	p.Earlier = nil
	if !p.Problem.Is(ProblemPassword) {
		p.Problem = nil
		return
	}
	p.Problem = new(*p.Problem)
	p.Problem.Stopped = nil
}

// tryAgain follows new settings for the BMC. A start that failed before the machine was switched gets a
// new request, if its consent still holds.
func (s *State) tryAgain(p *Power) {
	failed := p.Failed()
	if failed != nil && failed.For != "" && failed.Step == PowerCheck {
		p.Served = NeedKey{}
	}
	p.setProblemAside()
	if s.level < LevelConsent || (failed != nil && failed.BringsBack) {
		p.Earlier = nil
	}
	p.Seq++
}

// notePoll keeps the reason for a failed request until a person has dealt with it. Only a problem that
// has to stop the polls or the console replaces it.
func (s *State) notePoll(p *Power, problem *PowerProblem) {
	failed := p.Problem.stopped()
	stopsConsole := problem.Is(ProblemIdentity) && s.level >= LevelConsent
	if failed == nil {
		p.Problem = problem
	} else if problem.Is(ProblemPassword) || stopsConsole {
		p.Problem = new(*problem)
		p.Problem.Stopped = failed
	}
}

// noteRunning ends the failure of a plain power-on once the machine is seen running.
func (p *Power) noteRunning() {
	failed := p.lastFailed()
	if failed == nil || failed.Action != PowerOn || failed.Netboot {
		return
	}
	if p.Shutdown == NoShutdown {
		p.Problem, p.Earlier = nil, nil
	}
}

// name puts a machine before a person that is, or may be, off because of LPMOS. Its BMC has no problem.
func (m *Machine) name(text string, at time.Time) {
	m.Power.log(at, text)
	m.Power.Earlier = &PowerProblem{Kind: ProblemRefused, Text: text, Stopped: &PowerRequest{Action: PowerOn, Step: PowerCheck, Expires: at}}
}

// failPower ends the request. reported says that the problem came with the command, and not from a rule.
func (s *State) failPower(m *Machine, problem PowerProblem, reported bool, c Command) {
	p, r := &m.Power, m.Power.Request
	problem.Text, problem.Hint = plain.Cut(problem.Text), plain.Cut(problem.Hint)
	agentGoesOn := r.For != "" && m.RunsAgent() && r.Step == PowerCheck // it needs no BMC
	if r.Switches() && !agentGoesOn {
		problem.Stopped, p.Earlier = r, nil
	}
	if r.Action == PowerOn && p.State == PowerOn && p.Shutdown == ShutdownSent {
		p.Shutdown = ShutdownIgnored
	}
	var text any = audit.Prose(problem.Text)
	if reported {
		text = problem.Text
	}
	s.recordPower(r, c, m, audit.Fact{Kind: "power.failed", Args: audit.Args{"step": powerStepNames[r.Step], "problem": text, "cause": problem.Kind}})
	p.setRequest(nil)
	p.Problem = &problem
}
