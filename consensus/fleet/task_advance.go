package fleet

import (
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
)

// A machine that is off or runs its system can be approved in advance, from its last report. Such an
// approval erases nothing by itself. When the agent reports, the plan is made again, and the approval
// moves to the new plan, once, if the two differ in nothing but:
//
//   - the disks that are not erased: their contents, and which removable ones are there;
//   - what running does to a system that LPMOS has installed on the disk to erase (sameInstall).
//
// From then on it is an ordinary approval, which any difference cancels.

// CheckRestart refuses a request for a restart that older nodes would ignore.
func (s *State) CheckRestart() error { return s.CheckLevel(LevelRacks, "have machines restarted") }

// NotInAdvance says why the machine's last report cannot carry an approval, or "".
func (s *State) NotInAdvance(m *Machine) string {
	switch {
	case m.Expected():
		return "it has never reported its disks"
	case m.WrittenBy != "":
		return "profile " + m.WrittenBy + " may have written to its disks since its last report"
	}
	for _, d := range m.Inventory.Disks {
		if d.Contents.Marker != nil && len(s.withLayout(d.Contents).Partitions) == 0 {
			return "the partitions of its last install are not on record"
		}
	}
	return ""
}

// WithRestart returns a copy of an unapproved task as it is once a person allows the restart.
func (s *State) WithRestart(old *Task) *Task {
	t := old.clone()
	if s.level >= LevelRacks && t.Open() && !t.underWay() {
		t.Restart = true
		s.planInAdvance(t, s.machines[t.MachineID])
	}
	return t
}

// planInAdvance lets a task be approved before its machine, which may be nil, is restarted.
func (s *State) planInAdvance(t *Task, m *Machine) {
	if !t.Restart || m == nil || m.RunsAgent() || s.NotInAdvance(m) != "" {
		return
	}
	t.InAdvance = true
	if !t.Undecided() {
		t.Status = wire.StatusPendingApproval
		s.replan(t, m)
	}
}

// confirmAdvance settles an approval in advance, after t has got the plan from m's new report.
func (s *State) confirmAdvance(t *Task, shown *wire.Plan, m *Machine, c Command) {
	changes := []string{t.Problem}
	if t.Plan != nil {
		changes = s.changesSince(*shown, t.Plan, m)
	}
	if len(changes) > 0 {
		t.needsReview("the approval in advance was cancelled: "+strings.Join(changes, "; "), c.At)
		s.noteTask(c, t, "", "nothing will be written until someone reviews the task: "+t.Review)
		return
	}
	t.Approval = t.Approval.movedTo(t.PlanHash)
	text := foundAsApproved(t.Plan, t.Approval)
	t.log(c.At, text)
	s.noteTask(c, t, "", text)
}

func foundAsApproved(p *wire.Plan, a *Approval) string {
	return "the agent found disk " + p.Erase.String() + " as it was approved in advance (plan " + short(a.Shown) + ")"
}

// changesSince lists what keeps an approval in advance from covering the plan from m's new report.
// It excuses what may differ and compares all the rest, so a field that plans gain is compared too.
func (s *State) changesSince(shown wire.Plan, fresh *wire.Plan, m *Machine) []string {
	if m.IDConflict != "" {
		return []string{"another machine has reported with its ids"}
	}
	shown.Untouched = fresh.Untouched // the inventory's hash covers which fixed disks there are
	if sameInstall(s.withLayout(shown.Erase.Contents), fresh.Erase.Contents, m) {
		shown.Erase.Contents = fresh.Erase.Contents
	}
	return s.planChanges(&shown, fresh)
}

// movedTo returns the approval bound to the plan that has confirmed it.
func (a Approval) movedTo(hash string) *Approval {
	a.Shown, a.PlanHash = a.PlanHash, hash
	return &a
}
