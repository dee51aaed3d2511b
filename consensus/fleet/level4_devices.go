package fleet

import (
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
)

// Below LevelPlans, a BMC's USB card is one of the machine's ids, and fewer serial numbers count as placeholders.

// placeholderOfLevel4 is wire.Placeholder as it was released.
func placeholderOfLevel4(text string) bool {
	switch strings.ToLower(strings.TrimSpace(text)) {
	case "", "0", "00000000", "123456789", "0123456789", "none", "n/a", "not specified", "not available",
		"unknown", "default string", "system serial number", "serial number", "to be filled by o.e.m.",
		"to be filled by o.e.m", "oem", "empty", "invalid":
		return true
	}
	return false
}

// isPlaceholder asks the frozen list of the cluster's level.
func (s *State) isPlaceholder(text string) bool {
	if s.level < LevelPlans {
		return placeholderOfLevel4(text)
	}
	return level5Lists.Placeholder(text)
}

// idsOfLevel4 is idsAtLevel5 as it was at LevelConsent.
func idsOfLevel4(inv wire.Inventory) IDs {
	ids := IDs{UUID: idsAtLevel5(&inv).UUID, MACs: inv.AllMACs()}
	if !placeholderOfLevel4(inv.System.Serial) {
		ids.Serial = inv.System.Serial
	}
	return ids
}

// withoutDeviceFacts removes what nodes at LevelConsent would drop of an inventory.
func withoutDeviceFacts(inv wire.Inventory) wire.Inventory {
	inv.CPU.Name, inv.PCILeftOut = "", 0
	inv.NICs = slices.Clone(inv.NICs)
	for i := range inv.NICs {
		inv.NICs[i].USBVendor = ""
	}
	inv.PCI = slices.Clone(inv.PCI)
	for i := range inv.PCI {
		inv.PCI[i].Subsystem = ""
	}
	return inv
}

// adoptIDsOfLevel4 takes from the machines the ids that identify nothing, and drops the questions that only those
// have raised. Hashes and plans stay as they are, since the agents that are waiting compare them.
func (s *State) adoptIDsOfLevel4() {
	for _, old := range s.Machines() {
		m, void := *old, old.voidIDs()
		m.IDs = m.IDs.without(void)
		changed := len(m.IDs.all()) < len(old.IDs.all())
		if changed {
			m.Shared = slices.DeleteFunc(slices.Clone(m.Shared), func(id string) bool { return slices.Contains(void, id) })
		}
		if m.Rival != nil && old.IDs.overlap(*m.Rival) && !m.IDs.overlap(*m.Rival) {
			m.IDConflict, m.Rival, m.RivalCard = "", nil, ""
		}
		if first := m.Power.Identity; first != nil && slices.ContainsFunc(first.Serials, level5Lists.Placeholder) {
			m.Power.Identity, changed = new(first.cleanOfAtLevel5(level5Lists.Placeholder)), true
			if m.Power.Accepted == first.Key() {
				m.Power.Accepted = m.Power.Identity.Key()
			}
		}
		if changed {
			s.putMachine(&m, EventMachine)
		}
	}
}

// voidIDs returns, in lower case, a serial that is a placeholder and the MACs of cards that lead to the BMC. A card
// that has an address may be an adapter, which released agents do not tell from a BMC's, so it stays.
func (m *Machine) voidIDs() (void []string) {
	if level5Lists.Placeholder(m.IDs.Serial) {
		void = append(void, plain.ToLower(m.IDs.Serial))
	}
	if m.Inventory == nil {
		return void
	}
	for _, card := range m.Inventory.NICs {
		mac := strings.ToLower(card.MAC)
		inUse := mac == m.AgentMAC || m.Addresses[mac] != "" || m.assignedTo(mac) != ""
		if level5Lists.LeadsToBMC(card) && !inUse {
			void = append(void, mac)
		}
	}
	return void
}

func (ids IDs) without(void []string) IDs {
	if slices.Contains(void, plain.ToLower(ids.Serial)) {
		ids.Serial = ""
	}
	ids.MACs = slices.DeleteFunc(slices.Clone(ids.MACs), func(mac string) bool { return slices.Contains(void, mac) })
	return ids
}

func (ids IDs) overlap(other IDs) bool {
	return slices.ContainsFunc(ids.all(), func(id string) bool { return slices.Contains(other.all(), id) })
}
