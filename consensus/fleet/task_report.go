package fleet

import (
	"cmp"
	"errors"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// reportToTask updates the open task after a report and returns the updated machine.
func (s *State) reportToTask(old *Task, m *Machine, newBoot bool, c Command) *Machine {
	t, at := old.clone(), c.At
	t.MachineID, t.ReportedAt = m.ID, at
	t.TargetMAC = cmp.Or(t.TargetMAC, m.AgentMAC) // a machine declared by its serial had none
	t.Netboots, t.Held, t.InAdvance = 0, nil, false
	t.NextBootLife = 0
	t.Restart, t.Power, t.OverSSH = false, nil, false // the agent is running, and a later reboot needs a new approval
	if newBoot && !t.IsErasing() {
		t.noteRewritten(m) // an install does not outlast a restart
	}
	if (t.Status != wire.StatusInstalling || newBoot) && t.finished(m) {
		done := *m
		s.complete(t, &done, wire.Progress{Stage: wire.StageConfiguring, Disks: t.DiskErasures()}, at)
		t.log(at, "the disk already contains this task's completed install; nothing left to do")
		t.logLeft(at)
		s.putTask(t, EventStatus)
		s.putMachine(&done, EventMachine)
		s.recordTask(c, t, "", audit.Fact{Kind: "task.found_installed"})
		s.endEmptying(t, c)
		s.retireRecoveryKeys(t, c)
		return &done
	}
	if t.IsErasing() && (newBoot || t.Restored) {
		return s.resumeErase(t, m, c)
	}
	if t.Status == wire.StatusInstalling {
		if !newBoot {
			// An agent that restarted within the same boot continues. Its errors no longer prove that the disk
			// is untouched, since the earlier run may have written, unless the disk itself shows otherwise.
			t.WasUnfinished = t.WasUnfinished || !m.spared()
			t.log(at, "the agent restarted and is continuing")
			s.putTask(t, EventStatus)
			return m
		}
		t.Status = wire.StatusInterrupted
		t.FinishedAt = at
		text := "the machine rebooted while its disk was being written; the disk is not bootable until the task is retried"
		if m.spared() {
			text = "the machine rebooted before its disk was written"
		}
		t.log(at, text)
		t.logLeft(at)
		s.putTask(t, EventStatus)
		s.endEmptying(t, c)
		return m
	}
	before := t.Plan
	s.replan(t, m)
	if before != nil && before.Hash() != t.PlanHash {
		t.FormerPlan, t.FirstApproval = before, nil
	}
	if t.Status == wire.StatusApproved {
		s.recheckApproval(t, old, m, c)
		return m
	}
	if t.Status != wire.StatusNeedsReview { // that status lasts until a user reviews the task
		if t.Status != wire.StatusPendingApproval || old.InAdvance {
			t.log(at, "the agent reported from "+m.AgentIP)
		}
		t.Status = wire.StatusPendingApproval
	}
	s.approveReturn(t, m, c)
	t.UpdatedAt = at
	s.putTask(t, EventStatus)
	return m
}

// recheckApproval stores an approved task, which has just got the plan from m's new report. The approval
// stays only if it still covers that plan.
func (s *State) recheckApproval(t, old *Task, m *Machine, c Command) {
	changed := !old.InAdvance && !t.coversPlan()
	switch {
	case changed:
		s.voidApproval(t, audit.Phrase{Kind: "machine_changed", Args: audit.Args{"changes": planChanges(old.Plan, t.Plan)}}, c)
	case t.Lapsed(c.At):
		s.lapse(t, c)
		return
	case old.InAdvance:
		s.settleAdvance(t, old.Plan, m, c)
	}
	if t.Spec.Profile != "" && t.WantsBoot() {
		t.CheckedAt = c.At
	}
	t.UpdatedAt = c.At
	s.putTask(t, EventStatus)
}

// settleAdvance confirms or cancels a task's approval in advance.
func (s *State) settleAdvance(t *Task, shown *wire.Plan, m *Machine, c Command) {
	changes := []audit.Phrase{noPlan(m, t.Problem)}
	accepted, changed := s.withAcceptedContents(*shown, t.Approval.AnyContents, m)
	if t.Plan != nil {
		changes = s.confirmAdvance(&t.Consent, &accepted, t.Plan, m)
	}
	if len(changes) == 0 {
		found := audit.Fact{Kind: "task.approval_confirmed", Args: audit.Args{"disks": t.Plan.DiskNames(), "shown": t.Approval.Shown,
			"changed": changed}}
		t.log(c.At, s.word(found))
		s.recordTask(c, t, "", found)
		return
	}
	s.voidApproval(t, audit.Phrase{Kind: "not_as_shown", Args: audit.Args{"changes": changes}}, c)
	if t.Plan == nil && s.level >= LevelConsent {
		// The problem is shown only for as long as it lasts.
		t.Review = "the approval in advance was cancelled: the approved plan no longer applied"
	}
}

// voidApproval sends a task back whose machine has reported something else than was approved.
func (s *State) voidApproval(t *Task, why audit.Phrase, c Command) {
	s.sendBack(t, why, c.At)
	s.recordTask(c, t, "", audit.Fact{Kind: "task.approval_voided", Args: audit.Args{"reason": why}})
}

// replan gives the task the plan that follows from the machine's latest report.
func (s *State) replan(t *Task, m *Machine) {
	approved := t.approvedPlan()
	t.Plan, t.PlanHash, t.Problem, t.Refusal = nil, "", "", nil
	img := cmp.Or(t.ApprovedImage, s.images[t.Spec.ImageName()])
	if img == nil && t.Spec.NeedsImage() {
		t.Problem = "there is no image " + t.Spec.ImageName() + " any more; import it or retry with another"
		return
	}
	p, err := s.makePlan(m, t.Spec, img, approved)
	if err != nil {
		t.Problem = err.Error()
		if refused, ok := errors.AsType[*Error](err); ok && s.level >= LevelPlans {
			t.Refusal = refused.Finding
		}
		return
	}
	t.Plan, t.PlanHash = &p, p.Hash()
}
