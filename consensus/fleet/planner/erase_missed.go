package planner

import (
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
)

// MissedByErase returns the findings of an erase plan about disks that are known to exist, and that it does not erase
// in full. Storage that may not exist, such as disks behind a RAID controller, is not among them. Nor are the disks
// that the user left out by selecting others.
func MissedByErase(p *wire.Plan, selected []string) (missed []wire.Finding) {
	for _, f := range p.Findings {
		isMissed := false
		switch f.Kind {
		case "not_erased", "unusable_not_reached", "persistent_memory_not_reached":
			isMissed = len(selected) == 0
		case "remapped_nvme_not_reached", "no_namespace_not_reached", "detached_not_reached":
			isMissed = len(selected) == 0 || slices.Contains(selected, "nvme")
		case "hpa_not_reached", "dco_not_reached":
			isItsDisk := func(d wire.PlanDisk) bool { return d.DiskID.String() == f.Args["disk"] }
			// A quick erase removes only signatures, so it misses nothing in hidden sectors.
			isMissed = p.Erasure.Method != wire.EraseQuick && slices.ContainsFunc(p.Disks(), isItsDisk)
		}
		if isMissed {
			missed = append(missed, f)
		}
	}
	return missed
}
