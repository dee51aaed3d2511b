package fleet

import (
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
)

// A bond asks for its address with the MAC of any of its ports. The record stores the address for one port, and
// the others look it up there, so a failover changes no state.

// maxBondText fits every MAC that a record can declare, with separators.
const maxBondText = maxDeclaredMACs * len("00:00:00:00:00:00; ")

// SplitBonds parses Record.BondMACs.
func SplitBonds(text string) (bonds [][]string) {
	for bond := range strings.SplitSeq(text, ";") {
		ports := strings.FieldsFunc(bond, func(r rune) bool { return strings.ContainsRune(" ,+", r) })
		if len(ports) > 0 {
			bonds = append(bonds, ports)
		}
	}
	return bonds
}

// JoinBonds is the inverse of SplitBonds.
func JoinBonds(bonds [][]string) string {
	var texts []string
	for _, ports := range bonds {
		texts = append(texts, strings.Join(ports, " "))
	}
	return strings.Join(texts, "; ")
}

// Bonds returns the machine's bonds, without the NICs that it no longer has.
func (m *Machine) Bonds() (bonds [][]string) {
	for _, ports := range SplitBonds(m.BondMACs) {
		ports = slices.DeleteFunc(ports, func(mac string) bool { return !m.IDs.has(mac) })
		if len(ports) > 1 {
			bonds = append(bonds, ports)
		}
	}
	return bonds
}

// BondOf returns all ports of a NIC's bond, or only that NIC if it is in none.
func (m *Machine) BondOf(mac string) []string {
	for _, ports := range m.Bonds() {
		if slices.Contains(ports, mac) {
			return ports
		}
	}
	return []string{mac}
}

// servedPort returns the port of a NIC's bond whose address DHCP gives to that NIC.
func (m *Machine) servedPort(mac string) string {
	if m.BondMACs == "" || m.assignedTo(mac) != "" {
		return mac
	}
	ports := m.BondOf(mac)
	for _, port := range ports {
		if m.assignedTo(port) != "" {
			return port
		}
	}
	for _, port := range ports {
		if m.Addresses[port] != "" {
			return port
		}
	}
	return mac
}

// declaredPort returns the port of a NIC's bond for which the record has an address, or else that NIC.
func (m *Machine) declaredPort(mac string) string {
	for _, port := range m.BondOf(mac) {
		if m.declaredFor(port) != "" {
			return port
		}
	}
	return mac
}

// checkBondPorts validates a new value of BondMACs.
func (m *Machine) checkBondPorts() *Error {
	seen := map[string]bool{}
	for _, ports := range SplitBonds(m.BondMACs) {
		for _, mac := range ports {
			if err := m.checkOwnMAC("bond_macs", mac); err != nil {
				return err
			}
			if seen[mac] {
				return invalid("bond_macs", "MAC %s is listed twice; a NIC can be in one bond only", mac)
			}
			seen[mac] = true
		}
		if len(ports) < 2 {
			return invalid("bond_macs", "the bond with %s needs a second MAC; separate MACs with commas, and bonds with semicolons", ports[0])
		}
	}
	return nil
}

func (m *Machine) checkOwnMAC(field, mac string) *Error {
	switch {
	case !plain.ValidMAC(mac):
		return invalid(field, "invalid MAC address %.60q; use the form 52:54:00:12:34:56", mac)
	case m.IDs.has(mac):
		return nil
	case m.Expected():
		return invalid(field, "machine %s has no NIC %s; add it to the machine's MAC addresses", m.Name, mac)
	}
	return invalid(field, "machine %s has no NIC %s; it has %s", m.Name, mac, strings.Join(m.IDs.MACs, ", "))
}

// checkBondAddresses refuses a bond with two addresses.
func (m *Machine) checkBondAddresses() *Error {
	for _, ports := range m.Bonds() {
		ports = slices.DeleteFunc(ports, func(mac string) bool { return m.declaredFor(mac) == "" })
		if len(ports) > 1 {
			return conflictIn("bond_macs", "a bond can have only one IP address, but %s has %s and %s has %s; "+
				"remove one, for example with lpmos machine address %s --clear --mac %[3]s",
				ports[0], m.declaredFor(ports[0]), ports[1], m.declaredFor(ports[1]), m.Name)
		}
	}
	return nil
}
