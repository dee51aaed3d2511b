package fleet

import (
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
)

// Consent is what people were shown for one machine, and have agreed to. A task and a one-time boot
// each hold one, and a batch is approved through those of its tasks. It is given in consent_approve.go,
// past the guards of consent_guards.go.
type Consent struct {
	// Plan has the disks to erase and the settings. An approval is bound to its hash.
	Plan     *wire.Plan `json:"plan,omitempty"`
	PlanHash string     `json:"plan_hash,omitempty"`
	// InAdvance is set while the plan rests on an outdated report. Nothing is erased until the agent has
	// reported again.
	InAdvance bool `json:"in_advance,omitempty"`
	// ApprovedImage is the plan's image, if another build took its name while the machine was restarting.
	ApprovedImage *Image `json:"approved_image,omitempty"`

	// FirstApproval waits for a second person's, which then becomes the Approval.
	FirstApproval *Approval `json:"first_word,omitempty"`
	Approval      *Approval `json:"approval,omitempty"`
	// ExpiredAt is set from when a task's approval expires unused until it gets another. It is zero below LevelVerified.
	ExpiredAt time.Time `json:"expired_at,omitzero"`

	// Restart records that a user has requested a reboot, so that reviews offer one.
	Restart bool `json:"restart,omitempty"`
	// NextBootLife is set if a user has asked to wait for the machine's next network boot instead. It is how long that
	// approval lasts. It is zero below LevelHistory.
	NextBootLife time.Duration `json:"next_boot_life,omitempty"`
	// Power is what LPMOS may do to get the machine to netboot. Without it, nothing is switched.
	Power *PowerConsent `json:"power,omitempty"`
}

// PowerChange is what happens to the power of a machine, as a review shows it.
type PowerChange string

// The changes. Each allows what the one before it does.
const (
	ChangeNone    PowerChange = "none"
	ChangePowerOn PowerChange = "power_on" // if it is off
	ChangeRestart PowerChange = "restart"  // a running system is shut down
)

// PowerConsent lets LPMOS start a machine once.
type PowerConsent struct {
	Change PowerChange `json:"change"`
	At     time.Time   `json:"at,omitzero"`
	// Retries is how often the machine may still be rebooted because its bootloader has failed.
	Retries int `json:"retries,omitempty"`
}

// allowed is the change that the audit names, or "" if there is none. p may be nil.
func (p *PowerConsent) allowed() PowerChange {
	if p == nil || p.Change == ChangeNone {
		return ""
	}
	return p.Change
}

// Approval is a user's decision to approve or reject one plan.
type Approval struct {
	Approved bool      `json:"approved"`
	By       string    `json:"by"`
	Notes    string    `json:"notes,omitempty"`
	PlanHash string    `json:"plan_hash,omitempty"`
	At       time.Time `json:"at"`
	From     string    `json:"from,omitempty"`  // the address it came from, or "socket"
	ByID     string    `json:"by_id,omitempty"` // the approver's Origin.ActorID
	// TiedTo is the provider's user that the approver's local account was tied to.
	TiedTo string `json:"tied_to,omitempty"`
	// ExpiresAt is when an unused approval expires.
	ExpiresAt time.Time `json:"expires_at,omitzero"`
	// OverCap says that an admin lifted the policy's cap for it, outside a batch.
	OverCap bool `json:"over_cap,omitempty"`
	// Pool names the pool whose approval this one rests on, so that it does not count toward the cap.
	Pool string `json:"pool,omitempty"`
	// First is who approved the same plan before, where it takes two people.
	First string `json:"first,omitempty"`
	// Shown is the hash of the plan that was approved in advance, once PlanHash is that of the new report.
	Shown string `json:"shown_plan_hash,omitempty"`
	// AnyContents is set if disks were approved by identity. It is nil below LevelObserved.
	AnyContents *ApprovedDisks `json:"any_contents,omitempty" doc:"Disks that were approved by identity, whatever they hold when the agent boots"`
}

// Lapsed reports whether the approval has expired. One dated in the future by a wrong clock counts
// as expired, or it would last too long.
func (a *Approval) Lapsed(at time.Time) bool {
	return !at.Before(a.ExpiresAt) || at.Before(a.At.Add(-maxClockSkew))
}

// life is how long the approval was given for.
func (a *Approval) life() time.Duration { return a.ExpiresAt.Sub(a.At) }

// People is who has approved.
func (a *Approval) People() string {
	if a.First == "" {
		return a.By
	}
	return plain.Who(a.First) + " and " + plain.Who(a.By)
}

// approvers lists who has approved, in order.
func (a *Approval) approvers() []string {
	if a.First == "" {
		return []string{a.By}
	}
	return []string{a.First, plain.Who(a.By)}
}

// ValidFirstApproval returns the approval that a second person's would complete now, or nil.
func (c *Consent) ValidFirstApproval(at time.Time) *Approval {
	first := c.FirstApproval
	if first == nil || first.PlanHash != c.PlanHash || first.Lapsed(at) {
		return nil
	}
	return first
}

// approvedPlan returns the plan if at least one person has approved it, or nil.
func (c *Consent) approvedPlan() *wire.Plan {
	if c.Approval == nil && c.FirstApproval == nil {
		return nil
	}
	return c.Plan
}

// coversPlan reports whether there is an approval, and it is of the current plan.
func (c *Consent) coversPlan() bool { return c.Approval != nil && c.Approval.PlanHash == c.PlanHash }

// allowPower records the power change that the approver was shown. A reboot must also have been requested.
func (s *State) allowPower(c *Consent, shown PowerChange, at time.Time) {
	if s.level < LevelConsent {
		return
	}
	change := ChangeNone
	switch shown {
	case ChangePowerOn:
		change = ChangePowerOn
	case ChangeRestart, "": // a node that has yet to learn of this level names none
		change = c.askedChange()
	}
	c.Power = &PowerConsent{Change: change, At: at}
}

// askedChange is the most that the request allows, whatever was shown.
func (c *Consent) askedChange() PowerChange {
	if c.Restart {
		return ChangeRestart
	}
	return ChangePowerOn
}

// withdraw ends the approvals, and with them all that they allowed.
func (s *State) withdraw(c *Consent) {
	c.Approval, c.FirstApproval = nil, nil
	c.ApprovedImage, c.NextBootLife = nil, 0
	if s.level >= LevelConsent {
		c.Restart, c.Power = false, nil
	}
}

// ApprovedErase returns the Consent that allows the machine's disks to be erased at its next network boot, or nil. t is
// the machine's latest task.
func (m *Machine) ApprovedErase(t *Task, at time.Time) *Consent {
	var c *Consent
	switch {
	case t != nil && t.Status == wire.StatusApproved && !t.WaitsForTurn:
		c = &t.Consent
	case t.IsErasing() && m.IsOff():
		return &t.Consent // its approval does not expire
	case m.NextBoot != nil:
		c = &m.NextBoot.Consent
	}
	if c == nil || c.Approval == nil || c.Approval.Lapsed(at) {
		return nil
	}
	return c
}

// disksText names the disks that a plan erases: "disk A", or "disks A and B".
func disksText(p *wire.Plan) string { return plain.Disks(p.DiskNames()) }

// SamePerson reports whether the actor gave this approval, through whichever account. A tie counts if it
// held at the approval or holds now.
func (s *State) SamePerson(a *Approval, actorID string) bool {
	approver := []string{a.ByID, a.TiedTo, s.TiedTo(a.ByID)}
	tie := s.TiedTo(actorID)
	return slices.Contains(approver, actorID) || tie != "" && slices.Contains(approver, tie)
}
