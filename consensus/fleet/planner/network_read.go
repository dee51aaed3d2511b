package planner

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// networkDevice is a NIC, bond, bridge or VLAN as a network configuration describes it.
type networkDevice struct {
	// HostLink has the device's own settings. Cards is empty.
	wire.HostLink
	isCard      bool
	matchedMAC  string
	matchedName string
	members     []string // of a bond or a bridge
	parent      string   // of a VLAN
	refusesRA   bool
	gateways    int // how many of Routes come from gateway keys, which ifupdown applies without net-tools
	dns, search []string
}

// readDevices reads cloud-init's network configuration, of version 1 or 2. Of a file that it cannot read, it
// returns nothing.
func readDevices(config string) []networkDevice {
	file := readOutline(config)
	if len(file.get("network").below) > 0 {
		file = file.get("network")
	}
	return slices.Concat(devicesOfVersion1(file), devicesOfVersion2(file))
}

func devicesOfVersion1(file *outline) (all []networkDevice) {
	var routes []wire.LinkRoute
	for _, o := range file.get("config").below {
		d := networkDevice{isCard: o.get("type").value() == "physical", matchedMAC: o.get("mac_address").value(),
			members: slices.Concat(o.get("bond_interfaces").values(), o.get("bridge_interfaces").values()), parent: o.get("vlan_link").value()}
		d.Name, d.VLAN, d.MTU = o.get("name").value(), numberIn(o.get("vlan_id")), numberIn(o.get("mtu"))
		switch o.get("type").value() {
		case "bond":
			d.Bond = cmp.Or(o.get("params").get("bond-mode").value(), o.get("params").get("mode").value(), "balance-rr")
		case "route":
			routes = append(routes, routeOfVersion1(o))
		case "nameserver":
			d.dns, d.search = o.get("address").values(), o.get("search").values()
		}
		for _, subnet := range o.get("subnets").below {
			d.addSubnet(subnet)
		}
		all = append(all, d)
	}
	for _, r := range routes { // they name no device
		i := slices.IndexFunc(all, func(d networkDevice) bool { return subnetOf(d.HostLink, addrOf(r.Via)).IsValid() })
		if i >= 0 {
			all[i].Routes = append(all[i].Routes, r)
		}
	}
	return all
}

func (d *networkDevice) addSubnet(subnet *outline) {
	switch kind := subnet.get("type").value(); kind {
	case "dhcp", "dhcp4":
		d.DHCP = true
	case "dhcp6", "ipv6_dhcpv6-stateful":
		d.DHCP6 = true
	case "ipv6_slaac", "ipv6_dhcpv6-stateless":
		d.RA = true
	}
	if address := subnet.get("address").value(); address != "" {
		d.Addresses = append(d.Addresses, withNetmask(address, subnet))
	}
	d.addGateway(subnet.get("gateway").value())
	for _, r := range subnet.get("routes").below {
		d.Routes = append(d.Routes, routeOfVersion1(r))
	}
	d.dns = append(d.dns, subnet.get("dns_nameservers").values()...)
	d.search = append(d.search, subnet.get("dns_search").values()...)
}

func routeOfVersion1(o *outline) wire.LinkRoute {
	to := withNetmask(cmp.Or(o.get("destination").value(), o.get("network").value()), o)
	return routeOf(to, o.get("gateway").value(), numberIn(o.get("metric")))
}

// withNetmask adds the prefix length that o has in a key of its own.
func withNetmask(address string, o *outline) string {
	mask := cmp.Or(o.get("prefix").value(), o.get("netmask").value())
	if strings.Contains(address, "/") || mask == "" {
		return address
	}
	if addr, err := netip.ParseAddr(mask); err == nil {
		mask = strconv.Itoa(strings.Count(fmt.Sprintf("%b", addr.AsSlice()), "1"))
	}
	return address + "/" + mask
}

// devicesOfVersion2 returns the devices of a version 2 configuration, with NICs before the devices built on them.
func devicesOfVersion2(file *outline) (all []networkDevice) {
	for _, kind := range []string{"ethernets", "bonds", "bridges", "vlans"} {
		for _, o := range file.get(kind).below {
			d := networkDevice{isCard: kind == "ethernets", matchedMAC: o.get("match").get("macaddress").value(),
				matchedName: o.get("match").get("name").value(), members: o.get("interfaces").values(), parent: o.get("link").value(),
				dns: o.get("nameservers").get("addresses").values(), search: o.get("nameservers").get("search").values()}
			d.HostLink = wire.HostLink{Name: o.text, VLAN: numberIn(o.get("id")), MTU: numberIn(o.get("mtu")),
				MAC: strings.ToLower(o.get("macaddress").value()), Addresses: o.get("addresses").values(),
				DHCP: isYes(o.get("dhcp4")), DHCP6: isYes(o.get("dhcp6")), RA: isYes(o.get("accept-ra"))}
			d.refusesRA = o.get("accept-ra").value() != "" && !d.RA
			if kind == "bonds" {
				d.Bond = cmp.Or(o.get("parameters").get("mode").value(), "balance-rr")
			}
			d.addGateway(o.get("gateway4").value())
			d.addGateway(o.get("gateway6").value())
			for _, r := range o.get("routes").below {
				route := routeOf(r.get("to").value(), r.get("via").value(), numberIn(r.get("metric")))
				route.Source = r.get("from").value()
				d.Routes = append(d.Routes, route)
			}
			all = append(all, d)
		}
	}
	return all
}

func (d *networkDevice) addGateway(gateway string) {
	if gateway != "" {
		d.Routes = append(d.Routes, routeOf("default", gateway, 0))
		d.gateways++
	}
}

func routeOf(to, via string, metric int) wire.LinkRoute {
	r := wire.LinkRoute{To: settings.FormRoute{To: to, Via: via}.Destination().String(), Metric: metric}
	if gateway := addrOf(via); gateway.IsValid() && !gateway.IsUnspecified() {
		r.Via = gateway.String()
	}
	return r
}

func isYes(o *outline) bool {
	return slices.Contains([]string{"true", "yes", "on", "y"}, strings.ToLower(o.value()))
}

func numberIn(o *outline) int {
	number, _ := strconv.Atoi(o.value())
	return number
}

// networkOfConfig converts a network configuration to the form used for a running OS. A link has no Cards if the
// configuration names one of its NICs in a way that only the new OS can resolve. present may supply NIC names, and
// values learned from DHCP and router advertisements.
func networkOfConfig(config string, present *carriedNetwork) (n wire.HostNetwork) {
	devices := readDevices(config)
	for _, d := range devices {
		n.DNS = append(n.DNS, d.dns...)
		for _, domain := range d.search {
			if !slices.Contains(n.Search, domain) {
				n.Search = append(n.Search, domain)
			}
		}
		if !d.DHCP && !d.DHCP6 && !d.RA && len(d.Addresses) == 0 {
			continue
		}
		l := d.HostLink
		if !descend(&l, d, devices, present, 0) {
			l.Cards = nil
		}
		for _, was := range present.Links {
			if mayBeSameLink(was, l) {
				l.RA = l.RA || (was.RA && !d.refusesRA) // as networkd and NetworkManager do by default
				keepLeases(&l, was)
			}
		}
		n.Links = append(n.Links, l)
	}
	return n
}

// descend copies the NICs, bond, VLAN and MAC of d and its underlying devices into l. It reports whether every NIC
// could be identified.
func descend(l *wire.HostLink, d networkDevice, all []networkDevice, present *carriedNetwork, depth int) (isKnown bool) {
	const deepest = 4 // a file may have a loop
	l.Bond, l.VLAN, l.MAC = cmp.Or(l.Bond, d.Bond), cmp.Or(l.VLAN, d.VLAN), cmp.Or(l.MAC, d.MAC)
	if d.isCard {
		mac := strings.ToLower(d.matchedMAC)
		for _, was := range present.Links {
			if mac == "" && was.Name == cmp.Or(d.matchedName, d.Name) && was.Bond == "" && was.VLAN == 0 {
				mac = was.Cards[0]
			}
		}
		l.Cards = append(l.Cards, mac)
		return mac != ""
	}
	isKnown = depth < deepest
	for _, lower := range all {
		if depth < deepest && lower.Name != "" && (lower.Name == d.parent || slices.Contains(d.members, lower.Name)) {
			isKnown = descend(l, lower, all, present, depth+1) && isKnown
		}
	}
	return isKnown
}

// mayBeSameLink reports whether the switch would put a link of the new OS into the network of a present one.
func mayBeSameLink(was, now wire.HostLink) bool {
	needsSwitch := func(mode string) bool { // the others work with any ports
		return !slices.Contains([]string{"", "active-backup", "balance-tlb", "balance-alb"}, mode)
	}
	isBondAlike := was.Bond == now.Bond || (!needsSwitch(was.Bond) && !needsSwitch(now.Bond))
	return was.VLAN == now.VLAN && isBondAlike && (len(now.Cards) == 0 || overlap(was.Cards, now.Cards))
}

// keepLeases expects a link that asks as it did before to get the same answers.
func keepLeases(l *wire.HostLink, was wire.HostLink) {
	asks := func(address string) bool {
		if isIPv4(address) {
			return l.DHCP
		}
		return l.RA || l.DHCP6
	}
	for _, lease := range was.Leases {
		if asks(lease) {
			l.Leases = append(l.Leases, lease)
		}
	}
	for _, r := range was.LeasedRoutes {
		if asks(r.To) {
			l.LeasedRoutes = append(l.LeasedRoutes, r)
		}
	}
}
