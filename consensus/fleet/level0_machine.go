package fleet

import (
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
)

// recognise is identify at LevelFirst.
func (s *State) recognise(ids IDs) (*Machine, string) {
	found := s.machinesWith(ids)
	for _, m := range found {
		q := clash(m.IDs, ids)
		if q == "" {
			q = missing(m.IDs, ids)
		}
		if q != "" {
			return m, q
		}
	}
	switch len(found) {
	case 0:
		return nil, ""
	case 1:
		return found[0], ""
	}
	return found[0], "a machine reported with MACs that belong to " + found[0].Name + " and to " + found[1].Name
}

// inventoryLevel0 removes the inventory fields that nodes at level 0 would drop.
func inventoryLevel0(inv wire.Inventory) wire.Inventory {
	inv.Version, inv.BootKeys = 0, nil
	inv.Disks = slices.Clone(inv.Disks)
	for i := range inv.Disks {
		inv.Disks[i].Path, inv.Disks[i].Contents.Local = "", nil
	}
	return inv
}
