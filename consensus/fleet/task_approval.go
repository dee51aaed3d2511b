package fleet

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

type (
	// ProtectMachine sets or clears the protection of a machine: while it is
	// protected nothing is approved for it. The result is a *Machine.
	ProtectMachine struct {
		MachineID string
		Protected bool
		By        string
	}

	// LapseApproval returns a task to pending if its approval has expired, and otherwise does nothing.
	// The result is a *Task.
	LapseApproval struct{ TaskID string }
)

// approve approves one task's current plan.
func (s *State) approve(t *Task, d Decision, c Command) error {
	whySecond := s.SecondNeeded(s.PlansAtStake(t), c.At)
	if err := s.approveOne(s.candidateOf(t, d), whySecond, c); err != nil {
		return err
	}
	t.followApproval(whySecond, c.At)
	return nil
}

func (s *State) candidateOf(t *Task, d Decision) *candidate {
	return &candidate{subject: "task " + t.ID, machine: s.machines[t.MachineID], consent: &t.Consent, decision: d,
		network: t.Spec.Network, profile: t.Spec.Profile,
		problem: t.Problem, formerPlan: t.FormerPlan}
}

// followApproval brings the task in line with the approval that its consent has just got.
func (t *Task) followApproval(whySecond string, at time.Time) {
	if t.Approval == nil {
		t.log(at, plain.Cut("approved by "+plain.Who(t.FirstApproval.By)+"; a second approver is required: "+whySecond))
		return
	}
	t.Status, t.Review = wire.StatusApproved, ""
	t.CheckedAt = time.Time{}
	t.limitToNextBoot(at)
	var written []string
	for _, d := range t.Plan.Disks() {
		if !d.Emptied {
			written = append(written, fmt.Sprintf("%s (%s)", d, plain.Bytes(d.SizeBytes)))
		}
	}
	what := fmt.Sprintf("erase %s and write %s", strings.Join(written, ", "), t.Plan.Image.Name)
	if t.Spec.Profile != "" {
		what = fmt.Sprintf("let %s erase %s", t.Plan.Image.Name, strings.Join(written, ", "))
	} else if !t.Plan.Installs() {
		what = fmt.Sprintf("erase %s (%s) with method %s", plain.Count(len(t.Plan.Disks()), "disk"), plain.Bytes(erasedBytes(t.Plan)), methodOf(t.Plan))
	} else if t.Plan.Erasure != nil {
		what += fmt.Sprintf(", and erase %s with method %s", plain.Count(len(t.Plan.Disks())-len(written), "other disk"), methodOf(t.Plan))
	}
	if t.AwaitsNextBoot() {
		what += ", at the next network boot"
	}
	t.log(at, "approved by "+t.Approval.People()+": "+what)
}

// recordApproval adds an approval to the audit.
func (s *State) recordApproval(c Command, t *Task, by string) {
	approved := t.Status == wire.StatusApproved
	approvers, power := []string{c.by(by)}, PowerChange("")
	if approved {
		approvers, power = t.Approval.approvers(), t.Power.allowed()
	}
	disks := t.Plan.DiskNames()
	s.recordTask(c, t, by, audit.Fact{Kind: "task.approved", Args: audit.Args{"approvers": approvers, "disks": disks, "several": len(disks) > 1, "size": erasedBytes(t.Plan),
		"image": t.Plan.Image.Name, "method": methodOf(t.Plan), "in_advance": t.InAdvance, "needs_second": !approved, "power": power,
		"over_cap": t.Approval.liftedCap(), "pool": t.Approval.pool(), "token_owner": s.tokenOwner(c),
		"any_contents": cmp.Or(t.Approval, t.FirstApproval).AnyContents.names()}})
}

// Lapsed reports whether the task's approval has expired.
func (t *Task) Lapsed(at time.Time) bool {
	return t.Status == wire.StatusApproved && t.Approval != nil && t.Approval.Lapsed(at)
}

// LapsedTasks returns the ids of the tasks that have an expired approval.
func (s *State) LapsedTasks(at time.Time) (ids []string) {
	for _, t := range s.tasks {
		if s.lapsedApproval(t, at) != nil {
			ids = append(ids, t.ID)
		}
	}
	slices.Sort(ids)
	return ids
}

// lapsedApproval returns the task's approval or first approval if it has expired, or nil.
func (s *State) lapsedApproval(t *Task, at time.Time) *Approval {
	if t.Lapsed(at) {
		return t.Approval
	}
	if s.level >= LevelConsent && t.FirstApproval != nil && t.FirstApproval.Lapsed(at) {
		return t.FirstApproval
	}
	return nil
}

// lapse returns a task whose approval has expired to pending.
func (s *State) lapse(t *Task, c Command) {
	said := s.lapsedApproval(t, c.At)
	nextBootLife := t.NextBootLife
	s.reopen(t)
	t.NextBootLife = nextBootLife // or approving it again would power the machine on, and ignore --within
	// A pool approves its erase again when the agent reports, so that machine must keep booting the agent.
	if m := s.machines[t.MachineID]; s.level >= LevelVerified && m != nil && !m.isReturnErase(t) {
		t.ExpiredAt = c.At
	}
	t.log(c.At, "the approval by "+said.People()+" expired "+plain.Minutes(said.life())+" after it was given; approve it again")
	s.putTask(t, EventStatus)
	s.recordTask(c, t, "", audit.Fact{Kind: "task.approval_expired", Args: audit.Args{"approvers": said.approvers()}})
}

// reopen withdraws a task's approvals, so that it waits for a new one.
func (s *State) reopen(t *Task) {
	s.withdraw(&t.Consent)
	if t.Status == wire.StatusApproved {
		t.Status = wire.StatusPendingApproval
	}
}

func (b LapseApproval) apply(s *State, c Command) (any, error) {
	t, err := s.task(b.TaskID)
	if err != nil {
		return nil, err
	}
	if s.lapsedApproval(t, c.At) != nil {
		s.lapse(t, c)
	}
	return t, nil
}

// review requires a new approval before anything is written. A running install continues: the disk
// is already erased, and a person can cancel it.
func (s *State) review(old *Task, why audit.Phrase, c Command) {
	t := old.clone()
	if t.Status == wire.StatusInstalling {
		t.log(c.At, plain.Cut(s.wordPhrase(why)))
	} else {
		s.sendBack(t, why, c.At)
	}
	s.putTask(t, EventStatus)
	s.recordTask(c, t, "", audit.Fact{Kind: "task.needs_review", Args: audit.Args{"reason": why}})
}

// sendBack withdraws a task's approvals, for a reason that the next approver has to read.
func (s *State) sendBack(t *Task, why audit.Phrase, at time.Time) {
	s.withdraw(&t.Consent)
	t.Status, t.Review = wire.StatusNeedsReview, plain.Cut(s.wordPhrase(why))
	t.log(at, t.Review)
}

// putAside ends what was allowed for the task of a machine that is now protected or out of service. t may
// be nil.
func (s *State) putAside(t *Task, why audit.Phrase, c Command) {
	if s.postponeReturn(t, c) {
		return
	}
	switch {
	case t == nil || !t.Open():
		return
	case t.Status == wire.StatusApproved:
		s.review(t, why, c)
	case s.level >= LevelConsent && t.Status != wire.StatusInstalling && t.allowsAnything():
		t = t.clone()
		s.withdraw(&t.Consent)
		t.log(c.At, plain.Cut(s.wordPhrase(why)))
		s.putTask(t, EventStatus)
	}
}

func (c *Consent) allowsAnything() bool { return c.FirstApproval != nil || c.Restart || c.Power != nil }

func (b ProtectMachine) apply(s *State, c Command) (any, error) {
	b.By = c.by(b.By)
	old := s.machines[b.MachineID]
	if old == nil {
		return nil, refuse(NotFound, "machine %s not found", b.MachineID)
	}
	if old.Protected == b.Protected {
		return old, nil
	}
	m := *old
	m.Protected = b.Protected
	if b.Protected && s.level >= LevelPlans {
		m.Power.barCut()
		m.forgetWarning()
	}
	if b.Protected && s.level >= LevelVerified {
		m.endBootRestart()
	}
	s.putMachine(&m, EventMachine)
	did := audit.Fact{Kind: "protection.removed"}
	if b.Protected {
		did = audit.Fact{Kind: "protection.set"}
	}
	s.record(c, audit.Record{By: b.By, Machine: m.ID}, did.With("machine", m.Name))
	if b.Protected && m.NextBoot != nil && m.NextBoot.Erases {
		s.dropBoot(&m, c, b.By, audit.Fact{Kind: "boot.voided_by_protection", Args: audit.Args{"profile": m.NextBoot.Profile}})
	}
	if b.Protected {
		s.putAside(s.tasks[m.TaskID], audit.Phrase{Kind: "protected", Args: audit.Args{"by": b.By}}, c)
	}
	return s.machines[m.ID], nil
}

// finished reports whether the machine's disk holds the completed install of this run of the task.
// That happens if the completion went to a node that is gone, or the state comes from an older
// backup. Either way the disk must not be erased again.
func (t *Task) finished(m *Machine) bool {
	if t.Plan == nil || m.Inventory == nil {
		return false
	}
	if mirror := planning.PlannedMirror(t.Plan); mirror != nil && !mirror.BySystem {
		isDone := func(d wire.Disk) bool {
			return d.ID() == mirror.Second && t.wrote(d.Contents.Marker, m) && !d.Contents.NoHead
		}
		if planning.HasDisk(m.Inventory.Disks, mirror.Second) && !slices.ContainsFunc(m.Inventory.Disks, isDone) {
			return false // the power failed between the last writes to the two
		}
	}
	for _, d := range m.Inventory.Disks {
		if d.ID() == t.Plan.Erase.DiskID && t.wrote(d.Contents.Marker, m) {
			return true
		}
	}
	return false
}

// wrote reports whether a marker, which may be nil, is from this run of the task or a later one.
func (t *Task) wrote(marker *wire.Marker, m *Machine) bool {
	if marker == nil {
		return false
	}
	return marker.TaskID == t.ID && marker.Generation >= t.Generation && marker.MachineID == m.ID
}

// erasedBytes is the size of all disks that a plan erases.
func erasedBytes(p *wire.Plan) (total uint64) {
	for _, d := range p.Disks() {
		total += d.SizeBytes
	}
	return total
}
