package planner

import (
	"cmp"
	"net/netip"
	"reflect"
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// A machine that came in without PXE keeps its network: all that was read over SSH, or the one link of its boot
// ISO. A network form amends that network, unless it gives the machine another address. The result must not depend
// on anything that the booted agent reports differently, such as the kernel's names or the state of links.

// carriedNetwork is a copy of the machine's present network, which a form may change.
type carriedNetwork struct {
	wire.HostNetwork
	// first is the place in Links of the form's first network.
	first int
	// added are the routes of the form, and hasOwnDHCPMetric says that it sets the metric of DHCP's routes.
	added            []wire.LinkRoute
	hasOwnDHCPMetric bool
	hasOwnSearch     bool // the form sets the search domains
}

// presentNetwork returns nil for a machine that was netbooted. Its first link is the one that leads to the node.
func presentNetwork(m *planning.Machine) *carriedNetwork {
	u := uplinkOf(m)
	if u == nil {
		return nil
	}
	toNode := linkOfUplink(u, m)
	host := m.Inventory.HostNetwork()
	if host == nil {
		return &carriedNetwork{HostNetwork: wire.HostNetwork{Links: []wire.HostLink{toNode}, DNS: u.DNS}}
	}
	c := &carriedNetwork{HostNetwork: *host}
	c.Links = nil
	nics := CardsByPlace(m.Inventory)
	isNoNIC := func(mac string) bool {
		return !slices.ContainsFunc(nics, func(n wire.NIC) bool { return n.MAC == mac })
	}
	for _, l := range host.Links {
		l.Addresses, l.Routes = slices.Clone(l.Addresses), slices.Clone(l.Routes)
		switch {
		case isSameLink(l, toNode):
			if !hasDefault4(l) { // the new OS has to report, whoever made the route to the node
				l.Routes = withMissingRoutes(l.Routes, u.Routes)
			}
			c.Links = slices.Insert(c.Links, 0, l)
		case !slices.ContainsFunc(l.Cards, isNoNIC): // otherwise it leads to the BMC
			c.Links = append(c.Links, l)
		}
	}
	if len(c.Links) == 0 || !isSameLink(c.Links[0], toNode) {
		c.Links = slices.Insert(c.Links, 0, toNode)
	}
	return c
}

func linkOfUplink(u *wire.Uplink, m *planning.Machine) wire.HostLink {
	l := wire.HostLink{Cards: u.Cards, Bond: u.Bond, Hash: u.Hash, VLAN: u.VLAN, MTU: u.MTU, DHCP: u.Address == ""}
	if len(l.Cards) == 0 {
		l.Cards = []string{m.AgentMAC}
	}
	if u.Address != "" {
		l.Addresses = []string{u.Address}
	}
	l.Routes = withMissingRoutes(nil, u.AllRoutes())
	return l
}

func withMissingRoutes(routes, more []wire.LinkRoute) []wire.LinkRoute {
	for _, r := range more {
		if !slices.ContainsFunc(routes, func(other wire.LinkRoute) bool { return other.To == r.To }) {
			routes = append(routes, wire.LinkRoute{To: r.To, Via: r.Via})
		}
	}
	return routes
}

// carriedFor returns the network that the new OS starts from, or nil if the settings alone decide.
func carriedFor(m *planning.Machine, set settings.Settings) *carriedNetwork {
	c := presentNetwork(m)
	if c == nil || set.NetworkConfig != "" {
		return nil
	}
	u := uplinkOf(m)
	isPlainDHCP := u.Address == "" && u.Bond == "" && u.VLAN == 0 && len(u.Routes) == 0
	if isPlainDHCP && m.Inventory.HostNetwork() == nil {
		return nil
	}
	if set.Network != nil {
		c.first = c.linkOfForm(set.Network, m)
	}
	if c.first < 0 {
		return nil
	}
	return c
}

// linkOfForm returns the link that a form's first network amends, or -1 if the form asks for another address.
func (c *carriedNetwork) linkOfForm(f *settings.NetworkForm, m *planning.Machine) int {
	if f.OnlyIPv6() {
		return -1
	}
	if f.Static && m.Address != "" {
		return linkWith(c.Links, addrOf(m.Address))
	}
	cards := c.Links[0].Cards
	if len(f.Cards) > 0 {
		cards = cardsOf(m, f)
	}
	sharesCards := func(l wire.HostLink) bool { return overlap(l.Cards, cards) }
	place := slices.IndexFunc(c.Links, func(l wire.HostLink) bool { return sharesCards(l) && l.VLAN == f.VLAN })
	if f.VLAN == 0 && (len(f.Cards) == 0 || place < 0) {
		place = slices.IndexFunc(c.Links, sharesCards)
	}
	asksForDHCP := f.DHCP || reflect.ValueOf(*f).IsZero() // an empty form says nothing else
	switch {
	case f.Static:
		return max(place, 0) // the address moves to the link of the form
	case place >= 0 && asksForDHCP && !c.Links[place].DHCP:
		return -1
	}
	return place
}

// KeepsNetwork reports whether the new OS gets the machine's present network, possibly amended by the settings.
func KeepsNetwork(m *planning.Machine, set settings.Settings) bool {
	hasNone := set.Network == nil && set.NetworkConfig == ""
	return carriedFor(m, set) != nil || (hasNone && uplinkOf(m) != nil)
}

// KeepsStaticAddress reports whether the form's first network amends a link that has a static IPv4 address.
func KeepsStaticAddress(m *planning.Machine, f *settings.NetworkForm) bool {
	c := carriedFor(m, settings.Settings{Network: f})
	return c != nil && slices.ContainsFunc(c.Links[c.first].Addresses, isIPv4)
}

// addrOf reads an address with or without a prefix length. Other text gives the zero address.
func addrOf(text string) netip.Addr {
	if prefix, err := netip.ParsePrefix(text); err == nil {
		return prefix.Addr()
	}
	addr, _ := netip.ParseAddr(text)
	return addr
}

func isIPv4(text string) bool { return addrOf(text).Is4() }
func isIPv6(text string) bool { return addrOf(text).Is6() }

func hasAddress(l wire.HostLink, addr netip.Addr) bool {
	return slices.ContainsFunc(slices.Concat(l.Addresses, l.Leases), func(text string) bool { return addrOf(text) == addr })
}

// linkWith returns the place of the link that has the address, or -1.
func linkWith(links []wire.HostLink, addr netip.Addr) int {
	return slices.IndexFunc(links, func(l wire.HostLink) bool { return hasAddress(l, addr) })
}

// subnetOf returns the link's address whose subnet contains addr. It is not valid if there is none.
func subnetOf(l wire.HostLink, addr netip.Addr) netip.Prefix {
	for _, text := range slices.Concat(l.Addresses, l.Leases) {
		if prefix, _ := netip.ParsePrefix(text); prefix.Contains(addr) {
			return prefix
		}
	}
	return netip.Prefix{}
}

func isDefault4(r wire.LinkRoute) bool { return r.To == settings.DefaultRoute }

func hasDefault4(l wire.HostLink) bool {
	return slices.ContainsFunc(slices.Concat(l.Routes, l.LeasedRoutes), isDefault4)
}

func overlap(a, b []string) bool {
	return slices.ContainsFunc(a, func(mac string) bool { return slices.Contains(b, mac) })
}

func sameCards(a, b []string) bool {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}

func isSameLink(a, b wire.HostLink) bool { return a.VLAN == b.VLAN && sameCards(a.Cards, b.Cards) }

func mtuOf(l wire.HostLink) int { return cmp.Or(l.MTU, ethernetMTU) }

const ethernetMTU = 1500
