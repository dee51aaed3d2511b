package hostlist

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// MAAS lists addresses in the links of an interface. That may be a bond, a bridge or a VLAN, whose parents lead to
// the NICs.

// maasMachine collects the network settings of a machine.
type maasMachine struct {
	*reader
	byName map[string]node
	links  links
	host   Host
	dns    map[string][]node // by address
}

// useMAASLinks replaces the leaves that hold a MAAS machine's addresses with leaves that say what they mean.
func (w *walker) useMAASLinks(entry node) {
	boot, set := entry.get("boot_interface"), entry.get("interface_set").children
	hasLinks := func(n node) bool { return n.get("links").isList }
	isMapped := func(l leaf) bool { return l.isMapped && (l.field == "address" || l.field == "macs") }
	if (!hasLinks(boot) && !slices.ContainsFunc(set, hasLinks)) || slices.ContainsFunc(w.leaves, isMapped) {
		return
	}
	m := &maasMachine{reader: w.reader, byName: map[string]node{}, dns: map[string][]node{}}
	m.readInterfaces(boot, set)
	if unused := m.links.applyTo(&m.host); len(unused) > 0 {
		w.warn("line %d: skipped extra IP addresses because each NIC can have only one: %s", entry.line, quoteAll(unused))
	}
	h := m.host
	w.leaves = slices.DeleteFunc(w.leaves, func(l leaf) bool {
		isReplaced := l.name == "ip_addresses" || strings.Contains(l.name, ".links.")
		return isReplaced && h.Address != "" && w.ruleFor(l.name) == nil && (h.Address6 != "" || !isIPv6(l.value))
	})
	add := func(name, field, value string) {
		w.leaves = append(w.leaves, leaf{cell: cell{name, value}, column: column{field: field, rank: -1}})
	}
	add("links.mac_address", "macs", strings.Join(h.MACs, " "))
	add("links.parents", "bond_macs", h.BondMACs)
	add("links.ip_address", "address", h.Address)
	add("links.subnet.gateway_ip", "gateway", h.Gateway)
	add("links.ip_address (IPv6)", "address6", h.Address6)
	add("links.subnet.gateway_ip (IPv6)", "gateway6", h.Gateway6)
	for _, server := range m.dns[h.Address] {
		add("links.subnet.dns_servers", "dns", server.text)
	}
	for _, mac := range slices.Sorted(maps.Keys(h.OtherAddresses)) {
		add("links.ip_address"+otherSuffix, "other_addresses", mac+"="+h.OtherAddresses[mac])
	}
}

func (m *maasMachine) readInterfaces(boot node, set []node) {
	for _, n := range set {
		m.byName[n.get("name").text] = n
	}
	if macs := m.nicsOf(boot, 0); len(macs) > 0 {
		m.links.add(link{macs: macs})
	}
	// A NIC has one address here, which should be the untagged one.
	for _, vlans := range []bool{false, true} {
		for _, n := range append([]node{boot}, set...) {
			if (n.get("type").text == "vlan") == vlans {
				m.readInterface(n)
			}
		}
	}
}

func (m *maasMachine) readInterface(n node) {
	macs := m.nicsOf(n, 0)
	if len(macs) == 0 || len(macs) > maxParts || !m.step(len(m.links.all)*len(macs)) { // a bridge of containers has no NIC
		return
	}
	if n.get("type").text == "bond" {
		m.links.add(link{macs: macs})
	}
	addresses := n.get("links").children
	if slices.ContainsFunc(addresses, func(l node) bool { return l.get("mode").text == "dhcp" }) {
		addresses = slices.Concat(addresses, n.get("discovered").children)
	}
	for _, l := range addresses {
		ip, subnet := l.get("ip_address").text, l.get("subnet")
		_, bits, _ := strings.Cut(subnet.get("cidr").text, "/")
		address := strings.TrimSuffix(ip+"/"+bits, "/")
		switch {
		case ip == "" || !m.step(len(m.links.all)*len(macs)):
		case !isIPv6(ip):
			m.links.add(link{macs: macs, address: address, gateway: subnet.get("gateway_ip").text})
			m.dns[address] = subnet.get("dns_servers").children
		case m.host.Address6 == "":
			m.host.Address6, m.host.Gateway6 = address, subnet.get("gateway_ip").text
		}
	}
}

// nicsOf returns the MACs of the NICs below an interface, and a bond's or bridge's own if it has another.
func (m *maasMachine) nicsOf(n node, depth int) (macs []string) {
	const deepest = 4 // a VLAN on a bridge on a bond of NICs
	if depth > deepest || !m.spend(len(n.children)) {
		return nil
	}
	for _, parent := range n.get("parents").children {
		macs = append(macs, m.nicsOf(m.byName[parent.text], depth+1)...)
	}
	own, err := parseMAC(n.get("mac_address").text)
	isNIC := cmp.Or(n.get("type").text, "physical") == "physical"
	if err == nil && (isNIC || len(n.get("parents").children) > 0) {
		macs = append(macs, own)
	}
	return unique(macs)
}
