package planner

import (
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// ErasesKeptDisk reports whether the plan erases a disk that may belong to a data set which the install must keep.
func ErasesKeptDisk(in planning.Input, p *wire.Plan) bool {
	kept, _ := keptDisks(in.Machine, specOf(in))
	return slices.ContainsFunc(p.Disks(), func(d wire.PlanDisk) bool { return planning.HasDisk(kept, d.DiskID) })
}
