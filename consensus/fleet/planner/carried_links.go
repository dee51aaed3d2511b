package planner

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// unwantedDHCPMetric keeps a default route that the host did not take from DHCP behind all others.
const unwantedDHCPMetric = 2000

// plan turns the network into the links of the new OS.
func (c *carriedNetwork) plan(m *planning.Machine, img *planning.Image) (p plannedNetwork, err error) {
	addressing := c.addressing()
	for first, l := range c.Links {
		var places []int
		for place, other := range c.Links {
			if sameCards(l.Cards, other.Cards) {
				places = append(places, place)
			}
		}
		if places[0] != first {
			continue
		}
		if err := c.addTrunk(&p, places, addressing, m, img); err != nil {
			return p, err
		}
	}
	hasLeases := slices.ContainsFunc(p.links, usesDHCP)
	if !hasLeases && !anyRoute(p.links, isDefault4) {
		p.warnings = append(p.warnings, found("no_gateway"))
	}
	if !hasLeases && len(c.DNS) == 0 {
		p.warnings = append(p.warnings, found("no_name_server"))
	}
	p.warnings = append(p.warnings, droppedParts(p.links, m, img)...)
	return p, nil
}

// addTrunk adds a NIC or a bond to the planned network, along with the links that it carries.
func (c *carriedNetwork) addTrunk(p *plannedNetwork, places []int, addressing []wire.Link, m *planning.Machine, img *planning.Image) error {
	first := c.Links[places[0]]
	nics, err := findCards(m, first.Cards)
	if err != nil {
		return err
	}
	t := &settings.Trunk{Cards: first.Cards, Bond: first.Bond, LACPRate: first.LACPRate, Hash: first.Hash, Places: places}
	if len(t.Cards) > 1 && t.Bond == "" {
		return conflict(found("bond_without_mode", "machine", m.Name))
	}
	if mtu := c.mtuOfCards(t.Cards); mtu != ethernetMTU {
		t.MTU = mtu
	}
	networks := make([]settings.FormNetwork, len(c.Links))
	trunkMAC := t.Cards[0]
	for _, place := range places {
		l := c.Links[place]
		networks[place].VLAN = l.VLAN
		if mtuOf(l) != cmp.Or(t.MTU, ethernetMTU) {
			networks[place].MTU = mtuOf(l)
		}
		if l.VLAN == 0 || len(places) == 1 {
			trunkMAC = cmp.Or(l.MAC, trunkMAC)
		}
	}
	p.bondForTalos(t, networks, img)
	withoutAddressCard := *m
	withoutAddressCard.AddressCard = "" // a bond keeps the MAC that it has now
	p.addCards(&withoutAddressCard, t, nics)
	top := len(p.links) - 1
	for _, place := range places {
		if l := c.Links[place]; l.VLAN != 0 && cmp.Or(l.MAC, t.Cards[0]) != trunkMAC {
			addressing[place].SetMAC = cmp.Or(l.MAC, t.Cards[0])
		}
	}
	p.addNetworks(t, networks, addressing)
	switch {
	case t.Bond != "":
		p.links[top].MAC = trunkMAC
	case trunkMAC != t.Cards[0]:
		p.links[top].SetMAC = trunkMAC
	}
	return nil
}

// addressing returns the addresses, routes and DNS servers of each link, as links without names.
func (c *carriedNetwork) addressing() []wire.Link {
	links := make([]wire.Link, len(c.Links))
	taken := map[wire.LinkRoute]bool{}
	for place, l := range c.Links {
		links[place] = wire.Link{DHCP: l.DHCP, DHCP6: l.DHCP6, RA: l.RA, Optional: l.NoCarrier, Addresses: l.Addresses,
			DHCPMetric: c.dhcpMetric(place)}
		for _, r := range routesToWrite(l) {
			// The kernel has used the first of two equal routes. A new OS would add them in any order.
			for taken[wire.LinkRoute{To: r.To, Metric: r.Metric}] {
				r.Metric = nextMetric(r)
			}
			taken[wire.LinkRoute{To: r.To, Metric: r.Metric}] = true
			links[place].Routes = append(links[place].Routes, r)
		}
	}
	if c.LeasedDNS && slices.ContainsFunc(links, usesDHCP) {
		if c.hasOwnSearch {
			links[0].Search = c.Search
		}
		return links
	}
	// systemd-resolved sends its queries through the link that names the server.
	for _, server := range c.DNS {
		place := max(linkTo(c.Links, addrOf(server)), 0)
		links[place].DNS = append(links[place].DNS, server)
		links[place].Search = c.Search
	}
	if len(c.DNS) == 0 {
		links[0].Search = c.Search
	}
	return links
}

func nextMetric(r wire.LinkRoute) int {
	const usualForIPv6 = 1024
	if r.Metric == 0 && isIPv6(r.To) {
		return usualForIPv6 + 1
	}
	return r.Metric + 1
}

// dhcpMetric keeps the order of the default routes. It is 0 if the link has no rival.
func (c *carriedNetwork) dhcpMetric(place int) int {
	l := c.Links[place]
	hasRival := false
	for i, other := range c.Links {
		hasRival = hasRival || (i != place && (other.DHCP || hasDefault4(other)))
	}
	if !l.DHCP || (!hasRival && !c.hasOwnDHCPMetric) {
		return 0
	}
	if i := slices.IndexFunc(l.LeasedRoutes, isDefault4); i >= 0 {
		return max(l.LeasedRoutes[i].Metric, 1)
	}
	return unwantedDHCPMetric + place
}

// routesToWrite marks the gateways outside the link's subnets as on-link, which replaces the host routes to them.
func routesToWrite(l wire.HostLink) (routes []wire.LinkRoute) {
	isOutside := func(via netip.Addr) bool {
		isOnEveryLink := via.Is6() && via.IsLinkLocalUnicast()
		isUnknown := via.Is4() && l.DHCP && !slices.ContainsFunc(l.Leases, isIPv4)
		return via.IsValid() && !isOnEveryLink && !isUnknown && !subnetOf(l, via).IsValid()
	}
	for _, r := range l.Routes {
		to, _ := netip.ParsePrefix(r.To)
		if leadsToGateway(r, l.Routes) && isOutside(to.Addr()) {
			continue
		}
		r.OnLink = isOutside(addrOf(r.Via))
		if !hasAddress(l, addrOf(r.Source)) {
			r.Source = ""
		}
		routes = append(routes, r)
		// Some hosters route a server's own subnet through the gateway, because their switches isolate neighbours.
		// networkd adds such a route behind the kernel's route to the subnet, so only its two halves take effect.
		if r.Via != "" && r.Metric == 0 && to.Addr().Is4() && to.Bits() < 31 && subnetOf(l, to.Addr()).Masked() == to {
			for _, half := range halvesOf(to) {
				r.To = half
				if !slices.ContainsFunc(l.Routes, func(other wire.LinkRoute) bool { return other.To == half }) {
					routes = append(routes, r)
				}
			}
		}
	}
	return routes
}

// leadsToGateway reports whether r is a host route that puts the gateway of one of the routes on the link.
func leadsToGateway(r wire.LinkRoute, routes []wire.LinkRoute) bool {
	to, _ := netip.ParsePrefix(r.To)
	usesIt := func(other wire.LinkRoute) bool { return addrOf(other.Via) == to.Addr() }
	return r.Via == "" && to.IsSingleIP() && slices.ContainsFunc(routes, usesIt)
}

func halvesOf(network netip.Prefix) []string {
	upper, bits := network.Addr().As4(), network.Bits()
	upper[bits/8] |= 0x80 >> (bits % 8)
	return []string{fmt.Sprint(network.Addr(), "/", bits+1), fmt.Sprint(netip.AddrFrom4(upper), "/", bits+1)}
}

// linkTo returns the place of the link through which the address is reached, or -1.
func linkTo(links []wire.HostLink, addr netip.Addr) int {
	best, bestBits, bestMetric := -1, -1, 0
	for place, l := range links {
		routes := slices.Concat(l.Routes, l.LeasedRoutes)
		for _, address := range slices.Concat(l.Addresses, l.Leases) {
			routes = append(routes, wire.LinkRoute{To: address})
		}
		for _, r := range routes {
			to, _ := netip.ParsePrefix(r.To)
			if to.Contains(addr) && (to.Bits() > bestBits || (to.Bits() == bestBits && r.Metric < bestMetric)) {
				best, bestBits, bestMetric = place, to.Bits(), r.Metric
			}
		}
	}
	return best
}
