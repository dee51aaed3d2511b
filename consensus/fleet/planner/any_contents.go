package planner

import (
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// These safeguards also apply to disks that were approved whatever they hold.

// MayIgnoreContents reports whether the approved plan erases d, and no disk that stays may depend on it.
func MayIgnoreContents(in planning.Input, d wire.Disk) bool {
	erased := erasedBy(in.Approved, in.Machine)
	if !planning.HasDisk(erased, d.ID()) || isUnreadable(d) {
		return false
	}
	staying := otherDisks(in.Machine.Inventory.Disks, erased)
	return !slices.ContainsFunc(staying, func(other wire.Disk) bool { return mayShareStorage(d, other) })
}

// ErasesKeptDisk reports whether the plan erases a disk that may belong to a data set which the install must keep.
func ErasesKeptDisk(in planning.Input, p *wire.Plan) bool {
	kept, _ := keptDisks(in.Machine, specOf(in))
	return slices.ContainsFunc(p.Disks(), func(d wire.PlanDisk) bool { return planning.HasDisk(kept, d.DiskID) })
}
