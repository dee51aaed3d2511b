package planner

import (
	"cmp"
	"net/netip"
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// amend applies a form, which may be nil, and the DNS servers of the machine's record.
func (c *carriedNetwork) amend(f *settings.NetworkForm, m *planning.Machine) error {
	if f != nil && len(f.DNS) > 0 {
		c.DNS, c.LeasedDNS = settings.WithoutNone(f.DNS), false
	}
	if len(m.DNS) > 0 {
		c.DNS, c.LeasedDNS = m.DNS, false
	}
	if f == nil {
		return nil
	}
	if len(f.Search) > 0 {
		c.Search = settings.WithoutNone(f.Search)
		c.hasOwnSearch = true
	}
	at := c.first
	var withLinkMTU []string // NICs whose MTU only makes room for the VLANs that ask for more
	for place, n := range networksOf(f, m) {
		cards := c.Links[at].Cards // of the network before it
		if len(n.Cards) > 0 {
			nics, err := findCards(m, n.Cards)
			if err != nil {
				return err
			}
			cards = macsOf(nics)
		}
		if place > 0 {
			mtu := c.mtuOfCards(cards)
			if n.VLAN != 0 && overlap(cards, withLinkMTU) {
				mtu = min(mtu, ethernetMTU)
			}
			at = c.findOrAdd(wire.HostLink{Cards: cards, VLAN: n.VLAN, MTU: mtu})
		}
		if n.LinkMTU != 0 {
			withLinkMTU = append(withLinkMTU, cards...)
		}
		at = c.amendDevice(at, n, cards)
		if err := c.amendAddresses(at, n, place, m); err != nil {
			return err
		}
		if place == 0 && f.Gateway == settings.None {
			c.Links[at].Routes = slices.DeleteFunc(c.Links[at].Routes, isDefault4)
		}
		if err := c.amendRoutes(at, n, m); err != nil {
			return err
		}
	}
	return nil
}

func macsOf(nics []wire.NIC) (macs []string) {
	for _, nic := range nics {
		macs = append(macs, nic.MAC)
	}
	return macs
}

func (c *carriedNetwork) findOrAdd(l wire.HostLink) int {
	place := slices.IndexFunc(c.Links, func(other wire.HostLink) bool { return isSameLink(l, other) })
	if place >= 0 {
		return place
	}
	c.Links = append(c.Links, l)
	return len(c.Links) - 1
}

// mtuOfCards returns the largest MTU of the links on these NICs, or 0 if there are no such links.
func (c *carriedNetwork) mtuOfCards(cards []string) (mtu int) {
	for _, l := range c.Links {
		if sameCards(l.Cards, cards) {
			mtu = max(mtu, mtuOf(l))
		}
	}
	return mtu
}

// amendDevice moves a link to the given NICs and applies the network's bond, VLAN and MTU. It removes conflicting
// links, and so returns the link's new index.
func (c *carriedNetwork) amendDevice(at int, n settings.FormNetwork, cards []string) int {
	was := c.Links[at]
	device := wire.HostLink{Cards: cards}
	if i := slices.IndexFunc(c.Links, func(l wire.HostLink) bool { return sameCards(l.Cards, cards) }); i >= 0 {
		device = c.Links[i]
	} else if i := slices.Index(cards, was.Cards[0]); i > 0 { // a new bond keeps the MAC that the switch knows
		device.Cards = slices.Concat(cards[i:i+1], cards[:i], cards[i+1:])
	}
	if n.Bond != "" && n.Bond != device.Bond {
		device.Bond, device.LACPRate, device.Hash = n.Bond, "", ""
	}
	isRebuilt := overlap(was.Cards, cards) // then its other VLANs follow
	for i := range c.Links {
		l := &c.Links[i]
		if i != at && !sameCards(l.Cards, cards) && (!isRebuilt || !sameCards(l.Cards, was.Cards)) {
			continue
		}
		l.Cards, l.Bond = device.Cards, device.Bond
		l.LACPRate = cmp.Or(n.LACPRate, device.LACPRate)
		l.Hash = cmp.Or(n.Hash, device.Hash)
		switch {
		case i == at:
			l.VLAN = cmp.Or(n.VLAN, l.VLAN)
			l.MTU = cmp.Or(n.MTU, l.MTU)
		case n.MTU != 0 && cmp.Or(n.VLAN, was.VLAN) == 0: // a VLAN cannot exceed the link beneath it
			l.MTU = min(mtuOf(*l), n.MTU)
		}
	}
	if n.LinkMTU != 0 && c.Links[at].VLAN != 0 {
		place := c.findOrAdd(wire.HostLink{Cards: device.Cards})
		c.Links[place].MTU = n.LinkMTU
	}
	return c.removeRivals(at)
}

// removeRivals removes the links that make conflicting use of a link's NICs, and returns the link's new index.
func (c *carriedNetwork) removeRivals(at int) (place int) {
	winner := c.Links[at]
	var kept []wire.HostLink
	for i, l := range c.Links {
		isRival := overlap(l.Cards, winner.Cards) && (!sameCards(l.Cards, winner.Cards) || l.VLAN == winner.VLAN)
		if i == at {
			place = len(kept)
		}
		if i == at || !isRival {
			kept = append(kept, l)
		}
	}
	c.Links = kept
	return place
}

// amendAddresses adds the network's addresses to a link. Where the record has none, the link's own count.
func (c *carriedNetwork) amendAddresses(at int, n settings.FormNetwork, place int, m *planning.Machine) error {
	l := &c.Links[at]
	if place > 0 && n.DHCP {
		l.DHCP = true
	}
	if place == 0 && n.IsStatic(place) {
		c.pinLease(l)
		own := slices.IndexFunc(l.Addresses, func(text string) bool {
			return isIPv4(text) && (m.Address == "" || addrOf(text) == addrOf(m.Address))
		})
		if own < 0 {
			return conflict(found("no_address", "machine", m.Name))
		}
		if asked, err := netip.ParsePrefix(m.Address); err == nil {
			l.Addresses[own] = asked.String()
		}
	}
	if n.Label != "" {
		address, err := addressInLabel(n, m)
		if err != nil {
			return err
		}
		c.assign(at, address)
	}
	hasOwnIPv6 := slices.ContainsFunc(c.Links, func(l wire.HostLink) bool { return slices.ContainsFunc(l.Addresses, isIPv6) })
	if n.IPv6 == nil || (n.IPv6.Label == "" && m.Address6 == "" && hasOwnIPv6) {
		return nil
	}
	address, err := address6Of(n.IPv6, m)
	if err == nil {
		c.assign(at, address)
	}
	return err
}

// pinLease makes what DHCP has given a link static.
func (c *carriedNetwork) pinLease(l *wire.HostLink) {
	if !l.DHCP {
		return
	}
	l.DHCP, c.LeasedDNS = false, false
	l.Addresses = append(slices.DeleteFunc(slices.Clone(l.Leases), isIPv6), l.Addresses...)
	l.Routes = append(l.Routes, slices.DeleteFunc(slices.Clone(l.LeasedRoutes), func(r wire.LinkRoute) bool { return isIPv6(r.To) })...)
	l.Leases = slices.DeleteFunc(slices.Clone(l.Leases), isIPv4)
	l.LeasedRoutes = slices.DeleteFunc(slices.Clone(l.LeasedRoutes), func(r wire.LinkRoute) bool { return isIPv4(r.To) })
}

// assign makes an address the first of a link, and takes it from any link that has it.
func (c *carriedNetwork) assign(at int, address netip.Prefix) {
	for i := range c.Links {
		c.Links[i].Addresses = slices.DeleteFunc(c.Links[i].Addresses, func(text string) bool { return addrOf(text) == address.Addr() })
	}
	c.Links[at].Addresses = slices.Insert(c.Links[at].Addresses, 0, address.String())
}

// amendRoutes adds the network's routes, each to the link that reaches its gateway. They replace the carried routes
// to the same destination that are on that link or have the same metric.
func (c *carriedNetwork) amendRoutes(at int, n settings.FormNetwork, m *planning.Machine) error {
	if n.Metric != 0 {
		c.Links[at].Routes = withDefaultMetric(c.Links[at].Routes, n.Metric)
		if c.Links[at].DHCP {
			c.Links[at].LeasedRoutes = withDefaultMetric(withMissingRoutes(slices.Clone(c.Links[at].LeasedRoutes), anyDefault4), n.Metric)
			c.hasOwnDHCPMetric = true
		}
	}
	for _, asked := range n.AllRoutes() {
		via := addrOf(asked.Via)
		place := c.linkOfGateway(via, at)
		isInUse := slices.ContainsFunc(c.Links[place].Routes, func(r wire.LinkRoute) bool { return addrOf(r.Via) == via })
		asked.OnLink = asked.OnLink || isInUse
		one := settings.FormNetwork{NetworkOptions: settings.NetworkOptions{Routes: []settings.FormRoute{asked}}}
		routes, err := routesFrom(one, m, sourcesFor(c.Links[place], via))
		if err != nil {
			return err
		}
		for i := range c.Links {
			c.Links[i].Routes = slices.DeleteFunc(c.Links[i].Routes, func(r wire.LinkRoute) bool {
				return r.To == routes[0].To && (i == place || r.Metric == asked.Metric) && !slices.Contains(c.added, r)
			})
		}
		c.Links[place].Routes = append(c.Links[place].Routes, routes[0])
		c.added = append(c.added, routes[0])
	}
	return nil
}

var anyDefault4 = []wire.LinkRoute{{To: settings.DefaultRoute}}

func withDefaultMetric(routes []wire.LinkRoute, metric int) []wire.LinkRoute {
	for i, r := range routes {
		if r.IsDefault() {
			routes[i].Metric = metric
		}
	}
	return routes
}

// linkOfGateway prefers a link whose subnet has the gateway, then the link at usual if it has the gateway's family.
func (c *carriedNetwork) linkOfGateway(via netip.Addr, usual int) int {
	hasSubnet := func(l wire.HostLink) bool { return subnetOf(l, via).IsValid() }
	hasFamily := func(l wire.HostLink) bool { return len(sourcesFor(l, via)) > 0 || (l.DHCP && via.Is4()) }
	for _, fits := range []func(wire.HostLink) bool{hasSubnet, hasFamily} {
		if fits(c.Links[usual]) {
			return usual
		}
		if place := slices.IndexFunc(c.Links, fits); place >= 0 {
			return place
		}
	}
	return usual
}

// sourcesFor returns the static address from which a link would reach a gateway, if it has one.
func sourcesFor(l wire.HostLink, via netip.Addr) []netip.Prefix {
	if subnet := subnetOf(l, via); subnet.IsValid() {
		return []netip.Prefix{subnet}
	}
	for _, text := range l.Addresses {
		if prefix, _ := netip.ParsePrefix(text); prefix.Addr().Is4() == via.Is4() {
			return []netip.Prefix{prefix}
		}
	}
	return nil
}
