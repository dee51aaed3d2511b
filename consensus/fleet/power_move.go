package fleet

import (
	"time"

	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// MoveBMC says that a machine's BMC answers at another address now. It is the same BMC, so all that was
// kept for it stays. The result is a *Machine.
type MoveBMC struct {
	MachineID, From, To string
	Identity            BMCIdentity // as it gave it at the new address
	Match               *BMCMatch   `json:",omitempty"` // set by Prepare
}

// ProblemUnreachable is the kind of problem of a BMC that does not answer.
const ProblemUnreachable = "unreachable"

// ProblemDisconnected is the problem of a BMC whose site has no node that can be asked.
const ProblemDisconnected = "disconnected"

// MayBeAMove reports whether there is a problem that a new address would explain.
func (p *PowerProblem) MayBeAMove() bool {
	return p.Is(ProblemUnreachable) || p.Is(ProblemCertificate) || p.Is(ProblemIdentity)
}

// CanBeFollowed reports whether the BMC has given ids by which it can be known at another address.
func (p Power) CanBeFollowed() bool { return p.Identity != nil && p.Identity.HasIDs() }

func (b MoveBMC) apply(s *State, c Command) (any, error) {
	m, err := s.machineForPower(b.MachineID)
	if err != nil {
		return nil, err
	}
	if m.BMC != b.From || !m.Power.CanBeFollowed() {
		return nil, refuse(Conflict, "the BMC settings for machine %s changed", m.Name)
	}
	match, err := s.carriedMatch(b.Match, m, b.Identity)
	if err != nil {
		return nil, err
	}
	if !match.Identity.HasIDs() || match.Mismatch != "" {
		return nil, refuse(Conflict, "the BMC at the new address does not belong to machine %s", m.Name)
	}
	if err := m.setRecord(MachineEdit{BMC: &b.To}); err != nil {
		return nil, err
	}
	moved := audit.Fact{Kind: "bmc.moved"} // viewers read the audit, and only admins see addresses
	m.Power.log(c.At, s.word(moved))
	s.goOnAfterMove(m, c.At)
	s.putMachine(m, EventMachine)
	s.recordMachine(c, m, moved)
	return m, nil
}

// goOnAfterMove has a running request continue at the new address, and takes up a start that has failed
// at the old one.
func (s *State) goOnAfterMove(m *Machine, at time.Time) {
	p := &m.Power
	failure := p.Failure()
	s.tryAgain(p)
	switch {
	case p.Request.Switches():
	case failure.MayBeAMove() && failure.Stopped.mayResume(at) && m.OutOfService == "":
		r := failure.Stopped
		p.setRequest(&PowerRequest{Action: PowerOn, Netboot: r.Netboot, NetbootOptional: r.NetbootOptional, For: r.For,
			BringsBack: r.BringsBack, Step: PowerCheck, Expires: r.Expires})
	case p.Request == nil:
		p.setRequest(&PowerRequest{Action: PowerStatus, Step: PowerCheck, Expires: at.Add(powerRequestLife)})
	}
}

// mayResume reports whether powering on is all that a failed request has left to do. Nobody expects a shutdown long
// after it was reported as failed, so a shutdown is repeated only under an approval: see tryAgain.
func (r *PowerRequest) mayResume(at time.Time) bool {
	if !r.starts() || !at.Before(r.Expires) {
		return false
	}
	if r.Step == PowerCheck {
		return r.Action == PowerOn && r.For == ""
	}
	return true
}
