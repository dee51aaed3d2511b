package fleet

import (
	"fmt"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// An erase outlasts a restart of its machine. This file decides whether its approval does.

// resumeErase hands a started erase to the agent of a new boot, unless there is a reason not to. It
// returns the updated machine.
func (s *State) resumeErase(t *Task, m *Machine, c Command) *Machine {
	if why := s.whyNotResumed(t, m, c.At); why != "" {
		return s.interruptErase(t, m, why, c)
	}
	t.InstallBootID, t.WasUnfinished = m.BootID, true
	t.Resumed++
	t.log(c.At, "the machine rebooted; the erase resumed under the same approval")
	s.putTask(t, EventStatus)
	s.recordTask(c, t, "", audit.Fact{Kind: "task.erase_resumed", Args: audit.Args{"approvers": t.Approval.approvers()}})
	return m
}

func (s *State) interruptErase(t *Task, m *Machine, why string, c Command) *Machine {
	t.Status, t.FinishedAt = wire.StatusInterrupted, c.At
	t.log(c.At, "the agent reconnected, but the erase was not resumed: "+why)
	t.noteRewritten(m)
	t.logLeft(c.At)
	s.putTask(t, EventStatus)
	if m.Unfinished && t.hasSpared(m) {
		whole := *m
		whole.Unfinished, whole.HalfErased = false, false
		m = &whole
		s.putMachine(m, EventMachine)
	}
	s.recordTask(c, t, "", audit.Fact{Kind: "task.erase_interrupted"})
	s.endEmptying(t, c)
	return m
}

// markRestored keeps a running erase from outliving its epoch in another boot.
func (s *State) markRestored(old *Task, at time.Time) {
	t := old.clone()
	t.Restored = true
	t.log(at, "the cluster started a new epoch; the erase may finish, but will not resume after a reboot")
	s.putTask(t, EventStatus)
}

// whyNotResumed returns why the approval of a started erase does not cover the machine's latest report, or "". The
// agent checks the disk contents again, because it can read the markers.
func (s *State) whyNotResumed(t *Task, m *Machine, at time.Time) string {
	for _, planned := range t.Plan.Disks() {
		if !slices.ContainsFunc(m.Inventory.Disks, func(d wire.Disk) bool { return d.ID() == planned.DiskID }) {
			return "disk " + planned.String() + " is missing"
		}
	}
	switch {
	case m.InventoryHash != t.Plan.InventoryHash:
		return "the hardware changed"
	case m.IDConflict != "" || m.Doubled.After(t.StartedAt):
		return "another machine reported the same IDs"
	case m.Protected:
		return "the machine is now protected"
	case m.OutOfService != "":
		return "the machine was taken out of service"
	case m.OldAgentWaits():
		return "the machine booted an outdated agent"
	case t.Restored:
		return "the cluster started a new epoch, which cancels all approvals"
	case sparesProtectedStorage(s, s.candidateOf(t, Decision{})) != nil:
		return "a disk is shared with a protected machine"
	case t.Resumed >= maxResumes:
		return fmt.Sprintf("the machine rebooted more than %d times, so the erase may be crashing it", maxResumes)
	}
	return t.whyStale(m, at)
}

// whyStale returns why the machine may have been used since the erase last reported progress, or "".
func (t *Task) whyStale(m *Machine, at time.Time) string {
	for _, d := range t.DiskErasures() {
		if m.hasRewritten(d) {
			return "disk " + d.Disk.String() + " has been written to since it was erased"
		}
	}
	pause := at.Sub(t.UpdatedAt)
	if pause > maxErasePause {
		return fmt.Sprintf("the machine was offline for more than %d days", maxErasePause/(24*time.Hour))
	}
	if pause <= maxIntactPause {
		return ""
	}
	for _, planned := range t.Plan.Disks() {
		if isRecognised(planned.Contents) && m.stillHolds(planned) {
			return "disk " + planned.String() + " still has its original contents and may have been in use since the erase stopped"
		}
	}
	return ""
}

// hasRewritten reports whether a disk that was left blank holds something again.
func (m *Machine) hasRewritten(erased wire.DiskErasure) bool {
	return erased.State == wire.EraseDone && slices.ContainsFunc(m.Inventory.Disks, func(d wire.Disk) bool {
		return d.ID() == erased.Disk && d.Contents.Unreadable == "" && !d.Contents.Blank()
	})
}

func (m *Machine) stillHolds(planned wire.PlanDisk) bool {
	return slices.ContainsFunc(m.Inventory.Disks, func(d wire.Disk) bool {
		return d.ID() == planned.DiskID && plain.JSON(d.Contents) == plain.JSON(planned.Contents)
	})
}

// noteRewritten keeps a task that is ending from certifying disks that hold new data.
func (t *Task) noteRewritten(m *Machine) {
	if !slices.ContainsFunc(t.DiskErasures(), m.hasRewritten) {
		return
	}
	p := *t.Progress
	p.Disks = slices.Clone(p.Disks)
	for i, d := range p.Disks {
		if m.hasRewritten(d) {
			p.Disks[i].State, p.Disks[i].Problem = wire.EraseFailed, "it was erased, and has been written to since"
		}
	}
	t.Progress = &p
}

// hasSpared reports whether the erase was stopped before it harmed the machine's system. Every command but
// the removal of signatures begins with the first sector, so tables that are whole show that.
func (t *Task) hasSpared(m *Machine) bool {
	if t.WasUnfinished {
		return false
	}
	tables := 0
	for _, planned := range t.Plan.Disks() {
		if planned.Command == wire.CommandSignatures || !m.stillHolds(planned) {
			return false
		}
		if hasTable(planned.Contents) {
			tables++
		}
	}
	isBegun := func(d wire.DiskErasure) bool { return d.State != wire.EraseMarking }
	return tables > 0 && !slices.ContainsFunc(t.DiskErasures(), isBegun)
}
