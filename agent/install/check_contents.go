package install

import (
	"errors"
	"fmt"
	"slices"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/wire"
)

// checkTargets claims the disks that are written, and compares what is on each with the plan, unless it is
// this very grant that has begun to overwrite it. It also reads the data disks that are kept.
func (in *installer) checkTargets() error {
	kept := in.keptDisks()
	defer closeDisks(kept)
	opened, refusal := in.openDisks(slices.Concat(in.targets, kept))
	// Even a refusal has to say whether this grant has written.
	for _, t := range in.targets[:min(opened, len(in.targets))] {
		if err := t.readTraces(); err != nil {
			return err
		}
		in.begun = in.begun || in.hasBegun(t) || (in.clears(t) && in.toClear(t).Marked(in.Grant.TaskID))
	}
	if opened < len(in.targets) {
		return refusal
	}
	err := in.checkFirst()
	if errors.Is(err, ErrInstalled) && in.mirrored() {
		err = in.checkHalfBootable()
	}
	if err != nil {
		return err
	}
	for _, t := range in.targets[1:] {
		if err := in.checkOther(t); err != nil {
			return err
		}
	}
	if refusal != nil { // of a kept disk, which would not have mattered to a finished install
		return refusal
	}
	for _, t := range kept {
		if err := t.readKept(); err != nil {
			return err
		}
	}
	return nil
}

// readTraces looks for what an install has left on the disk.
func (t *target) readTraces() error {
	left, found, err := readJournal(t.disk)
	if err != nil {
		return t.diskFailed(err, cannotRead, journalOffset(t.disk.Size()))
	}
	if found {
		t.left = &left
	}
	t.headless, err = isZero(t.disk, 0, int64(t.disk.Sector()))
	if err != nil {
		return t.diskFailed(err, cannotRead, 0)
	}
	return nil
}

// readTable returns the partitions that a kernel would find on the disk.
func (t *target) readTable() ([]disk.Partition, error) {
	found, err := disk.ReadTable(writtenDisk{rest: t.disk}, t.disk.Size(), t.disk.Sector())
	switch {
	case errors.Is(err, disk.ErrDamaged) || found.NoHead:
		return nil, nil
	case err != nil:
		return nil, t.diskFailed(err, cannotRead, noPlace)
	}
	return found.Partitions, nil
}

// isMine reports whether a journal is that of this grant.
func (in *installer) isMine(j *journal) bool {
	return j != nil && sameWork(j.Marker, marker(in.Grant)) && j.PlanHash == in.Grant.PlanHash
}

// hasBegun reports whether this grant was interrupted on the disk. Only this install leaves its journal with
// a zeroed first sector, and it compared the contents first.
func (in *installer) hasBegun(t *target) bool { return t.headless && in.isMine(t.left) }

// checkFirst looks at the first disk, which says whether the grant is used.
func (in *installer) checkFirst() error {
	t := &in.target
	if t.left != nil {
		if err := in.spent(t, t.left.Marker, t.left.State == stateCommitting && !t.headless); err != nil {
			return err
		}
	}
	if in.hasBegun(t) {
		t.resume = t.left.State != stateWiping
		return nil
	}
	now, err := in.Inspect(t.cand)
	if err != nil {
		return t.diskFailed(err, cannotRead, noPlace)
	}
	if now.Marker != nil {
		if err := in.spent(t, *now.Marker, true); err != nil {
			return err
		}
	}
	if !in.holdsApproved(t, now) {
		return contentsChanged(t.cand, t.approved.Contents, now)
	}
	return nil
}

// checkOther looks at the second disk of a mirror, or at a data disk.
func (in *installer) checkOther(t *target) error {
	now, err := in.Inspect(t.cand)
	if err != nil {
		return t.diskFailed(err, cannotRead, noPlace)
	}
	expected := false
	switch {
	case in.hasBegun(t):
		t.resume = t.left.State != stateWiping
		// A file system or a volume on the whole disk may leave the first sector zero too.
		expected = !slices.ContainsFunc(now.Signatures, func(kind string) bool {
			return kind != wire.UnknownData && (t.resume || !slices.Contains(t.approved.Contents.Signatures, kind))
		})
	case in.isMine(t.left) && t.left.State == statePartitioned && t.data != nil:
		t.resume, t.reopen = true, true
		expected, err = t.hasBlankPartition(now)
		if err != nil {
			return err
		}
	case in.isMine(t.left) && t.left.State != stateWiping: // it was wiped, so what it holds is new
	default:
		expected = in.holdsApproved(t, now)
	}
	if !expected {
		return contentsChanged(t.cand, t.approved.Contents, now)
	}
	return nil
}

func contentsChanged(c Candidate, approved, now wire.Contents) error {
	return &wire.TaskError{
		Code:    wire.CodePlanMismatch,
		Message: fmt.Sprintf("the contents of disk %s changed after approval; approve the task again", describe(c.ID())),
		Details: fmt.Sprintf("approved: %s; found: %s", mustJSON(approved), mustJSON(now)),
	}
}

// sameWork reports whether two grants are for the same run of the same task. A machine that
// reboots during an install gets a newer grant for it.
func sameWork(a, b wire.Marker) bool {
	a.Issued, b.Issued = 0, 0
	return a == b
}

// spent checks whether what another grant left on the disk, finished or not, invalidates mine. An
// install that the approver saw predates the approval, whatever its timestamp.
func (in *installer) spent(t *target, left wire.Marker, finished bool) error {
	mine, seen := marker(in.Grant), t.approved.Contents.Marker
	switch {
	case left.TaskID != mine.TaskID && seen != nil && *seen == left:
		return nil
	case left.TaskID != mine.TaskID && left.Issued != 0 && left.Issued >= mine.Issued:
		return ErrGrantLate
	case left.TaskID != mine.TaskID, left.Generation < mine.Generation:
		return nil
	case left.Generation > mine.Generation:
		return ErrGrantUsed
	case finished:
		return ErrInstalled
	}
	return nil
}
