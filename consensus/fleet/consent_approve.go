package fleet

import (
	"fmt"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

// candidate is one machine that is being approved. Its *Consent points into a copy, which the caller stores unless the
// approval is refused.
type candidate struct {
	subject  string // in messages: "task t-1"
	machine  *Machine
	consent  *Consent
	decision Decision
	row      *BatchPlan   // if it is one of a batch
	network  *NetworkForm // of the OS that it installs; may be nil
	profile  string       // of a task, if its installer writes the OS

	problem    string     // why there is no plan
	formerPlan *wire.Plan // to say what has changed
}

// approveOne approves a task or a one-time boot by itself. whySecond is empty if one person is enough.
func (s *State) approveOne(a *candidate, whySecond string, c Command) error {
	if err := s.checkGuards(a); err != nil {
		return err
	}
	overCap := a.decision.OverCap && s.level >= LevelPlans
	if overCap {
		if err := s.checkOverCap(c); err != nil {
			return err
		}
		whySecond = ""
	}
	if err := s.signWork(a, whySecond, c); err != nil {
		return err
	}
	if a.consent.Approval != nil && a.consent.Approval.Pool == "" {
		a.consent.Approval.OverCap = overCap
		s.countApprovals(1, c.At)
	}
	return nil
}

// liftedCap reports whether the approval, which may be nil, was given over the cap.
func (a *Approval) liftedCap() bool { return a != nil && a.OverCap }

// pool is the Pool of an approval that may be nil.
func (a *Approval) pool() string {
	if a == nil {
		return ""
	}
	return a.Pool
}

// sign adds a user's approval to a candidate that has passed the guards. If two approvers are required, the first
// approval is kept until the second arrives.
func (s *State) sign(a *candidate, whySecond string, c Command) error {
	d, consent := a.decision, a.consent
	approval := &Approval{Approved: true, By: c.by(d.By), Notes: d.Notes, PlanHash: d.PlanHash, At: c.At, From: c.From, ByID: c.ActorID,
		TiedTo: s.TiedTo(c.ActorID), ExpiresAt: c.At.Add(s.Policy().ApprovalLife)}
	approval.AnyContents = s.approvedByIdentity(a, nil)
	if whySecond != "" {
		if err := s.CheckApprover(c); err != nil {
			return err
		}
		first := s.CountedFirstApproval(consent, c.At)
		if first == nil {
			consent.FirstApproval, consent.ExpiredAt = approval, time.Time{}
			return nil
		}
		c.Actor = approval.By
		if refusal := s.NotSecond(a.subject, first, c); refusal != "" {
			return refuse(Conflict, "%s: %s", refusal, whySecond)
		}
		approval.First = first.By
		approval.AnyContents = s.approvedByIdentity(a, first)
	}
	consent.FirstApproval, consent.Approval = nil, approval
	consent.ExpiredAt = time.Time{}
	s.allowPower(consent, d.Power, c.At)
	return nil
}

// isBarredApprover reports whether the policy ignores this actor. Whoever has access to a node is local, and may also
// have an account, so local would let one person give both approvals.
func (s *State) isBarredApprover(actorID string) bool {
	return actorID == people.LocalName && s.Policy().SecondApprover == SecondAlways && s.level >= LevelDefaults
}

// CheckApprover returns an error if the actor of c can give neither of two approvals.
func (s *State) CheckApprover(c Command) error {
	if !s.isBarredApprover(c.ActorID) {
		return nil
	}
	return refuse(Conflict, "the policy always requires two people, so local, its login links and its API tokens cannot approve; "+
		"sign in with your own account in the dashboard, or with lpmos login ADDRESS and then --node ADDRESS; "+
		"to change the policy, run lpmos policy set --second-approver cap")
}

// CountedFirstApproval is ValidFirstApproval without one that local gave before the policy barred it.
func (s *State) CountedFirstApproval(consent *Consent, at time.Time) *Approval {
	first := consent.ValidFirstApproval(at)
	if first != nil && s.isBarredApprover(first.ByID) {
		return nil
	}
	return first
}

// NotSecond says why the actor of c cannot give the second approval, or "". That takes a different
// person who is an admin. It compares ids, because a token has its own name but belongs to its owner.
func (s *State) NotSecond(what string, first *Approval, c Command) string {
	samePerson := first.By == c.Actor
	if first.ByID != "" && c.ActorID != "" {
		samePerson = s.SamePerson(first, c.ActorID)
	}
	switch {
	case samePerson:
		return fmt.Sprintf("%s already approved %s; a second approver is required", plain.Who(first.By), what)
	case c.ByToken:
		return fmt.Sprintf("the second approval of %s must come from a user, and %s is an API token", what, c.Actor)
	case !s.byAdmin(c):
		return fmt.Sprintf("the second approval of %s must come from an admin, and %s is not an admin", what, c.Actor)
	}
	return ""
}

func (s *State) byAdmin(c Command) bool {
	if c.ActorRole != "" {
		return c.ActorRole.AtLeast(people.Admin)
	}
	u := s.UserByName(c.Actor) // a command without an origin has only the name
	return u == nil || u.Role.AtLeast(people.Admin)
}
