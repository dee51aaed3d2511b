package fleet

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

// The safeguards between a click and an erased disk: an approval is bound to one plan and expires
// (Policy.ApprovalLife), protected machines cannot be approved, approvals beyond a cap need two
// people, and any change sends the task back for review.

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

// checkApproval refuses an approval that is not for the task's current plan.
func checkApproval(what string, t *Task, d Decision) error {
	if t.Plan == nil {
		return refuse(Conflict, "%s has no plan to approve: %s", what, t.Problem)
	}
	if d.PlanHash == "" {
		return &Error{Code: Precondition, Field: "plan_hash", Message: "say which plan is approved: plan_hash is the task's plan_hash as you saw it"}
	}
	if d.PlanHash != t.PlanHash {
		changed := []string{"the plan is now " + short(t.PlanHash) + ", you approved " + short(d.PlanHash)}
		if t.FormerPlan != nil && t.FormerPlan.Hash() == d.PlanHash {
			changed = PlanChanges(t.FormerPlan, t.Plan)
		}
		return &Error{Code: Precondition, Field: "plan_hash", Changed: changed,
			Message: fmt.Sprintf("the plan of %s has changed since you saw it; review it again", what)}
	}
	return nil
}

// approve binds an approval to the task's current plan. If two people are needed, the first approval
// is kept until the second arrives.
func (s *State) approve(t *Task, d Decision, c Command) error {
	return s.approveAs("task "+t.ID, t, d, c)
}

// approveAs is approve with a given name for the subject in messages.
func (s *State) approveAs(what string, t *Task, d Decision, c Command) error {
	d.By = c.by(d.By)
	if err := checkApproval(what, t, d); err != nil {
		return err
	}
	if d.CheckSerial { // checked here, because the proposing node may have seen an older plan
		if err := CheckConfirm(t.Plan, d.ConfirmSerial); err != nil {
			return err
		}
	}
	if err := erasable(s.machines[t.MachineID], "approved for"); err != nil {
		return err
	}
	if t.InAdvance {
		if err := s.machines[t.MachineID].CheckIdentity(); err != nil {
			return err
		}
	}
	if err := s.sign(what, t, d, s.SecondNeeded([]*Task{t}, c.At), c); err != nil {
		return err
	}
	if t.Status == wire.StatusApproved {
		s.countApprovals(1, c.At)
	}
	return nil
}

// SecondNeeded says why approving these tasks of one batch, or of none, takes two people; "" if it
// does not. All that wait for a second person in the batch count too, so that the first cannot let
// them through a few at a time.
func (s *State) SecondNeeded(tasks []*Task, at time.Time) string {
	n := len(tasks)
	if n > 0 && s.batches[tasks[0].BatchID] != nil {
		b := s.batches[tasks[0].BatchID]
		n += b.Count(StepSecond)
		for _, t := range tasks {
			if b.Step(t.BatchPlace) == StepSecond {
				n--
			}
		}
	}
	if !s.needsSecond(n, at) {
		return ""
	}
	return s.WhySecond(n, at)
}

// ValidFirstApproval returns the approval that a second person's would complete now, or nil.
func (t *Task) ValidFirstApproval(at time.Time) *Approval {
	if first := t.FirstApproval; first != nil && first.PlanHash == t.PlanHash && !first.Lapsed(at) {
		return first
	}
	return nil
}

// sign adds a person's approval of the current plan to t, and changes nothing else. whySecond is
// empty if one person is enough.
func (s *State) sign(what string, t *Task, d Decision, whySecond string, c Command) error {
	approval := Approval{Approved: true, By: d.By, Notes: d.Notes, PlanHash: d.PlanHash, At: c.At, From: c.From, ByID: c.ActorID}
	approval.ExpiresAt = c.At.Add(s.Policy().ApprovalLife)
	if whySecond != "" {
		first := t.ValidFirstApproval(c.At)
		if first == nil {
			t.FirstApproval = &approval
			t.log(c.At, cut("approved by "+who(d.By)+"; a second person has to approve it too: "+whySecond))
			return nil
		}
		c.Actor = d.By
		if refusal := s.NotSecond(what, first, c); refusal != "" {
			return refuse(Conflict, "%s: %s", refusal, whySecond)
		}
		approval.First = first.By
	}
	t.FirstApproval, t.Review = nil, ""
	t.Approval = &approval
	t.Status = wire.StatusApproved
	t.log(c.At, fmt.Sprintf("approved by %s: erase %s (%s) and write %s", approval.people(), t.Plan.Erase, Bytes(t.Plan.Erase.SizeBytes), t.Plan.Image.Name))
	return nil
}

// NotSecond says why the actor of c cannot give the second approval, or "". That takes a different
// person who is an admin. It compares ids, because a token has its own name but belongs to its owner.
func (s *State) NotSecond(what string, first *Approval, c Command) string {
	one := first.By == c.Actor
	if first.ByID != "" && c.ActorID != "" {
		one = first.ByID == c.ActorID
	}
	admin := c.ActorRole.AtLeast(Admin)
	if c.ActorRole == "" { // a command without an origin has only the name
		u := s.UserByName(c.Actor)
		admin = u == nil || u.Role.AtLeast(Admin)
	}
	switch {
	case one:
		return fmt.Sprintf("%s has already approved %s; a second person has to approve it too", who(first.By), what)
	case c.ByToken:
		return fmt.Sprintf("a person has to approve %s too, and %s is a program", what, c.Actor)
	case !admin:
		return fmt.Sprintf("an admin has to approve %s too, and %s is not one", what, c.Actor)
	}
	return ""
}

func minutes(d time.Duration) string {
	if d == time.Minute {
		return "1 minute"
	}
	return fmt.Sprintf("%d minutes", int(d.Minutes()))
}

// people is who has approved.
func (a *Approval) people() string {
	if a.First == "" {
		return a.By
	}
	return who(a.First) + " and " + who(a.By)
}

// noteApproval adds an approval to the audit.
func (s *State) noteApproval(c Command, t *Task, by string) {
	by = c.by(by)
	what := s.erasing(t)
	if t.InAdvance {
		what += " in advance, with a restart"
	}
	if t.Status == wire.StatusApproved {
		s.noteTask(c, t, by, s.say("%s approved %s", who(t.Approval.people()), what))
		return
	}
	s.noteTask(c, t, by, s.say("%s approved %s", who(by), what)+s.say("; a second person has to approve it too"))
}

// erasable refuses a machine that people have put aside. It gets no task either, since it would
// netboot and wait for an approval that nobody can give. No machine is out of service below LevelRacks.
func erasable(m *Machine, done string) error {
	switch {
	case m == nil:
	case m.Protected:
		return refuse(Conflict, "machine %s is protected, so nothing can be %s it; an admin can unprotect it: lpmos machine unprotect %s", m.Name, done, m.Name)
	case m.OutOfService != "":
		return refuse(Conflict, "machine %s is out of service (%s), so nothing can be %s it; put it back in service first", m.Name, m.OutOfService, done)
	}
	return nil
}

// Lapsed reports whether the approval has expired. One dated in the future by a wrong clock counts
// as expired, or it would last too long.
func (a *Approval) Lapsed(at time.Time) bool {
	return !at.Before(a.ExpiresAt) || at.Before(a.At.Add(-maxClockSkew))
}

// life is how long the approval was given for.
func (a *Approval) life() time.Duration { return a.ExpiresAt.Sub(a.At) }

// Lapsed reports whether the task's approval has expired.
func (t *Task) Lapsed(at time.Time) bool {
	return t.Status == wire.StatusApproved && t.Approval != nil && t.Approval.Lapsed(at)
}

// LapsedTasks returns the ids of the tasks whose approval has expired.
func (s *State) LapsedTasks(at time.Time) (ids []string) {
	for _, t := range s.tasks {
		if t.Lapsed(at) {
			ids = append(ids, t.ID)
		}
	}
	slices.Sort(ids)
	return ids
}

// lapse returns a task whose approval has expired to pending.
func (s *State) lapse(t *Task, c Command) {
	said := t.Approval
	t.Status, t.Approval = wire.StatusPendingApproval, nil
	t.log(c.At, "the approval by "+said.people()+" expired "+minutes(said.life())+" after it was given; approve it again")
	s.putTask(t, EventStatus)
	s.noteTask(c, t, "", s.say("the approval by %s expired unused", said.people()))
}

func (b LapseApproval) apply(s *State, c Command) (any, error) {
	t, err := s.task(b.TaskID)
	if err != nil {
		return nil, err
	}
	if t.Lapsed(c.At) {
		s.lapse(t, c)
	}
	return t, nil
}

// review requires a new approval before anything is written. A running install continues: the disk
// is already erased, and a person can cancel it.
func (s *State) review(old *Task, why string, c Command) {
	t := old.clone()
	if t.Status == wire.StatusInstalling {
		t.log(c.At, cut(why))
	} else {
		t.needsReview(why, c.At)
	}
	s.putTask(t, EventStatus)
	s.noteTask(c, t, "", s.say("the task needs review: %s", why))
}

func (t *Task) needsReview(why string, at time.Time) {
	t.Status, t.Approval, t.FirstApproval = wire.StatusNeedsReview, nil, nil
	t.Review = cut(why)
	t.log(at, t.Review)
}

func (b ProtectMachine) apply(s *State, c Command) (any, error) {
	b.By = c.by(b.By)
	old := s.machines[b.MachineID]
	if old == nil {
		return nil, refuse(NotFound, "there is no machine %s", b.MachineID)
	}
	if old.Protected == b.Protected {
		return old, nil
	}
	m := *old
	m.Protected = b.Protected
	s.putMachine(&m, EventMachine)
	did := s.say(" unprotected machine ")
	if b.Protected {
		did = " protected machine "
	}
	s.note(c, AuditRecord{By: b.By, Machine: m.ID, What: who(b.By) + did + m.Name})
	if b.Protected && m.NextBoot != nil && m.NextBoot.Erases {
		s.dropBoot(&m, c, b.By, s.say("%s protected the machine, which cancelled its boot into profile %s", who(b.By), m.NextBoot.Profile))
	}
	if t := s.tasks[m.TaskID]; b.Protected && t != nil && t.Status == wire.StatusApproved {
		s.review(t, s.say("the approval was cancelled because %s protected the machine", who(b.By)), c)
	}
	return s.machines[m.ID], nil
}

// Confirm returns the serial whose last characters the approver must type because the disk holds
// data, or "" for a blank disk.
func Confirm(p *wire.Plan) string {
	if p == nil || p.Erase.Contents.Blank() {
		return ""
	}
	return p.Erase.String()
}

// CheckConfirm refuses an approval of the plan without the serial that it asks for.
func CheckConfirm(p *wire.Plan, typed string) error {
	serial := Confirm(p)
	tail := serial[max(0, len(serial)-confirmChars):]
	if typed = strings.TrimSpace(typed); serial == "" || strings.EqualFold(typed, tail) || strings.EqualFold(typed, serial) {
		return nil
	}
	return invalid("confirm_serial", "the data on disk %s would be lost: give the last %d characters of its serial as confirm_serial", p.Erase, len(tail))
}

// finished reports whether the machine's disk holds the completed install of this run of the task.
// That happens if the completion went to a node that is gone, or the state comes from an older
// backup. Either way the disk must not be erased again.
func (t *Task) finished(m *Machine) bool {
	if t.Plan == nil || m.Inventory == nil {
		return false
	}
	for _, d := range m.Inventory.Disks {
		if k := d.Contents.Marker; k != nil && k.TaskID == t.ID && k.Generation >= t.Generation && k.MachineID == m.ID && d.ID() == t.Plan.Erase.DiskID {
			return true
		}
	}
	return false
}

// erasing says what the approved plan of a task does to its disk.
func (s *State) erasing(t *Task) string {
	return s.say("erasing disk %s (%s) and installing %s", t.Plan.Erase, Bytes(t.Plan.Erase.SizeBytes), t.Plan.Image.Name)
}
