package fleet

import "time"

// Below LevelConsent, the addresses that are served stand in Machine.Assigned, beside the record.

// level3SetCardAddress is setCardAddress. At LevelFirst there is no record to keep in step.
func (s *State) level3SetCardAddress(m *Machine, mac, ip string, at time.Time) {
	if s.level >= LevelRacks && !m.isFurtherCard(mac, ip) {
		m.Address, m.Card = m.withPrefixLength(ip), mac
	}
	m.level3Assign(mac, ip, at)
}

// level3Assign gives an address to one card alone or, with "", to none.
func (m *Machine) level3Assign(mac, ip string, at time.Time) {
	old := *m
	m.Assigned = withAddress(m.Assigned, mac, ip)
	m.leave(&old, at)
}

// moveAssignedIntoRecords runs when the cluster reaches LevelConsent. Every card is served what it was
// before, and no plan changes.
func (s *State) moveAssignedIntoRecords() {
	for _, old := range s.Machines() {
		if len(old.Assigned) == 0 {
			continue
		}
		m := *old
		card := old.AddressCard()
		if m.Address == "" && old.Assigned[card] != "" {
			m.Address, m.Card = old.Assigned[card], card
		}
		if m.AddressCard() != card { // another card keeps that address, and plans would move to it
			m.Address, m.Card = old.Address, old.Card
		}
		m.Assigned = nil
		m.recordAddresses(old.Assigned)
		s.putMachine(&m, EventMachine)
	}
}
