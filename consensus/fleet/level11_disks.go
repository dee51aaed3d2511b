package fleet

import (
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
)

// withoutGroups returns the inventory without the volume groups of its disks, which nodes below LevelEvidence do not
// store.
func withoutGroups(inv wire.Inventory) wire.Inventory {
	inv.Disks = slices.Clone(inv.Disks)
	for i := range inv.Disks {
		inv.Disks[i].Groups = nil
	}
	return inv
}

// erasuresAtLevel drops what nodes below LevelEvidence do not store. It changes the list.
func (s *State) erasuresAtLevel(disks []wire.DiskErasure) []wire.DiskErasure {
	if s.level < LevelEvidence {
		for i := range disks {
			disks[i].LeftZeros = false
		}
	}
	return disks
}
