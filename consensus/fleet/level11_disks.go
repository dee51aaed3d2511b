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
