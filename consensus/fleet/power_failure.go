package fleet

import (
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// A failed power request needs attention until the power change happens after all or nothing waits for it any more.
// Reading the power state or changing the BMC settings does not hide the failure.

// PowerProblem is why a request or poll failed. Text and Hint hold no address or password.
type PowerProblem struct {
	Kind    string `json:"kind"`
	Text    string `json:"text"`
	Hint    string `json:"hint,omitempty"`
	Seen    string `json:"seen,omitempty"`    // the pin or identity that an admin could accept
	Network string `json:"network,omitempty"` // the BMC network that applied
	// Identity is what the BMC has said, with ProblemIdentity.
	Identity *BMCIdentity `json:"identity,omitempty"`

	// Stopped is the request that this problem ended, if that failure needs attention.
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

// BootedFromDisk returns the problem to report when the installed OS makes contact while a network boot is expected.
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

// Failure returns the problem that needs attention, or nil. There is none while another attempt is running.
func (p Power) Failure() *PowerProblem {
	if p.Problem.stopped() != nil {
		return p.Problem
	}
	if p.Request.Switches() {
		return nil
	}
	return p.Earlier
}

// Failed returns the failed request that needs attention, or nil.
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

// tryAgain is called after the BMC settings change. A boot that failed before any power change gets a new request, if
// it is still approved.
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

// notePoll keeps the cause of a failed request until a user has dealt with it. Only a problem that must stop polling or
// the console replaces that cause.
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

// name flags a machine as needing attention because LPMOS has, or may have, left it powered off. The BMC itself has no
// problem.
func (m *Machine) name(text string, at time.Time) {
	m.Power.log(at, text)
	m.Power.Earlier = &PowerProblem{Kind: ProblemRefused, Text: text, Stopped: &PowerRequest{Action: PowerOn, Step: PowerCheck, Expires: at}}
}

// failPower ends the request. reported says that the problem came with the command, and not from a rule.
func (s *State) failPower(m *Machine, problem PowerProblem, reported bool, c Command) {
	p, r := &m.Power, m.Power.Request
	problem.Text, problem.Hint = plain.Cut(problem.Text), plain.Cut(problem.Hint)
	if s.level >= LevelEvidence && r.NetbootOptional && !s.needOf(m).exists() && !s.tasks[m.TaskID].IsErasing() {
		r = new(*r) // its task has started without it, so only the user's own request has failed
		r.NetbootOptional = false
	}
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
