package fleet

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// An edit can give further NICs their own addresses. Like the main address, each is reserved at once. It stays in
// WaitingAddresses until no other client can be using it, and then moves to OtherAddresses, which DHCP serves.

// FurtherAddresses returns the record's addresses besides Address, by MAC, whether or not they are served yet.
func (m *Machine) FurtherAddresses() map[string]string {
	all := map[string]string{}
	for _, mac := range m.IDs.MACs {
		if ip := m.furtherAddress(mac); ip != "" {
			all[mac] = ip
		}
	}
	return nilIfEmpty(all)
}

func (m *Machine) furtherAddress(mac string) string {
	return cmp.Or(m.OtherAddresses[mac], m.WaitingAddresses[mac])
}

// declaredFor returns the address that the record has for exactly this NIC, or "".
func (m *Machine) declaredFor(mac string) string {
	if m.Address != "" && mac == m.AddressCard() {
		return m.IP()
	}
	return m.furtherAddress(mac)
}

// dropChangedAddresses removes the further addresses that an edit replaces. It runs before the edit sets any
// address, so that two NICs can swap theirs.
func (m *Machine) dropChangedAddresses(changes map[string]string, at time.Time) {
	if len(changes) == 0 {
		return
	}
	isChanged := func(mac, ip string) bool {
		wanted, isGiven := changes[mac]
		return isGiven && wanted != ip
	}
	old := *m
	m.OtherAddresses = withoutAddresses(m.OtherAddresses, isChanged)
	m.WaitingAddresses = withoutAddresses(m.WaitingAddresses, isChanged)
	m.leave(&old, at)
}

// dropOverriddenAddresses removes the waiting addresses whose NIC or address has got another use.
func (m *Machine) dropOverriddenAddresses() {
	m.WaitingAddresses = withoutAddresses(m.WaitingAddresses, func(mac, ip string) bool {
		return !m.IDs.has(mac) || m.declaredFor(mac) != ip || ip == m.IP() || nicWith(m.OtherAddresses, ip) != ""
	})
}

// nicWith finds an address in a map in which no two NICs have the same, or returns "".
func nicWith(addresses map[string]string, ip string) string {
	for mac, other := range addresses {
		if other == ip {
			return mac
		}
	}
	return ""
}

// setFurtherNICs applies the bonds and the further addresses of an edit, after its main address.
func (s *State) setFurtherNICs(m, old *Machine, e MachineEdit, at time.Time, r *EditResult) *Error {
	if m.BondMACs != old.BondMACs {
		if err := m.checkBondPorts(); err != nil {
			return err
		}
	}
	m.dropOverriddenAddresses()
	for _, mac := range slices.Sorted(maps.Keys(e.OtherAddresses)) {
		ip := e.OtherAddresses[mac]
		m.adopt(ip)
		if ip == m.furtherAddress(mac) {
			continue
		}
		if err := s.checkFurtherAddress(m, mac, ip); err != nil {
			err.Field = "other_addresses"
			return err
		}
		m.WaitingAddresses = withAddress(m.WaitingAddresses, mac, ip)
		if s.mayServeFurther(m, mac, "", at) {
			s.assign(m, mac, ip, at)
		}
		if why := s.whyNotServed(m, ip, at); why != "" {
			r.warn("%s on NIC %s: %s", ip, mac, why)
		}
	}
	if e.BondMACs == nil && e.Address == nil && len(e.OtherAddresses) == 0 && len(e.MACs) == 0 {
		return nil
	}
	return m.checkBondAddresses()
}

func (s *State) checkFurtherAddress(m *Machine, mac, ip string) *Error {
	if err := m.checkOwnMAC("", mac); err != nil {
		return err
	}
	if !isHostAddress(ip) {
		return invalid("", "invalid IPv4 host address %.60q; use the form 10.0.0.5, without a prefix length", ip)
	}
	if m.declaredFor(mac) != "" {
		return conflictIn("", "NIC %s has the primary address of machine %s; change that address instead", mac, m.Name)
	}
	bond := m.BondOf(mac)
	keepsIt := func(other string) bool { return m.AddressOf(other) == ip && !slices.Contains(bond, other) }
	if m.recordHas(ip) || slices.ContainsFunc(m.IDs.MACs, keepsIt) {
		return conflictIn("", "another NIC on machine %s already has %s; if the NICs are bonded, list them in bond_macs instead", m.Name, ip)
	}
	return s.checkAddressIsFree(m, ip)
}

// mayServeFurther is mayServe for the waiting address of a further NIC.
func (s *State) mayServeFurther(m *Machine, mac, node string, at time.Time) bool {
	ip := m.WaitingAddresses[mac]
	return ip != "" && s.isSafeToServe(m, ip, node, at)
}

func furtherAddressChanges(old, m *Machine) (changes []audit.Phrase) {
	macs := slices.Concat(old.IDs.MACs, m.IDs.MACs)
	slices.Sort(macs)
	for _, mac := range slices.Compact(macs) {
		was, is := old.furtherAddress(mac), m.furtherAddress(mac)
		if was != is {
			changes = append(changes, audit.Phrase{Kind: "nic_address_changed", Args: audit.Args{"mac": mac, "from": was, "to": is}})
		} else if old.isReserved(is) && !m.isReserved(is) {
			changes = append(changes, audit.Phrase{Kind: "address_adopted", Args: audit.Args{"address": is}})
		}
	}
	return changes
}
