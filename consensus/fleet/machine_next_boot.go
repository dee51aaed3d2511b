package fleet

import (
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// NextBoot is a request to boot a profile once, at the machine's next netboot.
type NextBoot struct {
	ID      string    `json:"id"`
	Profile string    `json:"profile"`
	Digest  string    `json:"digest"` // of the profile as it was asked for
	Erases  bool      `json:"erases,omitempty"`
	Token   string    `json:"token"` // the secret in the URLs of its answer files and of its report
	By      string    `json:"by"`
	From    string    `json:"from,omitempty"`
	At      time.Time `json:"at"`
	Expires time.Time `json:"expires"`

	// Consent has a plan only if the profile erases. Disk and AlsoDisks are the disks that were asked for.
	Consent
	Disk      string   `json:"disk,omitempty"`
	AlsoDisks []string `json:"also_disks,omitempty"`
	// CheckedAt is when the agent confirmed, after the approval, that the plan still applies. Nothing
	// that erases is served before that.
	CheckedAt time.Time `json:"checked_at,omitzero"`
}

type (
	// AskBoot requests a one-time boot into a profile. If the profile erases, Approve approves the plan.
	// The result is a *Machine.
	AskBoot struct {
		ID        string
		MachineID string
		Profile   string
		Digest    string `json:",omitempty"` // of the profile as it was seen; "" takes any
		Token     string
		Disk      string    `json:",omitempty"` // serial or WWN
		AlsoDisks []string  `json:",omitempty"`
		Approve   *Decision `json:",omitempty"`
		By        string
		Restart   bool        `json:",omitempty"`
		Power     PowerChange `json:",omitempty"` // as it was shown
	}

	// CancelBoot cancels the request, and LapseBoot removes the one with that ID if it has expired, or fails
	// the task whose installer is overdue. The result is a *Machine.
	CancelBoot struct {
		MachineID string
		By        string
	}
	LapseBoot struct {
		MachineID string
		ID        string
	}

	// TakeBoot is the compare-and-set before a profile's script is served, and succeeds once in the
	// cluster. UUIDs are the possible readings of the firmware's UUID, if it sent one. The result is a
	// *Machine.
	TakeBoot struct {
		MAC   string
		ID    string
		UUIDs []string `json:",omitempty"`
	}
)

// Lapsed reports whether the request has expired, or is dated in the future by a wrong clock.
func (n *NextBoot) Lapsed(at time.Time) bool {
	return !at.Before(n.Expires) || at.Before(n.At.Add(-maxClockSkew))
}

// life is how long the machine has to netboot. An approved request lasts as long as its approval.
func (n *NextBoot) life() time.Duration {
	if n.Approval != nil {
		return n.Approval.life()
	}
	return NextBootLife
}

// Ready reports whether the profile may be served: it erases nothing, or the plan was approved and
// recently checked again. With the zero time, a check of any age counts.
func (n *NextBoot) Ready(at time.Time) bool {
	if !n.Erases {
		return true
	}
	if n.Approval == nil || n.CheckedAt.IsZero() {
		return false
	}
	recent := at.Sub(n.CheckedAt) < diskCheckLife && !at.Before(n.CheckedAt.Add(-maxClockSkew))
	return recent || at.IsZero()
}

// WantsBoot reports whether the request has all the approvals that it needs.
func (n *NextBoot) WantsBoot() bool { return !n.Erases || n.Approval != nil }

// Agent reports whether the request is for a new hardware report.
func (n *NextBoot) Agent() bool { return n.Profile == agentProfile }

// Waits says what it waits for, in half a sentence.
func (n *NextBoot) Waits() string {
	switch {
	case n.Erases && n.Approval == nil:
		return "approved by " + plain.Who(n.By) + "; a second approver is required"
	case !n.Ready(time.Time{}):
		return "after its disks are verified"
	}
	return "at its next network boot"
}

// Disks are those that may be erased.
func (n *NextBoot) Disks() []wire.PlanDisk {
	if n.Plan == nil {
		return nil
	}
	return n.Plan.Disks()
}

// waitsForSecond reports whether an approval of the profile would be the second.
func (n *NextBoot) waitsForSecond(profile string) bool { return n.Profile == profile && !n.WantsBoot() }

// LapsedBoots returns a command for each expired request.
func (s *State) LapsedBoots(at time.Time) (out []LapseBoot) {
	for _, m := range s.Machines() {
		if n := m.NextBoot; n != nil && n.Lapsed(at) {
			out = append(out, LapseBoot{MachineID: m.ID, ID: n.ID})
		}
		if t := s.tasks[m.TaskID]; t.installerIsOverdue(at) {
			out = append(out, LapseBoot{MachineID: m.ID, ID: t.runID()})
		}
	}
	return out
}

func (b AskBoot) apply(s *State, c Command) (any, error) {
	b.By = c.by(b.By)
	old := s.machines[b.MachineID]
	if old == nil {
		return nil, refuse(NotFound, "machine %s not found", b.MachineID)
	}
	if s.level >= LevelHosts {
		if err := s.CheckHolderBoot(old, b.Profile, c); err != nil {
			return nil, err
		}
	}
	p, err := s.CheckBoot(old, b.Profile)
	if err != nil {
		return nil, err
	}
	if b.Digest != "" && b.Digest != p.Digest {
		return nil, refuse(Precondition, "profile %s changed since you reviewed it; review it again", p.Name)
	}
	asked := old.NextBoot
	if asked != nil && asked.Lapsed(c.At) {
		asked = nil
	}
	second := asked != nil && asked.waitsForSecond(p.Name) && b.Approve != nil
	switch {
	case asked != nil && !second:
		return nil, refuse(Conflict, "machine %s is already scheduled to boot profile %s; cancel that boot first: lpmos machine boot %s --cancel", old.Name, asked.Profile, old.Name)
	case old.installing(c.At) && !p.Erases && p.Kind != ProfileAgent: // erasing needs a plan, and so a new report
		return nil, old.refuseInstalling()
	case !second && !b.hasNewIDs(s):
		return nil, invalid("id", "a boot request requires a unique ID and token")
	}
	m := *old
	n := &NextBoot{ID: b.ID, Profile: p.Name, Digest: p.Digest, Erases: p.Erases, Token: b.Token, By: b.By, From: c.From,
		At: c.At, Expires: c.At.Add(NextBootLife), Disk: b.Disk}
	if s.level >= LevelConsent {
		n.AlsoDisks = b.AlsoDisks
	}
	if second {
		n = new(*asked)
	}
	if b.Restart && s.level >= LevelRacks {
		n.Restart = true
	}
	m.NextBoot, m.NotBooted = n, nil
	if p.Erases {
		err = s.approveBoot(&m, n, p, b, c)
	} else {
		err = s.CheckValues(p, &m, nil)
		s.allowPower(&n.Consent, b.Power, c.At)
	}
	if err != nil {
		return nil, err
	}
	s.putMachine(&m, EventMachine)
	s.recordBoot(c, &m, n, b.By, n.requested(s.tokenOwner(c)))
	return &m, nil
}

func (b AskBoot) hasNewIDs(s *State) bool {
	return b.ID != "" && b.Token != "" && s.machines[s.byBoot[b.Token]] == nil
}

// requested says what was asked for, and what it may erase.
func (n *NextBoot) requested(tokenOwner string) audit.Fact {
	var disks, approvers []string
	if n.Erases {
		disks = n.Plan.DiskNames()
	}
	if n.Approval != nil {
		approvers = n.Approval.approvers()
	}
	return audit.Fact{Kind: "boot.requested", Args: audit.Args{"profile": n.Profile, "disks": disks, "approvers": approvers, "token_owner": tokenOwner,
		"needs_second": n.Erases && n.Approval == nil, "power": n.Power.allowed(), "over_cap": n.Approval.liftedCap()}}
}

func (s *State) checkFreeToBoot(m *Machine, p *Profile) error {
	if s.level < LevelEvidence {
		return s.checkBootAtLevel11(m, p)
	}
	activities := s.Activities(m, s.now)
	if p.Kind == ProfileAgent { // its report fails the task, which can then be retried
		activities = activities.Without(ActivityInstaller)
	}
	err := activities.Check(ActionBoot)
	switch {
	case err != nil:
		return err
	case len(m.IDs.MACs) == 0:
		return m.errNoMAC()
	case p.Erases:
		return activities.Check(ActionApprove)
	}
	return nil
}

func (m *Machine) errNoMAC() error {
	return refuse(Conflict, "machine %s has no MAC address yet; add a MAC address, or network boot the machine once", m.Name)
}

// CheckBoot says why the machine cannot be asked to boot the profile now.
func (s *State) CheckBoot(m *Machine, profile string) (*Profile, error) {
	p := s.Profile(profile)
	if p == nil {
		var have []string
		for _, p := range s.Profiles() {
			have = append(have, p.Name)
		}
		return nil, refuse(NotFound, "profile %.64s not found; available profiles: %s", profile, strings.Join(have, ", "))
	}
	if err := s.checkFreeToBoot(m, p); err != nil {
		return nil, err
	}
	if p.Kind == ProfileLoader {
		return nil, refuse(Conflict, "%s is a Secure Boot bootloader, not a boot profile", p.Name)
	}
	return p, p.fits(m, s)
}

// notAsked refuses a task for a machine that is about to boot a profile.
func (s *State) notAsked(mac string, at time.Time) error {
	if m := s.MachineByMAC(mac); m != nil && m.NextBoot != nil && !m.NextBoot.Lapsed(at) {
		return refuse(Conflict, "machine %s is scheduled to boot profile %s; cancel that boot first: lpmos machine boot %s --cancel", m.Name, m.NextBoot.Profile, m.Name)
	}
	return nil
}

// approveBoot approves the plan from the agent's last report.
func (s *State) approveBoot(m *Machine, n *NextBoot, p *Profile, b AskBoot, c Command) error {
	plan, err := s.BootPlan(m, p, n)
	if err != nil {
		return err
	}
	if b.Approve == nil {
		return &Error{Code: Precondition, Field: "plan_hash", Message: "profile " + p.Name + " erases a disk, so the plan_hash of the approved plan is required"}
	}
	decision := *b.Approve
	decision.By, decision.CheckSerial, decision.Power = b.By, true, b.Power
	n.Plan, n.PlanHash = &plan, plan.Hash()
	subject := "the boot of machine " + m.Name + " into profile " + p.Name
	a := &candidate{subject: subject, machine: m, consent: &n.Consent, decision: decision}
	if err := s.approveOne(a, s.SecondNeeded(1, c.At), c); err != nil {
		return err
	}
	n.InAdvance = n.Restart && !m.RunsAgent()
	if n.Approval != nil {
		n.Expires = n.Approval.ExpiresAt
	}
	return nil
}

// recordBoot adds a fact about a boot request to the audit.
func (s *State) recordBoot(c Command, m *Machine, n *NextBoot, by string, f audit.Fact) {
	r := audit.Record{By: by, Machine: m.ID, Serial: m.IDs.Serial, Image: n.Digest}
	if n.Plan != nil {
		r.Disks, r.PlanHash = n.Plan.DiskNames(), n.PlanHash
	}
	s.record(c, r, f.With("machine", m.Name))
}

func (b CancelBoot) apply(s *State, c Command) (any, error) {
	b.By = c.by(b.By)
	old := s.machines[b.MachineID]
	if old != nil && s.level >= LevelHosts {
		if err := CheckHolderCancel(old, c); err != nil {
			return nil, err
		}
	}
	switch {
	case old == nil:
		return nil, refuse(NotFound, "machine %s not found", b.MachineID)
	case old.NextBoot == nil && s.tasks[old.TaskID].hasOpenInstaller():
		s.cancel(s.tasks[old.TaskID].clone(), b.By, c)
		return s.machines[old.ID], nil
	case old.NextBoot == nil && old.installing(c.At):
		m := *old
		m.LastBoot = nil // and with it the secret of its answers and of its report
		s.putMachine(&m, EventMachine)
		s.record(c, audit.Record{By: b.By, Machine: m.ID, Serial: m.IDs.Serial, Image: old.LastBoot.Digest},
			audit.Fact{Kind: "boot.abandoned", Args: audit.Args{"machine": m.Name, "profile": old.LastBoot.Profile}})
		return &m, nil
	case old.NextBoot == nil && old.EveryBoot != nil:
		return nil, refuse(Conflict, "machine %s has no one-time boot to cancel; to stop booting profile %s every time, add --every-time", old.Name, old.EveryBoot.Profile)
	case old.NextBoot == nil:
		return nil, refuse(Conflict, "machine %s has no one-time boot to cancel", old.Name)
	}
	return s.dropBoot(old, c, b.By, audit.Fact{Kind: "boot.cancelled", Args: audit.Args{"profile": old.NextBoot.Profile}}), nil
}

func (b LapseBoot) apply(s *State, c Command) (any, error) {
	m := s.machines[b.MachineID]
	if m == nil {
		return nil, refuse(NotFound, "machine %s not found", b.MachineID)
	}
	if n := m.NextBoot; n != nil && n.ID == b.ID && n.Lapsed(c.At) {
		m = s.dropBoot(m, c, "", audit.Fact{Kind: "boot.expired", Args: audit.Args{"life": n.life(), "profile": n.Profile}})
	}
	if t := s.tasks[m.TaskID]; t.installerIsOverdue(c.At) && t.runID() == b.ID {
		s.failInstaller(t, "the installed OS did not report within "+plain.Minutes(answerLife), c)
	}
	return m, nil
}

// dropBoot cancels the machine's boot request.
func (s *State) dropBoot(old *Machine, c Command, by string, why audit.Fact) *Machine {
	s.uncountApproval(old.NextBoot.Approval)
	m := *old
	m.NextBoot, m.NotBooted = nil, &Held{Reason: plain.Cut(s.word(why.With("by", by))), Since: c.At}
	s.putMachine(&m, EventMachine)
	s.recordBoot(c, &m, old.NextBoot, by, why)
	return &m
}

// dropErasing cancels a boot request only if it may erase: it was approved for one machine, whose
// identity is now in doubt.
func (s *State) dropErasing(m *Machine, c Command, why audit.Phrase) *Machine {
	n := m.NextBoot
	if n == nil || !n.Erases {
		return m
	}
	return s.dropBoot(m, c, "", audit.Fact{Kind: "boot.voided_by_doubt", Args: audit.Args{"profile": n.Profile, "reason": why}})
}

// checkNextBoot compares a new report with the approved plan and returns the updated machine.
func (s *State) checkNextBoot(m *Machine, c Command) *Machine {
	n := m.NextBoot
	if n != nil && n.Agent() { // this report fulfils the request
		looked := *m
		looked.NextBoot = nil
		s.putMachine(&looked, EventMachine)
		s.recordBoot(c, &looked, n, "", audit.Fact{Kind: "boot.rescanned", Args: audit.Args{"requester": n.By}})
		return &looked
	}
	if n == nil || !n.Erases || n.Approval == nil {
		return m
	}
	p := s.Profile(n.Profile)
	var plan wire.Plan
	err := error(refuse(NotFound, "there is no profile %s any more", n.Profile))
	if p != nil && p.Digest == n.Digest {
		plan, err = s.BootPlan(m, p, n)
	}
	checked := *n
	if err == nil && n.InAdvance {
		changes := s.confirmAdvance(&checked.Consent, n.Plan, &plan, m)
		if len(changes) == 0 {
			s.recordBoot(c, m, &checked, "", audit.Fact{Kind: "boot.approval_confirmed", Args: audit.Args{"disks": plan.DiskNames(), "shown": checked.Approval.Shown}})
		}
	}
	if err == nil && plan.Hash() == checked.PlanHash {
		changed := *m
		checked.CheckedAt, checked.InAdvance = c.At, false
		changed.NextBoot = &checked
		s.putMachine(&changed, EventMachine)
		return &changed
	}
	var changes []audit.Phrase
	if err != nil {
		changes = []audit.Phrase{noPlan(m, err.Error())}
	} else {
		changes = planChanges(n.Plan, &plan)
	}
	return s.dropBoot(m, c, "", audit.Fact{Kind: "boot.voided_by_change", Args: audit.Args{"profile": n.Profile, "changes": changes}})
}
