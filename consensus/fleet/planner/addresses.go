package planner

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
)

// SystemAddresses says where a plan's system will be on the network.
type SystemAddresses struct {
	Static []netip.Addr
	// AsAgent says that it uses DHCP on the card and the network on which the agent did.
	AsAgent bool
}

// networkDevice is what a network configuration says of a card, a bond, a bridge or a VLAN.
type networkDevice struct {
	name, mac          string
	isCard, usesDHCP   bool
	members, addresses []string
}

// AddressesOf reads the plan's network, which is in cloud-init's format also if it comes from the form. Of a
// file that it cannot read, it knows no address.
func AddressesOf(p *wire.Plan, cards []wire.NIC, agentMAC string) (found SystemAddresses) {
	if p.FirstBoot.NetworkConfig == "" {
		return SystemAddresses{AsAgent: true}
	}
	file := readOutline(p.FirstBoot.NetworkConfig)
	if len(file.get("network").below) > 0 {
		file = file.get("network")
	}
	// The system's names for cards are not known, so one without a MAC is the agent's only if no other has a link.
	hasOtherLink := slices.ContainsFunc(cards, func(n wire.NIC) bool { return n.Link && n.MAC != agentMAC && !n.LeadsToBMC() })
	onAgentsCard := map[string]bool{}
	for _, d := range slices.Concat(devicesOfVersion1(file), devicesOfVersion2(file)) {
		isAgentsCard := d.isCard && (strings.EqualFold(d.mac, agentMAC) || d.mac == "" && !hasOtherLink)
		onAgentsCard[d.name] = isAgentsCard || slices.ContainsFunc(d.members, func(name string) bool { return onAgentsCard[name] })
		found.AsAgent = found.AsAgent || onAgentsCard[d.name] && d.usesDHCP
		for _, text := range d.addresses {
			host, _, _ := strings.Cut(text, "/")
			addr, err := netip.ParseAddr(host)
			if err == nil {
				found.Static = append(found.Static, addr)
			}
		}
	}
	return found
}

func devicesOfVersion1(file *outline) (all []networkDevice) {
	for _, o := range file.get("config").below {
		d := networkDevice{name: o.get("name").value(), mac: o.get("mac_address").value(), isCard: o.get("type").value() == "physical",
			members: slices.Concat(o.get("bond_interfaces").values(), o.get("bridge_interfaces").values())}
		for _, subnet := range o.get("subnets").below {
			kind := subnet.get("type").value()
			d.usesDHCP = d.usesDHCP || kind == "dhcp" || kind == "dhcp4"
			d.addresses = append(d.addresses, subnet.get("address").value())
		}
		all = append(all, d)
	}
	return all
}

// devicesOfVersion2 lists cards before what is built on them.
func devicesOfVersion2(file *outline) (all []networkDevice) {
	for _, kind := range []string{"ethernets", "bonds", "bridges", "vlans"} {
		for _, o := range file.get(kind).below {
			usesDHCP := slices.Contains([]string{"true", "yes", "on", "y"}, strings.ToLower(o.get("dhcp4").value()))
			all = append(all, networkDevice{name: o.text, mac: o.get("match").get("macaddress").value(), isCard: kind == "ethernets",
				usesDHCP: usesDHCP, members: o.get("interfaces").values(), addresses: o.get("addresses").values()})
		}
	}
	return all
}
