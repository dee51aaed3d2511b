package fleet

import (
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

// These functions answer requests that only check an allocation. No rule calls them.

// CheckExpiry refuses an expiry that a new allocation could not have.
func (p *MachinePool) CheckExpiry(until, now time.Time) error {
	return new(Allocation).setEnd(until, p, now)
}

// AsIfFree returns a copy of a pool member as it would be after a return: erased, free, and under its own name.
func (m *Machine) AsIfFree() *Machine {
	free := m.memberCopy()
	free.Name = m.OwnName()
	free.Membership.State = PoolFree
	free.Membership.Allocation = nil
	free.HoldersData = false
	free.TaskID = ""
	free.Installed = nil
	free.LastBoot = nil
	free.NextBoot = nil
	free.EveryBoot = nil
	free.Unfinished = false
	free.Erased = &Erased{}
	if m.Inventory == nil {
		return free
	}
	free.Inventory = new(*m.Inventory)
	free.Inventory.Disks = slices.Clone(m.Inventory.Disks)
	for i := range free.Inventory.Disks {
		free.Inventory.Disks[i].Contents = wire.Contents{}
	}
	return free
}
