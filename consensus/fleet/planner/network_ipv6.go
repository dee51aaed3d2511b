package planner

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// On a network without IPv4, the record's address, or else the agent's, takes the place of DHCP as the default. It is
// static, because the network may have no router. DHCPv4 is off, because some backends would delay every boot for it. On a dual-stack
// network the default stays DHCPv4, so the plan is the same whichever family the firmware boots by.

// keepsAgentAddress reports whether the form leaves the address of its first network to that default.
func keepsAgentAddress(f *settings.NetworkForm, m *planning.Machine) bool {
	choosesAddress := f.Static || f.DHCP || f.IPv6 != nil
	return m.IPv6Only && !choosesAddress && f.VLAN == 0
}

// defaultNIC is the NIC of a form's first network if the form names none.
func defaultNIC(f *settings.NetworkForm, m *planning.Machine) string {
	if keepsAgentAddress(f, m) {
		return "boot"
	}
	return cmp.Or(m.AddressCard, "boot")
}

func (p *plannedNetwork) keepAgentAddress(link *wire.Link, m *planning.Machine) {
	link.DHCP, link.DHCPMetric = false, 0
	link.RA = true
	if recorded := recordedAddress6(m); recorded != "" {
		link.Addresses = []string{recorded}
		gateway, _ := netip.ParseAddr(m.Gateway6)
		if gateway.IsLinkLocalUnicast() || isOnNetworkOf(m.Gateway6, recorded) {
			link.Routes = append(link.Routes, wire.LinkRoute{To: "::/0", Via: gateway.String()})
		}
		p.notes = append(p.notes, found("recorded_address6_used", "address", recorded))
		return
	}
	link.Addresses = []string{m.AgentIPv6 + "/64"}
	p.notes = append(p.notes, found("agent_address_kept", "address", link.Addresses[0]))
}

// recordedAddress6 returns the record's IPv6 address with its prefix length, or "" if the machine did not boot on that
// network.
func recordedAddress6(m *planning.Machine) string {
	address, isHost := settings.ParseHost6(m.Address6, 64)
	if !isHost || !m.IPv6Only || !address.Contains(addrOf(m.AgentIPv6)) {
		return ""
	}
	return address.String()
}

// DefaultAddress6 returns the plan's static address if it is that default, or "". It does not parse the configuration,
// because lists call it for every machine.
func DefaultAddress6(p *wire.Plan, m *planning.Machine, agentIP string) string {
	for _, address := range []string{recordedAddress6(m), agentIP + "/64"} {
		if strings.Contains(p.FirstBoot.NetworkConfig, `addresses: ["`+address+`"]`) {
			return addrOf(address).String()
		}
	}
	return ""
}

// warnOfMissingIPv6 warns of an OS that relies on IPv4 where the nodes serve none. That is no known failure, because
// another DHCP server, another NIC or SLAAC may give it an address.
func warnOfMissingIPv6(p *wire.Plan, m *planning.Machine, img *planning.Image) {
	switch {
	case !m.IPv6Only:
	case !takesFirstBootData(img):
		warn(p, found("network_not_applied", "image", img.Name))
	case !slices.ContainsFunc(AddressesOf(p, nil, m.AgentMAC).Static, netip.Addr.Is6):
		warn(p, found("cannot_report_over_ipv4", "machine", m.Name, "address", m.AgentIPv6))
	}
}
