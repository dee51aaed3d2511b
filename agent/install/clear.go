package install

import (
	"context"
	"slices"

	"github.com/lpmos/lpmos/agent/erase"
	"github.com/lpmos/lpmos/agent/wire"
)

// An image covers only a small part of a disk, so an encrypted install first overwrites the OS disks that its plan
// lists. The journal is written afterwards, so a disk that has this grant's journal has been cleared.

// checkCleared refuses a plan that clears a disk that does not get the OS.
func (in *installer) checkCleared() error {
	for _, id := range in.plan.Cleared() {
		if !slices.ContainsFunc(in.copies, func(t *target) bool { return t.approved.DiskID == id }) {
			return fail(wire.CodePlanMismatch, nil, "the plan clears disk %s, which does not get the OS; create a new plan", id)
		}
	}
	return nil
}

func (in *installer) clears(t *target) bool {
	return slices.Contains(in.plan.Cleared(), t.approved.DiskID)
}

// toClear describes a claimed disk to the erase package.
func (in *installer) toClear(t *target) erase.Disk {
	d := erase.Disk{Plan: t.approved, Name: diskName(t.cand), Device: t.disk}
	d.Plan.Command = wire.CommandOverwrite
	for _, before := range in.Grant.Erased {
		if before.Disk == t.approved.DiskID {
			d.Before = before
		}
	}
	return d
}

// holdsApproved reports whether a disk has the approved contents, or what an interrupted clear has left of them.
func (in *installer) holdsApproved(t *target, now wire.Contents) bool {
	if sameContents(now, t.approved.Contents) {
		return true
	}
	return in.begun && in.clears(t) && in.toClear(t).LeftByErase(in.Grant.TaskID, now)
}

// clear overwrites the disks, and verifies the result.
func (in *installer) clear(ctx context.Context) error {
	var disks []erase.Disk
	for _, t := range in.copies {
		switch {
		case !in.clears(t):
		case in.isMine(t.left):
			done := wire.DiskErasure{Disk: t.approved.DiskID, Command: wire.CommandOverwrite, State: wire.EraseDone, Percentage: 100}
			in.meter.erased(wire.Progress{Disks: []wire.DiskErasure{done}})
		default:
			disks = append(disks, in.toClear(t))
		}
	}
	if len(disks) == 0 {
		return nil
	}
	in.meter.message("clearing old data")
	return in.erase(ctx, disks, in.meter.erased)
}
