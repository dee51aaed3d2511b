package planner

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/quirks"
	"github.com/lpmos/lpmos/agent/wire"
)

// SystemAddresses says where a plan's system will be on the network.
type SystemAddresses struct {
	Static []netip.Addr
	// AsAgent means that the OS uses DHCP on the same NIC and network as the agent did.
	AsAgent bool
}

// AddressesOf reads the plan's network, which is in cloud-init's format also if it comes from the form. Of a
// file that it cannot read, it knows no address.
func AddressesOf(p *wire.Plan, cards []wire.NIC, agentMAC string) (found SystemAddresses) {
	if p.FirstBoot.NetworkConfig == "" {
		return SystemAddresses{AsAgent: true}
	}
	// The OS's interface names are unknown, so a NIC configured without a MAC counts as the agent's NIC only if no
	// other NIC has a link.
	hasOtherLink := slices.ContainsFunc(cards, func(n wire.NIC) bool { return n.Link && n.MAC != agentMAC && !quirks.LeadsToBMC(n) })
	onAgentsCard := map[string]bool{}
	for _, d := range readDevices(p.FirstBoot.NetworkConfig) {
		isAgentsCard := d.isCard && (strings.EqualFold(d.matchedMAC, agentMAC) || d.matchedMAC == "" && !hasOtherLink)
		onAgentsCard[d.Name] = isAgentsCard || slices.ContainsFunc(d.members, func(name string) bool { return onAgentsCard[name] })
		found.AsAgent = found.AsAgent || onAgentsCard[d.Name] && d.DHCP
		for _, text := range d.Addresses {
			host, _, _ := strings.Cut(text, "/")
			addr, err := netip.ParseAddr(host)
			if err == nil {
				found.Static = append(found.Static, addr)
			}
		}
	}
	return found
}
