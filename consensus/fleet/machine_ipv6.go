package fleet

import (
	"bytes"
	"encoding/hex"
	"net/netip"
	"slices"
	"strings"
)

// NetbootedOverIPv6 reports whether the machine's last agent came from a network boot over IPv6. Such an agent has the
// EUI-64 of its MAC in its address.
func (m *Machine) NetbootedOverIPv6() bool {
	addr, err := netip.ParseAddr(m.AgentIP)
	if err != nil || !addr.Is6() || m.Inventory == nil || m.Inventory.Uplink != nil {
		return false
	}
	mac, err := hex.DecodeString(strings.ReplaceAll(m.AgentMAC, ":", ""))
	if err != nil || len(mac) != 6 {
		return false
	}
	return bytes.HasSuffix(addr.AsSlice(), []byte{mac[0] ^ 2, mac[1], mac[2], 0xff, 0xfe, mac[3], mac[4], mac[5]})
}

// HasOnlyIPv6 reports whether the machine's last agent booted on a network without IPv4. The machine's leases are then
// left from an earlier network.
func (m *Machine) HasOnlyIPv6() bool { return m.NetbootedOverIPv6() && !m.DualStack }

// bootAddresses lists the addresses at which the nodes serve machines.
func (s *State) bootAddresses() (addresses []netip.Addr) {
	for _, node := range s.nodes {
		for _, url := range node.BootURLs {
			if at, err := netip.ParseAddrPort(strings.TrimPrefix(url, "http://")); err == nil {
				addresses = append(addresses, at.Addr())
			}
		}
	}
	return addresses
}

// needsIPv6ToNetboot reports whether the machine has no known way to boot over IPv4.
func (s *State) needsIPv6ToNetboot(m *Machine) bool {
	if s.level < LevelHistory || m.Inventory == nil || m.BootsByVirtualMedia() {
		return false
	}
	if !m.HasOnlyIPv6() {
		served := s.bootAddresses()
		return len(served) > 0 && !slices.ContainsFunc(served, netip.Addr.Is4)
	}
	mayBootOverIPv4 := func(mac string) bool { return mac != m.AgentMAC && s.isServed(m.AddressOf(mac)) }
	return !slices.ContainsFunc(m.IDs.MACs, mayBootOverIPv4)
}

// isServed reports whether a node serves the network of an address, which may be empty.
func (s *State) isServed(ip string) bool {
	addr, _ := netip.ParseAddr(ip) // no network contains the zero address
	for _, node := range s.nodes {
		for _, text := range node.Networks {
			if network, err := netip.ParsePrefix(text); err == nil && network.Contains(addr) {
				return true
			}
		}
	}
	return false
}

// isBehindIPv6Relay reports whether the machine's last agent was on an IPv6 network that no node is attached to.
func (s *State) isBehindIPv6Relay(m *Machine) bool {
	network, err := netip.ParsePrefix(m.AgentIP + "/64")
	if err != nil || !m.NetbootedOverIPv6() {
		return false
	}
	served := s.bootAddresses()
	return slices.ContainsFunc(served, netip.Addr.Is6) && !slices.ContainsFunc(served, network.Contains)
}

// thenReport ends the refusals that rest on the last report. An installed machine boots its disk, so it does not report
// a change by itself.
const thenReport = ". After a change to its firmware or network, update its inventory with lpmos machine boot %[1]s agent"

// checkNetbootOverIPv6 refuses a machine that can boot the agent only over IPv6, if its inventory shows that this fails.
func (s *State) checkNetbootOverIPv6(m *Machine) error {
	if !s.needsIPv6ToNetboot(m) {
		return nil
	}
	switch inv := m.Inventory; {
	case inv.Firmware.Mode == "bios":
		return refuse(Conflict, "machine %s has BIOS firmware, which cannot network boot over IPv6; "+
			"switch it to UEFI, or serve IPv4 on its network"+thenReport, m.Name)
	case !s.isBehindIPv6Relay(m):
		return nil
	case inv.Firmware.SecureBoot:
		return refuse(Conflict, "machine %s has Secure Boot on, which does not work behind a DHCPv6 relay; "+
			"turn it off and run lpmos machine set %[1]s --bootloader ipxe, attach a node to its network, "+
			"or serve IPv4 there"+thenReport, m.Name)
	case inv.CPU.Arch == "arm64":
		return refuse(Conflict, "machine %s has an arm64 CPU, which cannot network boot behind a DHCPv6 relay; "+
			"attach a node to its network, or serve IPv4 there"+thenReport, m.Name)
	}
	return nil
}

// checkProfileOverIPv6 is checkNetbootOverIPv6 for a profile. Over IPv6 only GRUB boots profiles, and it has no gateway.
func (s *State) checkProfileOverIPv6(m *Machine, p *Profile) error {
	if p.Kind == ProfileAgent || !s.needsIPv6ToNetboot(m) {
		return nil // the agent's report is what corrects an outdated inventory
	}
	switch {
	case s.isBehindIPv6Relay(m):
		return refuse(Conflict, "machine %s is behind a DHCPv6 relay, where only the agent can boot, and not profile %s; "+
			"attach a node to its network, or serve IPv4 there"+thenReport, m.Name, p.Name)
	case p.Kind == ProfileScript:
		return refuse(Conflict, "machine %s boots over IPv6, where iPXE is not used, but profile %s is an iPXE script; "+
			"use a profile with a kernel, or serve IPv4 on its network"+thenReport, m.Name, p.Name)
	case p.NeedsIPv4():
		return refuse(Conflict, "machine %s is on a network without IPv4, but profile %s configures only IPv4; "+
			"install an image instead, or serve IPv4 on that network"+thenReport, m.Name, p.Name)
	}
	return s.checkNetbootOverIPv6(m)
}

// NeedsIPv4 reports whether the profile asks for DHCPv4, or takes network settings from LPMOS, which are all IPv4.
func (p *Profile) NeedsIPv4() bool {
	isIPv4Setting := func(name string) bool { return name == "static_address" || strings.HasPrefix(name, "network:") }
	return slices.Contains(strings.Fields(p.Args), "ip=dhcp") || slices.ContainsFunc(p.variableNames(), isIPv4Setting)
}
