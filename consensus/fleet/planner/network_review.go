package planner

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// explainNetwork says how an OS that was not netbooted will boot, which network it gets, and what is lost.
func explainNetwork(p *wire.Plan, in planning.Input) {
	m, set := in.Machine, in.Settings
	warnOfAddressWithoutLink(p, in)
	warnOfUnusedRecord(p, in)
	present := presentNetwork(m)
	if present == nil {
		warnOfUnservedAddress(p, in)
		warnOfMissingIPv6(p, m, in.Image)
		return
	}
	u, isSurveyed := uplinkOf(m), m.Inventory.HostNetwork() != nil
	hasSettings := set.Network != nil || set.NetworkConfig != ""
	switch {
	case !KeepsNetwork(m, set):
		note(p, found("no_netboot", "because", found("uplink_replaced", "uplink", u.String())))
	case hasSettings:
		note(p, found("no_netboot", "because", found("network_amended")))
	case isSurveyed:
		note(p, found("no_netboot", "because", found("network_kept")))
	default:
		note(p, found("no_netboot", "because", found("uplink_kept", "uplink", u.String())))
	}
	if !hasSettings && u.Address != "" && m.Address != "" && linkWith(present.Links, addrOf(m.Address)) < 0 {
		warn(p, found("recorded_address_unused", "address", addrOf(u.Address), "recorded", addrOf(m.Address)))
	}
	if !isSurveyed && len(u.LeftBehind) > 0 {
		warn(p, found("addresses_left_behind", "addresses", strings.Join(u.LeftBehind, ", ")))
	}
	if !isSurveyed && !hasSettings {
		return
	}

	config := p.FirstBoot.NetworkConfig
	if !takesFirstBootData(in.Image) {
		warn(p, found("network_not_applied", "image", in.Image.Name))
		config = "{version: 2, ethernets: {any: {dhcp4: true}}}"
	}
	result := networkOfConfig(config, present)
	if len(result.Links) == 0 {
		warn(p, found("lockout", "because", found("network_file_unread")))
		return
	}
	describeNetwork(p, result, isSurveyed && !in.Image.System().Talos())
	warnOfDropped(p, present, result)
	for _, lost := range []*wire.Finding{lostAccess(present, result), lostPort(p, present.Session, in.Image)} {
		if lost != nil {
			warn(p, found("lockout", "because", lost))
		}
	}
}

func describeNetwork(p *wire.Plan, n wire.HostNetwork, withSSH bool) {
	for _, l := range n.Links {
		note(p, found("network_line", "subject", deviceText(l), "text", listOf(addressingTexts(l))))
	}
	dns := strings.Join(n.DNS, ", ")
	switch {
	case dns != "":
	case slices.ContainsFunc(n.Links, func(l wire.HostLink) bool { return l.DHCP }):
		dns = "from DHCP"
	default:
		dns = "none"
	}
	if len(n.Search) > 0 {
		dns += "; search " + strings.Join(n.Search, " ")
	}
	note(p, found("network_line", "subject", "DNS", "text", dns))
	if !withSSH {
		return
	}
	var ports []string
	for _, port := range p.FirstBoot.SSHPorts {
		ports = append(ports, strconv.Itoa(port))
	}
	if len(ports) == 0 {
		ports = []string{strconv.Itoa(wire.DefaultSSHPort)}
	}
	note(p, found("network_line", "subject", "SSH", "text", "port "+strings.Join(ports, ", ")))
}

// deviceText is such as "VLAN 30 on NIC 52:54:00:12:34:56".
func deviceText(l wire.HostLink) string {
	text := "NIC " + strings.Join(l.Cards, " + ")
	switch {
	case len(l.Cards) == 0:
		text = "interface " + l.Name
	case l.Bond != "":
		text = "bond (" + l.Bond + ") of " + strings.Join(l.Cards, " + ")
	}
	if l.VLAN != 0 {
		text = fmt.Sprint("VLAN ", l.VLAN, " on ", text)
	}
	return text
}

func addressingTexts(l wire.HostLink) []string {
	texts := slices.Clone(l.Addresses)
	add := func(isSet bool, text string) {
		if isSet {
			texts = append(texts, text)
		}
	}
	lease := ""
	if i := slices.IndexFunc(l.Leases, isIPv4); i >= 0 {
		lease = " (now " + l.Leases[i] + ")"
	}
	add(l.DHCP, "DHCP"+lease)
	add(l.DHCP6, "DHCPv6")
	add(l.RA, "IPv6 router advertisements")
	add(l.MAC != "" && (len(l.Cards) == 0 || l.MAC != l.Cards[0]), "MAC "+l.MAC)
	add(mtuOf(l) != ethernetMTU, fmt.Sprint("MTU ", l.MTU))
	for _, r := range l.Routes {
		add(!leadsToGateway(r, l.Routes), "route "+r.String())
	}
	return texts
}

// warnOfDropped lists what the survey could not carry over, and what the settings replace.
func warnOfDropped(p *wire.Plan, present *carriedNetwork, result wire.HostNetwork) {
	for _, d := range present.Dropped {
		items := strings.Join(d.Items, ", ")
		if d.More > 0 {
			items += fmt.Sprint(" and ", d.More, " more")
		}
		warn(p, found("network_dropped", "items", items, "reason", d.Reason))
	}
	var replaced []string
	for _, was := range present.Links {
		for _, address := range slices.Concat(was.Addresses, was.Leases) {
			if linkWith(result.Links, addrOf(address)) < 0 {
				replaced = append(replaced, address)
			}
		}
		for _, r := range was.Routes {
			isSame := func(other wire.LinkRoute) bool { return other.To == r.To && other.Via == r.Via }
			isKept := slices.ContainsFunc(result.Links, func(l wire.HostLink) bool { return slices.ContainsFunc(l.Routes, isSame) })
			if !isKept && !leadsToGateway(r, was.Routes) {
				replaced = append(replaced, "route "+r.String())
			}
		}
	}
	if len(replaced) > 0 {
		warn(p, found("network_dropped", "items", listOf(replaced), "reason", "not in this install's network settings"))
	}
}

// listOf keeps a finding small, since the log stores it.
func listOf(items []string) string {
	const most = 40
	if len(items) <= most {
		return strings.Join(items, ", ")
	}
	return fmt.Sprint(strings.Join(items[:most], ", "), " and ", len(items)-most, " more")
}
