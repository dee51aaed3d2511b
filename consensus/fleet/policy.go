package fleet

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

// When a second person has to approve a plan.
const (
	SecondOverCap = "cap"    // once recent approvals have reached the cap
	SecondAlways  = "always" // every plan
	SecondNever   = "never"
)

// Policy says how much one person may approve, and for how long.
type Policy struct {
	// ApprovalCap is how many plans may be approved within ApprovalWindow before each further one needs
	// a second person. It limits the damage from a stolen password or a faulty script.
	ApprovalCap    int           `json:"approval_cap"`
	ApprovalWindow time.Duration `json:"approval_window"`
	SecondApprover string        `json:"second_approver"`
	// ApprovalLife is how long an unused approval stays valid, so that a machine powered on a week
	// later is not erased. It is stored as 0 until someone sets it.
	ApprovalLife time.Duration `json:"approval_life,omitempty"`
	// Power is nil until someone changes it; see State.PowerPolicy.
	Power *PowerPolicy `json:"power,omitempty"`
	// ConfirmShutdowns makes programs, too, give the number of running machines that a request shuts down.
	// The API enforces it; each command then carries what was counted for its machine.
	ConfirmShutdowns bool `json:"confirm_shutdowns,omitempty"`
	// RefuseConcerns refuses an install that is known to be likely to go wrong, such as one on a bad machine, where
	// there would only be a warning. The API enforces it.
	RefuseConcerns bool `json:"refuse_concerns,omitempty"`
	// KeepTasks is how many past tasks each machine keeps, or 0 for all; see task_retention.go.
	KeepTasks int `json:"keep_tasks,omitempty"`

	By        string    `json:"by,omitempty"` // who changed it last
	ChangedAt time.Time `json:"changed_at,omitzero"`
}

// PowerPolicy says how machines are switched.
type PowerPolicy struct {
	Gap     time.Duration `json:"gap"`      // between two machines being powered on
	SoftOff time.Duration `json:"soft_off"` // for a system to shut down before its power is cut
}

// PowerPolicy returns the current values, or the defaults.
func (s *State) PowerPolicy() PowerPolicy {
	return *cmp.Or(s.Policy().Power, &PowerPolicy{Gap: defaultPowerGap, SoftOff: defaultSoftOff})
}

// PutPolicy changes the policy. The result is a *Policy.
type PutPolicy struct {
	ApprovalCap      int
	ApprovalWindow   time.Duration
	SecondApprover   string
	ApprovalLife     time.Duration `json:",omitempty"` // 0 keeps the current value; see CheckApprovalLife
	Power            *PowerPolicy  `json:",omitempty"` // nil keeps the current values
	ConfirmShutdowns *bool         `json:",omitempty"` // nil keeps the current value
	RefuseConcerns   *bool         `json:",omitempty"` // nil keeps the current value
	KeepTasks        *int          `json:",omitempty"` // nil keeps the current value
	By               string
	// IfChangedAt, if set, is the ChangedAt of the policy that the change was made from.
	IfChangedAt *time.Time `json:",omitempty"`
}

// Policy returns the current policy, with defaults filled in.
func (s *State) Policy() Policy {
	p := *cmp.Or(s.policy, &defaultPolicy)
	p.ApprovalLife = cmp.Or(p.ApprovalLife, defaultApprovalLife)
	return p
}

// CheckApprovalLife reports why the policy cannot be given this approval life.
func (s *State) CheckApprovalLife(life time.Duration) error {
	switch {
	case life == 0 || life == s.Policy().ApprovalLife:
		return nil
	case life < minApprovalLife || life > maxApprovalLife:
		return invalid("approval_life", "the approval lifetime must be between 5 minutes and 24 hours")
	}
	return nil
}

// CheckPolicyUnchanged refuses a change that would undo another, which its author has not seen.
func (s *State) CheckPolicyUnchanged(seen *time.Time) error {
	if p := s.Policy(); seen != nil && !seen.Equal(p.ChangedAt) {
		return refuse(Precondition, "nothing was saved because the policy changed since you loaded it; reload it and try again")
	}
	return nil
}

func (b PutPolicy) apply(s *State, c Command) (any, error) {
	if err := s.CheckPolicyUnchanged(b.IfChangedAt); err != nil && s.level >= LevelConsent {
		return nil, err
	}
	b.By = c.by(b.By)
	if s.level < LevelRacks {
		b.Power = nil // older nodes do not see it
	}
	confirmShutdowns := s.Policy().ConfirmShutdowns
	if b.ConfirmShutdowns != nil && s.level >= LevelConsent {
		confirmShutdowns = *b.ConfirmShutdowns
	}
	refuseConcerns := s.Policy().RefuseConcerns
	if b.RefuseConcerns != nil && s.level >= LevelPlans {
		refuseConcerns = *b.RefuseConcerns
	}
	switch power := cmp.Or(b.Power, &PowerPolicy{}); {
	case power.Gap < 0 || power.Gap > maxPowerGap:
		return nil, invalid("power_gap_seconds", "the delay between power-ons must be between 0 and 60 seconds")
	case power.SoftOff < 0 || power.SoftOff > maxSoftOff:
		return nil, invalid("soft_off_seconds", "the shutdown timeout must be between 0 and 1800 seconds")
	case b.ApprovalCap < 1 || b.ApprovalCap > maxCap:
		return nil, invalid("approval_cap", "the approval cap must be between 1 and %d", maxCap)
	case b.ApprovalWindow < time.Minute || b.ApprovalWindow > maxWindow:
		return nil, invalid("approval_window", "the approval window must be between 1 minute and 24 hours")
	case !slices.Contains([]string{SecondOverCap, SecondAlways, SecondNever}, b.SecondApprover):
		return nil, invalid("second_approver", "the second approver setting must be cap, always or never, not %q", b.SecondApprover)
	}
	life := cmp.Or(s.policy, &defaultPolicy).ApprovalLife
	if s.level >= LevelRacks && b.ApprovalLife != 0 {
		if err := s.CheckApprovalLife(b.ApprovalLife); err != nil {
			return nil, err
		}
		life = b.ApprovalLife
	}
	keepTasks, err := s.keepTasksAfter(b)
	if err != nil {
		return nil, err
	}
	if keepTasks != s.Policy().KeepTasks {
		s.recordRetention(c, b.By, keepTasks)
	}
	s.policy = &Policy{ApprovalCap: b.ApprovalCap, ApprovalWindow: b.ApprovalWindow, SecondApprover: b.SecondApprover, KeepTasks: keepTasks,
		ApprovalLife: life, Power: cmp.Or(b.Power, s.Policy().Power), ConfirmShutdowns: confirmShutdowns, RefuseConcerns: refuseConcerns, By: b.By, ChangedAt: c.At}
	p := s.Policy()
	s.events = append(s.events, Event{Type: EventPolicy, Policy: &p})
	var gap, softOff any // named only if they were set
	if b.Power != nil {
		gap, softOff = b.Power.Gap, b.Power.SoftOff
	}
	s.record(c, audit.Record{By: b.By}, audit.Fact{Kind: "policy.changed", Args: audit.Args{"cap": p.ApprovalCap, "window": p.ApprovalWindow, "second_approver": p.SecondApprover,
		"approval_life": p.ApprovalLife, "power_gap": gap, "soft_off": softOff, "confirm_shutdowns": confirmShutdowns, "refuse_concerns": refuseConcerns}})
	return &p, nil
}

// Allowance returns how many plans one person may approve now, -1 for any number, and how many
// approvals count toward the cap.
func (s *State) Allowance(at time.Time) (left, recent int) {
	p := s.Policy()
	since := at.Add(-p.ApprovalWindow)
	for _, approved := range s.approvals {
		if approved.After(since) {
			recent++
		}
	}
	switch p.SecondApprover {
	case SecondAlways:
		return 0, recent
	case SecondNever:
		return -1, recent
	}
	return max(0, p.ApprovalCap-recent), recent
}

// SecondNeeded names the policy by which approving n plans takes two people, and the command that
// changes it. It is "" if one person is enough.
func (s *State) SecondNeeded(n int, at time.Time) string {
	reason, flags := s.WhySecond(n, at)
	if reason == "" {
		return ""
	}
	return reason + "; an admin can change it: lpmos policy set " + flags
}

// WhySecond returns the parts of SecondNeeded: the policy, and the flags that change it.
func (s *State) WhySecond(n int, at time.Time) (reason, flags string) {
	left, recent := s.Allowance(at)
	if left < 0 || n <= left {
		return "", ""
	}
	p := s.Policy()
	if p.SecondApprover == SecondAlways {
		return "the policy requires two approvers for every plan", "--second-approver cap"
	}
	reason = fmt.Sprintf("%d approvals exceed the policy's cap of %d in %s", recent+n, p.ApprovalCap, plain.Minutes(p.ApprovalWindow))
	if recent+n > maxCap {
		return reason, "--second-approver never"
	}
	return reason, fmt.Sprintf("--cap %d", recent+n)
}

// countApprovals remembers n approvals, for as long as a window can be.
func (s *State) countApprovals(n int, at time.Time) {
	kept := make([]time.Time, 0, len(s.approvals)+n)
	for _, approved := range s.approvals {
		if approved.After(at.Add(-maxWindow)) {
			kept = append(kept, approved)
		}
	}
	kept = append(kept, slices.Repeat([]time.Time{at}, n)...)
	s.approvals = kept[max(0, len(kept)-maxCap):]
}

// policyRecord holds the policy, recent approvals, the level and the identity provider in a snapshot. It
// is left out while all are unset.
type policyRecord struct {
	Policy    *Policy     `json:"policy,omitempty"`
	Approvals []time.Time `json:"words,omitempty"` // the oldest first
	Level     int         `json:"level,omitempty"` // of the cluster
	SSO       *people.SSO `json:"sso,omitempty"`
}

func (s *State) policyRecords() []*policyRecord {
	if s.policy == nil && len(s.approvals) == 0 && s.level == LevelFirst {
		return nil
	}
	return []*policyRecord{{Policy: s.policy, Approvals: slices.Clone(s.approvals), Level: s.level, SSO: people.KeptSSO(&s.Directory)}}
}

func (s *State) restorePolicy(r *policyRecord) error {
	if s.policy != nil || len(s.approvals) > 0 || s.level > LevelFirst || len(r.Approvals) > maxCap {
		return fmt.Errorf("the policy appears twice, or has more than %d approvals", maxCap)
	}
	if r.Level > Level {
		return fmt.Errorf("%w (level %d)", ErrNewerSnapshot, r.Level)
	}
	s.policy, s.approvals, s.level = r.Policy, r.Approvals, r.Level
	people.RestoreSSO(&s.Directory, r.SSO)
	return nil
}
