package planner

import (
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// IsKnownBlank reports whether the inventory shows that the machine has nothing to boot. A machine without a fixed
// disk may boot from a SAN, or from a disk that the agent cannot see.
func IsKnownBlank(m *planning.Machine) bool {
	inv := m.Inventory
	hasFixedDisk := slices.ContainsFunc(inv.Disks, func(d wire.Disk) bool { return !d.Removable })
	return hasFixedDisk && planning.AllBlank(inv.Disks) && len(inv.UnusableDisks()) == 0 && !MayHoldOS(m)
}
