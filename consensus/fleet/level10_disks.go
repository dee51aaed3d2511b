package fleet

import (
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
)

// Below LevelHistory, reports left no trace in a disk's history, and a blank disk passed for new.

// withoutResidue drops what nodes below LevelHistory do not store. It must not modify what inv points to.
func withoutResidue(inv wire.Inventory) wire.Inventory {
	inv.Disks = slices.Clone(inv.Disks)
	for i := range inv.Disks {
		inv.Disks[i].Residue = ""
	}
	return inv
}

// adoptDisksOfLevel10 starts the history with the last reports. It also stops pools from handing out machines that
// are free only because their disks looked blank.
func (s *State) adoptDisksOfLevel10() {
	s.noteContents(s.Machines()...)
	for _, m := range s.Machines() {
		isUnproven := func(d wire.Disk) bool { return slices.Contains(m.Membership.Disks, d.ID()) && s.wasNeverErased(m, d) }
		if m.PoolState() == PoolFree && slices.ContainsFunc(m.localDisks(), isUnproven) {
			s.requireErase(m)
		}
	}
}
