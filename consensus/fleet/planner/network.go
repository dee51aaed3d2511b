package planner

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/quirks"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// plannedNetwork is what a form means for one machine.
type plannedNetwork struct {
	links           []wire.Link
	notes, warnings []*wire.Finding
}

func planWithNetwork(m *planning.Machine, spec spec, img *planning.Image) (wire.Plan, error) {
	network, err := networkFor(spec.Settings, m, img)
	if err != nil {
		return wire.Plan{}, err
	}
	if len(network.links) == 0 {
		return planWithNetworkFile(m, spec, img)
	}
	spec.NetworkConfig = networkYAML(network.links, dialectOf(img))
	p, err := planDisks(m, spec, img)
	note(&p, network.notes...)
	warn(&p, network.warnings...)
	if img.System().Ignition() {
		p.FirstBoot.Links = network.links
	}
	return p, err
}

// networkFor has no links if the new OS gets the settings' network file, or plain DHCP.
func networkFor(set settings.Settings, m *planning.Machine, img *planning.Image) (p plannedNetwork, err error) {
	if carried := carriedFor(m, set); carried != nil {
		if err := carried.amend(set.Network, m); err != nil {
			return p, err
		}
		return carried.plan(m, img)
	}
	form := set.Network
	if form == nil && set.NetworkConfig == "" && m.IPv6Only && takesFirstBootData(img) {
		form = &settings.NetworkForm{} // only for this plan: the task's settings stay as they were given
	}
	if form == nil || m.Inventory == nil {
		return p, nil
	}
	return planNetwork(form, m, img)
}

// checkNetwork refuses a form or file for which the machine lacks an address. The machine need not have reported.
func checkNetwork(set settings.Settings, m *planning.Machine) error {
	if set.Network == nil {
		return checkNetworkFile(set, m)
	}
	if carried := carriedFor(m, set); carried != nil {
		return carried.amend(set.Network, m)
	}
	_, err := addressingOf(set.Network, m)
	return err
}

// planNetwork works out the network that a form alone gives a machine that has reported.
func planNetwork(f *settings.NetworkForm, m *planning.Machine, img *planning.Image) (p plannedNetwork, err error) {
	agentIsTooOld := img.System() == wire.ConfigCoreOS && m.Inventory.Version < wire.VersionIPv6
	if f.HasIPv6() && agentIsTooOld {
		return p, conflict(found("agent_without_ipv6", "machine", m.Name))
	}
	networks := networksOf(f, m)
	macs, nics := make([][]string, len(networks)), make([][]wire.NIC, len(networks))
	for place, n := range networks {
		if place == 0 && len(n.Cards) == 0 {
			n.Cards = []string{defaultNIC(f, m)}
		}
		nics[place], err = findCards(m, n.Cards)
		if err != nil {
			return p, err
		}
		macs[place] = macsOf(nics[place])
	}
	addressing, err := addressingOf(f, m)
	if err != nil {
		return p, err
	}
	if keepsAgentAddress(f, m) && slices.Contains(macs[0], m.AgentMAC) {
		p.keepAgentAddress(&addressing[0], m)
	}
	trunks, err := settings.FindTrunks(networks, macs)
	if err != nil {
		return p, errFormOn(m, err)
	}
	for _, t := range trunks {
		p.bondForTalos(t, networks, img)
		p.addCards(m, t, nics[t.Places[0]])
		p.addNetworks(t, networks, addressing)
	}
	if f.Static && f.Gateway != settings.None && !p.hasDefaultRoute() {
		p.warnings = append(p.warnings, found("no_gateway"))
	}
	if f.HasIPv6() && m.AgentIPv6 == "" && !slices.ContainsFunc(p.links, hasIPv4) {
		p.warnings = append(p.warnings, found("cannot_report_over_ipv6"))
	}
	if (f.Static || f.OnlyIPv6()) && len(m.DNS)+len(f.DNS) == 0 && !slices.ContainsFunc(p.links, usesDHCP) {
		p.warnings = append(p.warnings, found("no_name_server"))
	}
	p.warnings = append(p.warnings, droppedParts(p.links, m, img)...)
	return p, nil
}

// bondForTalos makes a bond of a card with a VLAN, which Talos could not find otherwise.
func (p *plannedNetwork) bondForTalos(t *settings.Trunk, networks []settings.FormNetwork, img *planning.Image) {
	hasVLAN := slices.ContainsFunc(t.Places, func(place int) bool { return networks[place].VLAN != 0 })
	if img.System() == wire.ConfigTalos && hasVLAN && t.Bond == "" {
		t.Bond = "active-backup"
		p.notes = append(p.notes, found("bond_of_one_card", "card", t.Cards[0]))
	}
}

// errFormOn reports a contradiction that only a machine's cards or record bring about.
func errFormOn(m *planning.Machine, err error) error {
	return conflict(found("networks_do_not_fit", "machine", m.Name, "error", err))
}

// networksOf is Networks with the gateways of the machine's record.
func networksOf(f *settings.NetworkForm, m *planning.Machine) []settings.FormNetwork {
	networks := f.Networks()
	if f.Static {
		networks[0].Gateway = cmp.Or(m.Gateway, networks[0].Gateway)
	}
	for i, n := range networks {
		if n.IPv6 != nil && n.IPv6.Label == "" {
			own := *n.IPv6
			own.Gateway = cmp.Or(m.Gateway6, own.Gateway)
			networks[i].IPv6 = &own
		}
	}
	return networks
}

// CardsByPlace returns the network cards in the order of their places. Places follow the PCI addresses,
// since the kernel's order can change from one boot to the next.
func CardsByPlace(inv *wire.Inventory) []wire.NIC {
	nics := slices.DeleteFunc(quirks.NICs(inv), func(n wire.NIC) bool { return !plain.ValidMAC(n.MAC) })
	slices.SortStableFunc(nics, func(a, b wire.NIC) int {
		const last = "~" // for cards that are not on the PCI bus
		return cmp.Or(cmp.Compare(cmp.Or(a.Bus, last), cmp.Or(b.Bus, last)), cmp.Compare(a.MAC, b.MAC))
	})
	return nics
}

// findCards returns the cards that the rules name.
func findCards(m *planning.Machine, rules []string) (cards []wire.NIC, err error) {
	nics := CardsByPlace(m.Inventory)
	for _, card := range rules {
		i := settings.CardPlace(card) - 1
		if i < 0 {
			mac := m.AgentMAC
			if card != "boot" {
				mac, _ = wire.ParseFullMAC(card) // check has accepted it
			}
			i = slices.IndexFunc(nics, func(n wire.NIC) bool { return n.MAC == mac })
		}
		if i < 0 || i >= len(nics) {
			return nil, conflict(found("no_such_card", "machine", m.Name, "card", card, "count", plain.Count(len(nics), "card"), "cards", strings.Join(quirks.MACs(m.Inventory), ", ")))
		}
		if slices.Contains(cards, nics[i]) {
			return nil, conflict(found("card_named_twice", "card", nics[i].MAC, "machine", m.Name))
		}
		cards = append(cards, nics[i])
	}
	return cards, nil
}

// addCards adds a trunk's cards and its bond. Names count on from the trunks before it.
func (p *plannedNetwork) addCards(m *planning.Machine, t *settings.Trunk, cards []wire.NIC) {
	var names []string
	bondMAC := cards[0].MAC
	for _, card := range cards {
		name := fmt.Sprint("nic", len(linksWhere(p.links, isCard))+1)
		names = append(names, name)
		p.links = append(p.links, wire.Link{Name: name, MAC: card.MAC, MTU: t.MTU})
		if card.MAC == m.AddressCard {
			bondMAC = card.MAC // DHCP knows the machine by it
		}
		if !card.Link && card.MAC != m.AgentMAC {
			p.warnings = append(p.warnings, found("no_link", "card", card.MAC))
		}
	}
	if t.Bond != "" {
		p.links = append(p.links, wire.Link{Name: fmt.Sprint("bond", len(linksWhere(p.links, isBond))), MAC: bondMAC, MTU: t.MTU,
			Bond: &wire.LinkBond{Cards: names, Mode: t.Bond, LACPRate: t.LACPRate, Hash: t.Hash}})
	}
}

// addNetworks puts a trunk's networks on the link that was added last.
func (p *plannedNetwork) addNetworks(t *settings.Trunk, networks []settings.FormNetwork, addressing []wire.Link) {
	top := len(p.links) - 1
	vlanMTU := t.MTU
	if networks[t.Places[0]].LinkMTU != 0 { // it only makes room for the VLANs that ask for more
		vlanMTU = min(t.MTU, ethernetMTU)
	}
	for _, place := range t.Places {
		n, link := networks[place], addressing[place]
		if n.VLAN == 0 {
			hasAddress := link.DHCP || len(link.Addresses) > 0
			if hasAddress && n.MTU == 0 && t.MTU > vlanMTU && len(t.Places) > 1 {
				p.warnings = append(p.warnings, found("untagged_gets_link_mtu", "network", place+1, "mtu", t.MTU))
			}
			link.Name, link.MAC, link.Bond, link.MTU = p.links[top].Name, p.links[top].MAC, p.links[top].Bond, cmp.Or(t.MTU, n.MTU)
			p.links[top] = link
			continue
		}
		parent := p.links[top].Name
		link.Name, link.VLAN, link.MTU = fmt.Sprint(parent, ".", n.VLAN), &wire.LinkVLAN{ID: n.VLAN, Parent: parent}, cmp.Or(n.MTU, vlanMTU)
		p.links = append(p.links, link)
	}
}

func isCard(l wire.Link) bool   { return l.Bond == nil && l.VLAN == nil }
func isBond(l wire.Link) bool   { return l.Bond != nil }
func isVLAN(l wire.Link) bool   { return l.VLAN != nil }
func usesDHCP(l wire.Link) bool { return l.DHCP }

func hasIPv4(l wire.Link) bool {
	return l.DHCP || slices.ContainsFunc(l.Addresses, func(address string) bool { return !strings.Contains(address, ":") })
}

func isIPv6Only(l wire.Link) bool { return !hasIPv4(l) && (l.DHCP6 || len(l.Addresses) > 0) }

func linksWhere(links []wire.Link, is func(wire.Link) bool) []wire.Link {
	return slices.DeleteFunc(slices.Clone(links), func(l wire.Link) bool { return !is(l) })
}

func anyRoute(links []wire.Link, is func(wire.LinkRoute) bool) bool {
	return slices.ContainsFunc(links, hasRoute(is))
}

func (p *plannedNetwork) hasDefaultRoute() bool {
	return slices.ContainsFunc(p.links, usesDHCP) || anyRoute(p.links, func(r wire.LinkRoute) bool { return r.To == settings.DefaultRoute })
}

// addressingOf returns the address, routes and name servers of each network, as links without names.
// The machine need not have reported.
func addressingOf(f *settings.NetworkForm, m *planning.Machine) ([]wire.Link, error) {
	networks := networksOf(f, m)
	links := make([]wire.Link, len(networks))
	taken := map[netip.Addr]int{}
	for place, n := range networks {
		link := wire.Link{DHCP: n.DHCP, DHCPMetric: n.DHCPMetric(place)}
		addresses, err := addressesOn(n, place, m)
		if err != nil {
			return nil, err
		}
		for _, address := range addresses {
			label := n.Label
			if address.Addr().Is6() {
				label = cmp.Or(n.IPv6.Label, "address6")
			}
			if other, isTaken := taken[address.Addr()]; isTaken {
				return nil, conflict(found("address_on_two_networks", "machine", m.Name, "address", address.Addr(), "network", other+1, "other_network", place+1, "label", label))
			}
			taken[address.Addr()] = place
			link.Addresses = append(link.Addresses, address.String())
		}
		link.Routes, err = routesFrom(n, m, addresses)
		if err != nil {
			return nil, err
		}
		links[place] = link
	}
	links[0].DNS = m.DNS
	if len(m.DNS) == 0 {
		links[0].DNS = settings.WithoutNone(f.DNS)
	}
	links[0].Search = settings.WithoutNone(f.Search)
	if err := settings.CheckDistinctRoutes(networks); err != nil {
		return nil, errFormOn(m, err)
	}
	return links, nil
}

// addressesOn returns the static addresses that the machine has on a network, and an error if it lacks one.
func addressesOn(n settings.FormNetwork, place int, m *planning.Machine) (addresses []netip.Prefix, lacking error) {
	add := func(address netip.Prefix, err error) {
		lacking = cmp.Or(lacking, err)
		if err == nil {
			addresses = append(addresses, address)
		}
	}
	if n.IsStatic(place) {
		add(addressOf(n, m))
	}
	if n.IPv6 != nil {
		add(address6Of(n.IPv6, m))
	}
	return addresses, lacking
}

func address6Of(form *settings.FormIPv6, m *planning.Machine) (netip.Prefix, error) {
	text := m.Address6
	if form.Label != "" {
		text = m.Labels[form.Label]
	}
	address, isHost := settings.ParseHost6(text, cmp.Or(form.Prefix, 64))
	switch {
	case text == "" && form.Label != "":
		return address, conflict(found("no_address_label", "machine", m.Name, "label", form.Label))
	case text == "":
		return address, conflict(found("no_ipv6_address", "machine", m.Name))
	case !isHost:
		return address, conflict(found("no_ipv6_host", "machine", m.Name, "label", form.Label, "value", text))
	}
	return address, nil
}

// addressOf returns the machine's IPv4 address on a static network.
func addressOf(n settings.FormNetwork, m *planning.Machine) (netip.Prefix, error) {
	if n.Label != "" {
		return addressInLabel(n, m)
	}
	text := m.Address
	if text == "" && m.Address6 != "" {
		return netip.Prefix{}, conflict(found("only_address6", "machine", m.Name))
	}
	if text == "" {
		return netip.Prefix{}, conflict(found("no_address", "machine", m.Name))
	}
	address, err := netip.ParsePrefix(withPrefix(n, text))
	if err != nil {
		return address, conflict(found("address_without_prefix", "machine", m.Name, "address", text))
	}
	return address, nil
}

func withPrefix(n settings.FormNetwork, address string) string {
	if strings.Contains(address, "/") || n.Prefix == 0 {
		return address
	}
	return address + "/" + strconv.Itoa(n.Prefix)
}

func addressInLabel(n settings.FormNetwork, m *planning.Machine) (netip.Prefix, error) {
	text := m.Labels[n.Label]
	address, _ := netip.ParsePrefix(withPrefix(n, text))
	bare, _ := netip.ParseAddr(text)
	switch host := address.Addr(); {
	case text == "":
		return address, conflict(found("no_address_label", "machine", m.Name, "label", n.Label))
	case bare.Is4() && n.Prefix == 0:
		return address, conflict(found("label_without_prefix", "label", n.Label, "machine", m.Name, "address", text))
	case !host.Is4() || !host.IsGlobalUnicast() || address.Bits() == 0:
		return address, conflict(found("label_is_no_address", "label", n.Label, "machine", m.Name, "value", text))
	case plain.IsNetworkEnd(address.String(), host):
		return address, conflict(found("label_is_network_end", "label", n.Label, "machine", m.Name, "network", address.Masked()))
	}
	return address, nil
}

// routesFrom returns the network's routes for a machine with those static addresses.
// A gateway outside the prefix is most often a typing error, so it takes a /32 or the word on-link.
func routesFrom(n settings.FormNetwork, m *planning.Machine, addresses []netip.Prefix) (routes []wire.LinkRoute, err error) {
	for _, r := range n.AllRoutes() {
		via, _ := netip.ParseAddr(r.Via)                       // checked with the form or the record
		if via.IsUnspecified() && r.Destination().Bits() > 0 { // a served route to a subnet on the same link
			routes = append(routes, wire.LinkRoute{To: r.Destination().String()})
			continue
		}
		var address netip.Prefix // not valid with DHCP
		for _, own := range addresses {
			if own.Addr().Is6() == via.Is6() {
				address = own
			}
		}
		isOnEveryLink := via.Is6() && via.IsLinkLocalUnicast()
		outside := address.IsValid() && !address.Contains(via) && !isOnEveryLink
		mayBeOutside := r.OnLink || address.IsSingleIP()
		isNoHost := via.Is4() && address.Contains(via) && plain.IsNetworkEnd(address.String(), via)
		switch {
		case via == address.Addr(), isNoHost, outside && !settings.IsRouter(via) && !settings.IsRouter6(via):
			return nil, conflict(found("gateway_unreachable", "machine", m.Name, "gateway", via, "address", address))
		case outside && !mayBeOutside:
			return nil, conflict(found("gateway_outside_prefix", "machine", m.Name, "gateway", via, "address", address))
		}
		routes = append(routes, wire.LinkRoute{To: r.Destination().String(), Via: via.String(), OnLink: outside, Metric: r.Metric})
	}
	return routes, nil
}

// StaticAddresses lists the addresses that the form gives the machine, without those that it lacks. The
// form may be nil.
func StaticAddresses(f *settings.NetworkForm, m *planning.Machine) (addresses []string) {
	if f == nil {
		return nil
	}
	if carriedFor(m, settings.Settings{Network: f}) != nil {
		for _, l := range LinksOn(f, m) {
			for _, address := range l.Addresses {
				addresses = append(addresses, addrOf(address).String())
			}
		}
		return addresses
	}
	for place, n := range WithPrefixes(f, m, anyLength).Networks() {
		own, _ := addressesOn(n, place, m)
		for _, address := range own {
			addresses = append(addresses, address.Addr().String())
		}
	}
	return addresses
}

// LinksOn returns the links that the form gives a machine, or nil if it gives it none. An address without a prefix
// length counts as a /32. The form may be nil.
func LinksOn(f *settings.NetworkForm, m *planning.Machine) []wire.Link {
	if f == nil || m.Inventory == nil {
		return nil
	}
	p, err := networkFor(settings.Settings{Network: WithPrefixes(f, m, anyLength)}, m, &planning.Image{})
	if err != nil {
		return nil
	}
	return p.links
}
