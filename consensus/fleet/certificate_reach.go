package fleet

import (
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
)

// placesBeyondPlan names where data may remain although the plan has not said so: it was approved before an agent
// looked for hidden places, or a sanitize that would have reached one has given way to its fallback. The
// sentences are stored and hashed, so they do not come from package finding.
func (e *EraseCertificate) placesBeyondPlan(inv wire.Inventory) (places []string) {
	if e.Method == wire.EraseQuick {
		return nil
	}
	if inv.Version < wire.VersionHidden {
		return []string{"an older agent did the erase, and did not look for hidden disks or sectors; netboot the machine and erase it again"}
	}
	for _, h := range inv.Hidden {
		sanitized, fellBack := false, false
		for _, d := range e.Erased {
			isItsDisk := slices.ContainsFunc(inv.Disks, func(reported wire.Disk) bool { return reported.ID() == d.DiskID && h.Within(reported) })
			sanitized = sanitized || (isItsDisk && d.Achieved == wire.ErasePurge)
			fellBack = fellBack || (isItsDisk && d.InsteadOf.Method() == wire.ErasePurge)
		}
		if !sanitized && (fellBack || len(e.NotReached) == 0) {
			places = append(places, "disk "+h.Place()+" was not reached")
		}
	}
	return places
}
