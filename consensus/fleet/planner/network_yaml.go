package planner

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// dialect says which keys a network configuration of version 2 may have.
type dialect int

const (
	forNetplan dialect = iota
	// forCloudInit keeps to cloud-init's own schema. Without netplan, cloud-init ignores the other keys and logs a
	// warning, which makes "cloud-init status" fail.
	forCloudInit
)

// dialectOf assumes netplan for an unknown OS: a missing on-link would cost the route, and a needless one only a warning.
func dialectOf(img *planning.Image) dialect {
	if backend := backendOf(img); backend == "" || backend == wire.BackendNetplan {
		return forNetplan
	}
	return forCloudInit
}

// netplanOnly returns the text if the dialect allows netplan's keys.
func (d dialect) netplanOnly(text string) string {
	if d != forNetplan {
		return ""
	}
	return text
}

// networkYAML writes cloud-init's network configuration, version 2.
func networkYAML(links []wire.Link, d dialect) string {
	config := "version: 2\nethernets:\n"
	for _, l := range linksWhere(links, isCard) {
		config += fmt.Sprintf("  %s:\n    match: {macaddress: %q}\n", l.Name, l.MAC)
		if len(links) > 1 { // without netplan, bonds and VLANs refer to NICs by their real names
			config += "    set-name: " + l.Name + "\n"
		}
		config += addressingYAML(l, d)
	}
	if slices.ContainsFunc(links, isBond) {
		config += "bonds:\n"
	}
	for _, l := range linksWhere(links, isBond) {
		interval := "100"
		if d == forCloudInit {
			interval = `"100"` // its schema wants a string
		}
		parameters := "mode: " + l.Bond.Mode + ", mii-monitor-interval: " + interval
		if l.Bond.LACPRate != "" {
			parameters += ", lacp-rate: " + l.Bond.LACPRate
		}
		if l.Bond.Hash != "" {
			parameters += ", transmit-hash-policy: " + l.Bond.Hash
		}
		config += fmt.Sprintf("  %s:\n    interfaces: [%s]\n    macaddress: %q\n    parameters: {%s}\n", l.Name, strings.Join(l.Bond.Cards, ", "), l.MAC, parameters)
		config += addressingYAML(l, d)
	}
	if slices.ContainsFunc(links, isVLAN) {
		config += "vlans:\n"
	}
	for _, l := range linksWhere(links, isVLAN) {
		config += fmt.Sprintf("  %s:\n    id: %d\n    link: %s\n", l.Name, l.VLAN.ID, l.VLAN.Parent)
		config += addressingYAML(l, d)
	}
	return config
}

// addressingYAML returns the YAML keys that NICs, bonds and VLANs have in common.
func addressingYAML(l wire.Link, d dialect) (config string) {
	if l.SetMAC != "" {
		config += fmt.Sprintf("    macaddress: %q\n", l.SetMAC)
	}
	if l.Optional {
		config += "    optional: true\n"
	}
	if l.MTU != 0 {
		config += fmt.Sprintf("    mtu: %d\n", l.MTU)
	}
	if l.DHCP {
		config += "    dhcp4: true\n    dhcp-identifier: mac\n" // as the agent did, so that the address stays
	}
	if l.DHCPMetric != 0 {
		config += fmt.Sprintf("    dhcp4-overrides: {route-metric: %d}\n", l.DHCPMetric)
	}
	if l.DHCP6 {
		config += "    dhcp6: true\n"
	}
	if l.DHCP6 && l.DHCPMetric != 0 { // netplan refuses overrides that differ
		config += fmt.Sprintf("    dhcp6-overrides: {route-metric: %d}\n", l.DHCPMetric)
	}
	if l.RA {
		config += "    accept-ra: true\n"
	}
	if len(l.Addresses) > 0 {
		config += "    addresses: " + asJSON(l.Addresses) + "\n"
	}
	if isIPv6Only(l) {
		config += "    " + wire.IPv6Only + "\n"
	}
	switch routes := routesYAML(l.Routes, d); len(routes) {
	case 0:
	case 1:
		config += "    routes: [" + routes[0] + "]\n"
	default:
		config += "    routes:\n      - " + strings.Join(routes, "\n      - ") + "\n"
	}
	var dns []string
	if len(l.DNS) > 0 {
		dns = append(dns, "addresses: "+asJSON(l.DNS))
	}
	if len(l.Search) > 0 {
		dns = append(dns, "search: "+asJSON(l.Search))
	}
	if len(dns) > 0 {
		config += "    nameservers: {" + strings.Join(dns, ", ") + "}\n"
	}
	return config
}

// routesYAML puts a route to each on-link gateway first, because only netplan is told of on-link.
// The other converters of cloud-init fail on a route without via, and 0.0.0.0 means none.
func routesYAML(routes []wire.LinkRoute, d dialect) []string {
	linkScope := d.netplanOnly(", scope: link")
	var toGateways, others []string
	for _, r := range routes {
		route := fmt.Sprintf("to: %s, via: %q", r.To, cmp.Or(r.Via, "0.0.0.0"))
		toGateway := fmt.Sprintf(`{to: %s/32, via: "0.0.0.0"%s}`, r.Via, linkScope)
		if strings.Contains(r.To, ":") {
			route = fmt.Sprintf("to: %q, via: %q", r.To, cmp.Or(r.Via, "::"))
			toGateway = fmt.Sprintf(`{to: "%s/128", via: "::"%s}`, r.Via, linkScope)
		}
		if r.Via == "" {
			route += linkScope
		}
		if r.Source != "" {
			route += d.netplanOnly(fmt.Sprintf(", from: %q", r.Source))
		}
		if r.Metric != 0 {
			route += fmt.Sprint(", metric: ", r.Metric)
		}
		if r.OnLink {
			route += d.netplanOnly(", on-link: true")
		}
		if r.Via == "" { // a gateway may lie behind it
			toGateways = append(toGateways, "{"+route+"}")
			continue
		}
		others = append(others, "{"+route+"}")
		if r.OnLink && !slices.Contains(toGateways, toGateway) {
			toGateways = append(toGateways, toGateway)
		}
	}
	return append(toGateways, others...)
}
