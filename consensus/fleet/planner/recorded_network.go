package planner

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// A record can say more about a machine's network than an install's settings ask for. Only a person knows a bond's mode
// or a further network's prefix, so the review names what the OS will lack, and the flags that add it. NICs are named
// by position, so that one set of flags fits a whole rack.

// warnOfUnusedRecord warns of the bonds and addresses in the machine's record that the plan does not give the OS.
func warnOfUnusedRecord(p *wire.Plan, in planning.Input) {
	m, advice := in.Machine, in.Advice
	if m.Inventory == nil || (len(advice.Bonds) == 0 && len(advice.OtherAddresses) == 0 && m.Address6 == "") {
		return
	}
	planned := plannedDevices(readDevices(p.FirstBoot.NetworkConfig))
	static := AddressesOf(p, nil, m.AgentMAC).Static
	fix := func(forImage *wire.Finding) *wire.Finding {
		if in.Profile != nil {
			return found("configure_in_os")
		}
		return forImage
	}
	nics := CardsByPlace(m.Inventory)
	for _, bond := range advice.Bonds {
		places := placesOf(nics, bond)
		switch {
		case planned.hasBondOf(bond):
		case slices.Contains(bond, m.AddressCard):
			warn(p, found("recorded_bond_unused", "nics", places, "because", fix(found("add_bond", "nics", places))))
		default:
			warn(p, found("recorded_bond_unused", "nics", places, "because", fix(found("add_further_bond", "nics", places))))
		}
	}
	for i, nic := range nics {
		address, isServed := advice.OtherAddresses[nic.MAC], advice.WaitingAddresses[nic.MAC] == ""
		usesDHCP := planned.usesDHCP(nic.MAC) || (len(planned) == 0 && nic.MAC == m.AgentMAC)
		if address == "" || slices.Contains(static, addrOf(address)) || (isServed && usesDHCP) {
			continue
		}
		because := fix(found("add_dhcp_network", "nic", i+1))
		if !isServed {
			because = fix(found("add_static_network", "nic", i+1, "machine", m.Name, "address", address))
		}
		warn(p, found("recorded_other_address_unused", "address", address, "nic", i+1, "because", because))
	}
	if m.Address6 != "" && !slices.Contains(static, addrOf(m.Address6)) {
		flag := "--ipv6"
		if m.IPv6Only {
			flag = "--ipv6-only"
		}
		warn(p, found("recorded_address6_unused", "because", fix(found("add_flag", "flag", flag))))
	}
}

func placesOf(nics []wire.NIC, macs []string) string {
	var places []string
	for i, nic := range nics {
		if slices.Contains(macs, nic.MAC) {
			places = append(places, strconv.Itoa(i+1))
		}
	}
	return strings.Join(places, ",")
}

type plannedDevices []networkDevice

// isOn reports whether a device is the NIC, or has it as a member. A file that names its NICs may mean any.
func (all plannedDevices) isOn(d networkDevice, mac string) bool {
	isNIC := func(d networkDevice) bool {
		return d.isCard && (d.matchedMAC == "" || strings.EqualFold(d.matchedMAC, mac))
	}
	return isNIC(d) || slices.ContainsFunc(all, func(member networkDevice) bool {
		return isNIC(member) && slices.Contains(d.members, member.Name)
	})
}

func (all plannedDevices) hasBondOf(macs []string) bool {
	return slices.ContainsFunc(all, func(d networkDevice) bool {
		isMissing := func(mac string) bool { return !all.isOn(d, mac) }
		return len(d.members) > 1 && !slices.ContainsFunc(macs, isMissing)
	})
}

func (all plannedDevices) usesDHCP(mac string) bool {
	return slices.ContainsFunc(all, func(d networkDevice) bool { return d.DHCP && all.isOn(d, mac) })
}

// isOnNetworkOf reports whether an address is in the subnet of another, which has a prefix length.
func isOnNetworkOf(address, other string) bool {
	subnet, _ := netip.ParsePrefix(other) // the zero prefix contains nothing
	return subnet.Contains(addrOf(address))
}
