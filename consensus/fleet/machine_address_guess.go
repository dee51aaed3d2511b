package fleet

import (
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

// Discovery declares a machine with all NICs that its BMC lists, and cannot know which one has a cable. Until the
// first report, the address is served to the first of them. From LevelObserved on, Card stays empty for such a guess.

// hasGuessedNIC reports whether neither a user nor a report has determined the NIC for the machine's address.
func (s *State) hasGuessedNIC(m *Machine) bool {
	return s.level >= LevelObserved && m.Expected() && m.Card == ""
}

// choosesNIC reports whether the first MAC of an edit is the user's choice for the address.
func (s *State) choosesNIC(m, old *Machine, e MachineEdit) bool {
	switch {
	case len(e.MACs) == 0 || !m.IDs.has(e.MACs[0]):
		return false
	case s.hasGuessedNIC(old) && len(e.MACs) > 1 && slices.Equal(e.MACs, old.IDs.MACs):
		return false // an export or a site file only repeats the guess
	case e.Address != nil:
		return true
	}
	// The choice also holds for an address that is set later.
	return s.level >= LevelObserved && m.Expected() && m.Address == "" && !slices.Equal(e.MACs, old.IDs.MACs)
}

// replaceGuessedNIC gives the address to the boot NIC. It runs before a report's inventory is stored.
func (s *State) replaceGuessedNIC(m *Machine, bootMAC string) {
	switch {
	case s.level < LevelObserved || !m.Expected():
	case m.Address == "":
		m.Card = "" // a later address goes to the boot NIC
	case m.Card == "" && m.furtherAddress(m.declaredPort(bootMAC)) == "":
		m.Card = m.declaredPort(bootMAC)
	}
}

// mayMoveAddress reports whether a user can give the record's address to a NIC without unassigning it first. That is
// safe if its present NIC is only a guess, or has no link.
func (s *State) mayMoveAddress(m *Machine, mac, ip string) bool {
	if s.level < LevelObserved || ip != m.IP() || m.furtherAddress(mac) != "" {
		return false
	}
	if m.Expected() {
		return m.Card == ""
	}
	from := m.AddressCard()
	isDown := slices.ContainsFunc(m.Inventory.NICs, func(n wire.NIC) bool { return n.MAC == from && !n.Link })
	return isDown && from != mac && from != m.AgentMAC
}

func (s *State) moveAddress(m *Machine, mac string, at time.Time) {
	m.Card = mac
	m.Addresses = withoutAddresses(m.Addresses, func(_, ip string) bool { return ip == m.IP() })
	m.adopt(m.IP())
	s.serveAddress(m, at)
}
