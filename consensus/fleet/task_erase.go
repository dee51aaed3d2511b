package fleet

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// A task that erases disks goes through the same steps as any other task. This file holds the erase-specific parts.

// methodOf returns the plan's erase method, or "" if it has none. p may be nil.
func methodOf(p *wire.Plan) wire.EraseMethod {
	if p == nil || p.Erasure == nil {
		return ""
	}
	return p.Erasure.Method
}

// workOf is the noun for carrying out the plan.
func workOf(p *wire.Plan) string {
	if p.Installs() {
		return "install"
	}
	return "erase"
}

// DiskErasures returns the progress of each disk that the task erases. It returns nil before the task starts.
func (t *Task) DiskErasures() []wire.DiskErasure {
	if t.Progress == nil {
		return nil
	}
	return t.Progress.Disks
}

// IsErasing reports whether the task, which may be nil, is an erase that has begun. Unlike an install, it
// goes on when its machine netboots again.
func (t *Task) IsErasing() bool {
	return t != nil && t.Status == wire.StatusInstalling && t.Spec.OnlyErases()
}

// startEmptying gives a task that has just started its first progress. From then on that lists every disk
// that is cleared or emptied, whatever the agent reports.
func (t *Task) startEmptying() {
	if t.Spec.OnlyErases() {
		t.Progress.Stage = wire.StageErasing
	}
	for _, id := range t.Plan.Cleared() {
		t.Progress.Disks = append(t.Progress.Disks, wire.DiskErasure{Disk: id, Command: wire.CommandOverwrite, State: wire.EraseMarking})
	}
	for _, d := range t.Plan.Disks() {
		if d.Emptied {
			t.Progress.Disks = append(t.Progress.Disks, wire.DiskErasure{Disk: d.DiskID, Command: d.Command, State: wire.EraseMarking})
		}
	}
}

// checkEmptied refuses to complete a task unless each disk was cleared or emptied as its plan says.
func (t *Task) checkEmptied() error {
	for _, d := range t.DiskErasures() {
		isCleared := t.clears(d) && d.State == wire.EraseDone && d.MarkersLeft == 0
		if !isCleared && !t.isEmptiedAsPlanned(d) {
			return refuse(Conflict, "cannot complete task %s: disk %s was not erased as planned", t.ID, d.Disk)
		}
	}
	return nil
}

// clears reports whether the disk is one that the task overwrites and then installs on.
func (t *Task) clears(d wire.DiskErasure) bool { return slices.Contains(t.Plan.Cleared(), d.Disk) }

func (t *Task) isEmptiedAsPlanned(d wire.DiskErasure) bool {
	asPlanned := func(planned wire.PlanDisk) bool { return planned.DiskID == d.Disk && planned.Allows(d.Command) }
	return d.State == wire.EraseDone && d.MarkersLeft == 0 && slices.ContainsFunc(t.Plan.Disks(), asPlanned)
}

// completeErase marks a task that installs nothing completed. The agent stays, and reports again.
func (s *State) completeErase(t *Task, m *Machine, at time.Time) {
	p := *t.Progress
	p.Percentage, p.Message = 100, "erased"
	t.Status, t.Progress = wire.StatusCompleted, &p
	if m.Unfinished { // set at the start, if the erase takes the system
		earlier := m.Erased
		m.markErased(t)
		if s.level >= LevelPlans {
			m.listErasedDisks(t.erasedDisks(earlier))
		}
		if s.level >= LevelHistory {
			s.endLeasesOfErased(m, t)
		}
	}
	t.log(at, "erased "+plain.Count(len(p.Disks), "disk")+" with method "+string(t.Plan.Erasure.Method))
}

// endEmptying is the last step of every task that was allowed to empty disks, however it has ended. The
// task and its machine are stored by then.
func (s *State) endEmptying(t *Task, c Command) {
	if len(t.DiskErasures()) == 0 || t.Plan.Erasure == nil {
		return
	}
	erased, left := t.erasedAndLeft()
	s.recordTask(c, t, "", audit.Fact{Kind: "task.erased", Args: audit.Args{"erased": erased, "left": left, "method": t.Plan.Erasure.Method,
		"not_reached": len(t.Plan.Erasure.NotReached)}})
}

// logLeft names the disks that a task which has ended did not empty. DiskText says what is on each.
func (t *Task) logLeft(at time.Time) {
	if _, left := t.erasedAndLeft(); len(left) > 0 {
		t.log(at, plain.Cut("data may remain on "+plain.Disks(left)))
	}
}

func (t *Task) erasedAndLeft() (erased, left []string) {
	for _, d := range t.DiskErasures() {
		switch {
		case t.clears(d): // the erase method and its audit record are about the other disks
		case t.isEmptiedAsPlanned(d):
			erased = append(erased, d.Disk.String())
		default:
			left = append(left, d.Disk.String())
		}
	}
	return erased, left
}

// changedNothing reports whether the task has failed before its first write.
func (t *Task) changedNothing() bool {
	return t.Error != nil && t.Resumed == 0 && (t.Error.Untouched || untouched(t.Error.Code))
}

// withEmptied returns the inventory with the disks blank that the task has emptied.
func (t *Task) withEmptied(inv *wire.Inventory) *wire.Inventory {
	for _, d := range t.DiskErasures() {
		if t.isEmptiedAsPlanned(d) {
			inv = withContents(inv, d.Disk, wire.Contents{})
		}
	}
	return inv
}

// DiskText says how far one of the task's disks has come or, once the task has ended, what is left on it.
func (t *Task) DiskText(d wire.DiskErasure) string {
	switch {
	case d.State == wire.EraseDone && d.Command == wire.CommandSignatures:
		return "partition tables and signatures removed; the data can still be recovered"
	case d.State == wire.EraseDone:
		return "erased and verified" + t.fallbackText(d)
	case d.State == wire.EraseKeptData:
		return "NOT ERASED: " + cmp.Or(d.Problem, "the disk reported success but still contains its data")
	case d.State == wire.EraseFailed:
		return "NOT ERASED: " + cmp.Or(d.Problem, "the command failed")
	case t.Open():
		return runningText(d) + t.fallbackText(d)
	case t.changedNothing():
		return "NOT ERASED: nothing was written to the disk"
	case d.State == wire.EraseMarking:
		return "NOT ERASED: the data remains, although some sectors may have been overwritten"
	case d.State == wire.EraseVerifying:
		return "NOT VERIFIED: the erase command finished, but the result was not checked"
	case d.Command == wire.CommandOverwrite && d.FlushedBytes > 0:
		return fmt.Sprintf("NOT ERASED: at least the first %s of %s was overwritten; the rest may still contain data", plain.Bytes(d.FlushedBytes), plain.Bytes(d.Disk.SizeBytes))
	case d.Command.Method() == wire.ErasePurge:
		return fmt.Sprintf("NOT VERIFIED: the sanitize was at %.0f %%; it continues in the background, and the disk is unusable until it finishes", d.Percentage)
	}
	return "NOT ERASED: the erase was interrupted, and most of the data may remain"
}

// fallbackText follows the text of a disk that has got its plan's fallback.
func (t *Task) fallbackText(d wire.DiskErasure) string {
	for _, planned := range t.Plan.Disks() {
		if planned.DiskID == d.Disk && planned.Fallback != "" && planned.Fallback == d.Command {
			return fmt.Sprintf("; the disk failed to run %s: %s", planned.Command, d.Status)
		}
	}
	return ""
}

func runningText(d wire.DiskErasure) string {
	switch {
	case d.State == wire.EraseMarking:
		return "writing verification markers"
	case d.State == wire.EraseVerifying && d.Command.IsDisksOwn() && d.FlushedBytes > 0:
		return fmt.Sprintf("writing zeros to make the disk readable again: %d %%", int(d.Percentage))
	case d.State == wire.EraseVerifying:
		return "verifying"
	case d.StillSeconds > 0:
		return fmt.Sprintf("STUCK at %.0f %% for %s", d.Percentage, plain.Elapsed(time.Duration(d.StillSeconds)*time.Second))
	case d.SecondsLeft > 0:
		return fmt.Sprintf("%d %%, %s left", int(d.Percentage), plain.Roughly(time.Duration(d.SecondsLeft)*time.Second))
	}
	return fmt.Sprintf("%d %%", int(d.Percentage))
}
