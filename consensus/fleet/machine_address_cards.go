package fleet

import (
	"cmp"
	"maps"
	"net/netip"
	"time"
)

// Addresses that users set are stored only in the machine's record: in Address, which is served to the NIC named by
// ServedOn, and in OtherAddresses. Each NIC's assigned address is derived from these fields.

// AssignedAddresses returns the addresses that people set and that are served, by MAC. The map must not be changed.
func (m *Machine) AssignedAddresses() map[string]string {
	if m.Assigned != nil { // below LevelConsent
		return m.Assigned
	}
	if m.ServedOn == "" {
		return m.OtherAddresses
	}
	all := map[string]string{m.ServedOn: m.IP()}
	maps.Copy(all, m.OtherAddresses)
	return all
}

// assignedTo is one entry of AssignedAddresses.
func (m *Machine) assignedTo(mac string) string {
	if mac != "" && mac == m.ServedOn {
		return m.IP()
	}
	return cmp.Or(m.OtherAddresses[mac], m.Assigned[mac])
}

// servedCard returns the MAC of the NIC that is assigned the record's Address, if the machine still has that NIC.
func (m *Machine) servedCard() string {
	for _, mac := range m.IDs.MACs {
		if m.Address != "" && m.assignedTo(mac) == m.IP() {
			return mac
		}
	}
	return ""
}

// recordAddresses is the inverse of AssignedAddresses. No two NICs may share an address.
func (m *Machine) recordAddresses(assigned map[string]string) {
	m.ServedOn = ""
	for mac, ip := range assigned {
		if ip == m.IP() {
			m.ServedOn = mac
		}
	}
	m.OtherAddresses = withoutAddresses(assigned, func(_, ip string) bool { return ip == m.IP() })
	m.dropOverriddenAddresses()
}

// setCardAddress stores a NIC's address in the record. The address is served immediately.
func (m *Machine) setCardAddress(mac, ip string, at time.Time) {
	old := *m
	if !m.isFurtherCard(mac, ip) {
		m.Address, m.Card, m.ServedOn = m.withPrefixLength(ip), mac, ""
	}
	m.recordAddresses(withAddress(m.AssignedAddresses(), mac, ip))
	m.leave(&old, at)
}

// isFurtherCard reports whether assigning ip to this NIC leaves the record's Address unchanged.
func (m *Machine) isFurtherCard(mac, ip string) bool {
	return m.Address != "" && m.IP() != ip && mac != m.AddressCard()
}

// withPrefixLength adds the prefix length of the record's Address to another address of that network.
func (m *Machine) withPrefixLength(ip string) string {
	prefix, err := netip.ParsePrefix(m.Address)
	if err != nil || !prefix.Contains(netip.MustParseAddr(ip)) {
		return ip
	}
	return ip + m.Address[len(m.IP()):]
}

// assign gives an address to one NIC and removes it from the machine's other NICs.
func (s *State) assign(m *Machine, mac, ip string, at time.Time) {
	if s.level < LevelConsent {
		m.level3Assign(mac, ip, at)
		return
	}
	old := *m
	m.recordAddresses(withAddress(m.AssignedAddresses(), mac, ip))
	m.leave(&old, at)
}

// stopServing follows a change of the record's Address from former.
func (s *State) stopServing(m *Machine, former string, at time.Time) {
	old := *m
	old.Address = former
	if s.level < LevelConsent {
		m.level3Assign("", old.IP(), at)
		return
	}
	m.ServedOn = ""
	m.leave(&old, at)
}

// withAddress returns a copy of addresses in which only mac has ip. If mac is "", no NIC has ip.
func withAddress(addresses map[string]string, mac, ip string) map[string]string {
	out := map[string]string{}
	maps.Copy(out, addresses)
	maps.DeleteFunc(out, func(_, other string) bool { return other == ip })
	if mac != "" {
		out[mac] = ip
	}
	return nilIfEmpty(out)
}

// withoutAddresses returns a copy without the entries that match, or nil if none is left.
func withoutAddresses(addresses map[string]string, matches func(mac, ip string) bool) map[string]string {
	out := maps.Clone(addresses)
	maps.DeleteFunc(out, matches)
	return nilIfEmpty(out)
}
