package fleet

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
)

// The YAML written here is part of a plan's hash, so changing a byte of it needs a new Level.

// NetworkForm describes a network setup without naming one machine's cards or address.
type NetworkForm struct {
	Cards  []string `json:"cards,omitempty"`  // "boot", a place counted from "1", or a MAC
	Bond   string   `json:"bond,omitempty"`   // the mode, for several cards
	VLAN   int      `json:"vlan,omitempty"`   // 0 for none
	Static bool     `json:"static,omitempty"` // use the address in the machine's record, not DHCP
	// Prefix, Gateway and DNS serve machines whose record has none.
	Prefix  int      `json:"prefix,omitempty"`
	Gateway string   `json:"gateway,omitempty"`
	DNS     []string `json:"dns,omitempty"`
}

func (f *NetworkForm) check() error {
	gateway, _ := netip.ParseAddr(f.Gateway)
	switch {
	case len(f.Cards) > maxFormList || len(f.DNS) > maxFormList:
		return invalid("network", "a network has at most %d cards and %[1]d DNS servers", maxFormList)
	case (f.Bond != "" || len(f.Cards) > 1) && !slices.Contains(bondModes, f.Bond):
		return invalid("network.bond", "a bond of several cards needs one of these modes: %s", strings.Join(bondModes, ", "))
	case f.Bond != "" && len(f.Cards) == 0:
		return invalid("network.cards", "name the cards of the bond, such as 1 and 2")
	case f.VLAN < 0 || f.VLAN > 4094:
		return invalid("network.vlan", "VLAN %d: use a number from 1 to 4094", f.VLAN)
	case f.Prefix < 0 || f.Prefix > 32:
		return invalid("network.prefix", "prefix length %d: use a number from 1 to 32", f.Prefix)
	case f.Gateway != "" && !gateway.Is4():
		return invalid("network.gateway", "gateway %.50q is not an IPv4 address", f.Gateway)
	case !f.Static && (f.Gateway != "" || f.Prefix != 0):
		return invalid("network.static", "DHCP sets the gateway and the prefix length: leave them out, or use static addresses")
	}
	for _, card := range f.Cards {
		_, err := wire.ParseFullMAC(card)
		if card != "boot" && cardPlace(card) == 0 && (err != nil || len(card) > maxSetting) {
			return invalid("network.cards", "card %.50q: give boot, a place such as 1, or a MAC; names differ from one system to the next", card)
		}
	}
	for _, server := range f.DNS {
		if addr, err := netip.ParseAddr(server); err != nil || addr.Zone() != "" {
			return invalid("network.dns", "DNS server %.50q is not an IP address", server)
		}
	}
	return nil
}

// cardPlace returns the place that a card is named by, or 0. A MAC may be all digits too.
func cardPlace(card string) int {
	if n, err := strconv.Atoi(card); err == nil && n > 0 && len(card) <= 3 {
		return n
	}
	return 0
}

// cards finds the form's cards in the inventory. Places follow the PCI addresses, since the kernel's
// order can change from one boot to the next.
func (f *NetworkForm) cards(m *Machine) (found []wire.NIC, err error) {
	nics := slices.DeleteFunc(slices.Clone(m.Inventory.NICs), func(n wire.NIC) bool { return !validMAC(n.MAC) })
	slices.SortStableFunc(nics, func(a, b wire.NIC) int {
		const last = "~" // for cards that are not on the PCI bus, such as a BMC's
		return cmp.Or(cmp.Compare(cmp.Or(a.Bus, last), cmp.Or(b.Bus, last)), cmp.Compare(a.MAC, b.MAC))
	})
	wanted := f.Cards
	if len(wanted) == 0 {
		wanted = []string{cmp.Or(m.AddressCard(), "boot")}
	}
	for _, card := range wanted {
		i := cardPlace(card) - 1
		if i < 0 {
			mac := m.AgentMAC
			if card != "boot" {
				mac, _ = wire.ParseFullMAC(card) // check has accepted it
			}
			i = slices.IndexFunc(nics, func(n wire.NIC) bool { return n.MAC == mac })
		}
		if i < 0 || i >= len(nics) {
			return nil, refuse(Conflict, "machine %s has no network card %s; it has %s: %s", m.Name, card, howMany(len(nics), "card"), strings.Join(m.Inventory.MACs(), ", "))
		}
		if slices.Contains(found, nics[i]) {
			return nil, refuse(Conflict, "the bond names card %s of machine %s twice; give each card by its place", nics[i].MAC, m.Name)
		}
		found = append(found, nics[i])
	}
	return found, nil
}

// addressing returns the YAML of the interface that carries the machine's address.
func (f *NetworkForm) addressing(m *Machine) (string, error) {
	servers, dns := m.DNS, ""
	if len(servers) == 0 {
		servers = f.DNS
	}
	if len(servers) > 0 {
		dns = "    nameservers: {addresses: " + asJSON(servers) + "}\n"
	}
	if !f.Static {
		return "    dhcp4: true\n" + dns, nil
	}
	text := cmp.Or(m.Address, m.assignedTo(m.AddressCard()))
	if text == "" {
		return "", refuse(Conflict, "machine %s has no address in its record; give it one, or use DHCP", m.Name)
	}
	if !strings.Contains(text, "/") && f.Prefix > 0 {
		text += "/" + strconv.Itoa(f.Prefix)
	}
	address, err := netip.ParsePrefix(text)
	if err != nil {
		return "", refuse(Conflict, "the address of machine %s has no prefix length; write it like %s/24, or set one for the network", m.Name, text)
	}
	out := fmt.Sprintf("    addresses: [%q]\n", address)
	if gateway, err := netip.ParseAddr(cmp.Or(m.Gateway, f.Gateway)); err == nil {
		if !address.Contains(gateway) || gateway == address.Addr() {
			return "", refuse(Conflict, "machine %s cannot reach gateway %s from its address %s; correct one of them", m.Name, gateway, address)
		}
		out += fmt.Sprintf("    routes: [{to: 0.0.0.0/0, via: %q}]\n", gateway) // older versions of cloud-init refuse "default"
	}
	return out + dns, nil
}

// render writes cloud-init's network configuration, version 2, for a machine that has reported.
func (f *NetworkForm) render(m *Machine) (config string, warnings []string, err error) {
	cards, err := f.cards(m)
	if err != nil {
		return "", nil, err
	}
	addressing, err := f.addressing(m)
	if err != nil {
		return "", nil, err
	}
	config = "version: 2\nethernets:\n"
	var names []string
	bondMAC := cards[0].MAC
	for i, card := range cards {
		names = append(names, fmt.Sprint("nic", i+1))
		config += fmt.Sprintf("  %s:\n    match: {macaddress: %q}\n", names[i], card.MAC)
		if f.Bond != "" || f.VLAN != 0 { // without netplan, they find their cards by the real name
			config += "    set-name: " + names[i] + "\n"
		}
		if card.MAC == m.AddressCard() {
			bondMAC = card.MAC // DHCP knows the machine by it
		}
		if !card.Link && card.MAC != m.AgentMAC {
			warnings = append(warnings, "network card "+card.MAC+" has no link; check its cable")
		}
	}
	link := names[0]
	if f.Bond != "" {
		link = "bond0"
		config += fmt.Sprintf("bonds:\n  bond0:\n    interfaces: [%s]\n    macaddress: %q\n    parameters: {mode: %s, mii-monitor-interval: 100}\n",
			strings.Join(names, ", "), bondMAC, f.Bond)
	}
	if f.VLAN != 0 {
		config += fmt.Sprintf("vlans:\n  %s.%d:\n    id: %[2]d\n    link: %[1]s\n", link, f.VLAN)
	}
	if f.Static && m.Gateway == "" && f.Gateway == "" {
		warnings = append(warnings, "no gateway is set, so the system will reach only its own network")
	}
	if f.Static && len(m.DNS)+len(f.DNS) == 0 {
		warnings = append(warnings, "no DNS server is set, so the system will not resolve names")
	}
	return config + addressing, warnings, nil
}
