package fleet

import (
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
)

// withoutLevel6Facts drops the fields that nodes below LevelHosts do not store. It must not modify the lists of inv.
func withoutLevel6Facts(inv wire.Inventory) wire.Inventory {
	inv.Host = nil
	inv.SecureBootKeys = nil
	inv.Disks = withoutLabels(inv.Disks)
	return withoutSBAT(inv)
}

func withoutSBAT(inv wire.Inventory) wire.Inventory {
	inv.SBATLevel = nil
	inv.Disks = slices.Clone(inv.Disks)
	for i := range inv.Disks {
		inv.Disks[i].RevokedBootloaders = nil
	}
	return inv
}
