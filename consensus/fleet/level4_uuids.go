package fleet

import (
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
)

// factsVersionLevel4 is the last version of an image's facts that has no UUIDs.
const factsVersionLevel4 = 2

// withoutUUIDs removes what nodes at LevelConsent would drop of an inventory.
func withoutUUIDs(inv wire.Inventory) wire.Inventory {
	inv.Disks = slices.Clone(inv.Disks)
	for i := range inv.Disks {
		inv.Disks[i].UUIDs = nil
	}
	return inv
}

// versionOf is the version that facts count as. Nodes at LevelConsent drop the UUIDs that a newer node has found,
// but store its version.
func (s *State) versionOf(f *wire.ImageFacts) int {
	if s.level >= LevelPlans && len(f.UUIDs) == 0 {
		return min(f.Version, factsVersionLevel4)
	}
	if s.level >= LevelHosts && f.BootChain == nil { // likewise dropped at LevelPlans
		return min(f.Version, factsVersionLevel5)
	}
	if s.level >= LevelHistory && f.Network == nil { // likewise dropped at LevelDefaults
		return min(f.Version, factsVersionLevel10)
	}
	return f.Version
}
