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

// On a network without IPv4, the agent's address takes the place of DHCP as the default. It is static, because the
// network may have no router. DHCPv4 is off, because some backends would delay every boot for it. On a dual-stack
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
	link.Addresses = []string{m.AgentIPv6 + "/64"}
	p.notes = append(p.notes, found("agent_address_kept", "address", link.Addresses[0]))
}

// HasAgentAddress reports whether the plan's OS has the agent's IPv6 address as its static address. It does not parse
// the configuration, because lists call it for every machine.
func HasAgentAddress(p *wire.Plan, agentIP string) bool {
	return strings.Contains(p.FirstBoot.NetworkConfig, `addresses: ["`+agentIP+`/64"]`) && isIPv6(agentIP)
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
