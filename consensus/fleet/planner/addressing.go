package planner

import (
	"net/netip"
	"slices"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// Addressing is what the network configuration of a new OS sets statically, on all of its interfaces.
type Addressing struct {
	Addresses     []string // with their prefix lengths
	Gateways, DNS []string
	Search        []string
	DHCP          bool // some interface also uses DHCP for IPv4

	Unstated []string // see UnstatedIn
}

func (a *Addressing) add(addresses []string, routes []wire.LinkRoute, dns, search []string, dhcp bool) {
	for _, domain := range search {
		if plain.ValidFQDN(domain) && !slices.Contains(a.Search, domain) {
			a.Search = append(a.Search, domain)
		}
	}
	a.Addresses = appendMissing(a.Addresses, addresses...)
	a.DNS = appendMissing(a.DNS, dns...)
	a.DHCP = a.DHCP || dhcp
	for _, r := range routes {
		if r.IsDefault() {
			a.Gateways = appendMissing(a.Gateways, r.Via)
		}
	}
}

// appendMissing skips what is not an address, because the other text of a network file may be secret.
func appendMissing(list []string, values ...string) []string {
	for _, value := range values {
		if addrOf(value).IsValid() && !slices.Contains(list, value) {
			list = append(list, value)
		}
	}
	return list
}

// AddressingIn reads the network configuration of a plan. It finds nothing in a file that it cannot read.
func AddressingIn(config string) (a Addressing) {
	for _, d := range readDevices(config) {
		a.add(d.Addresses, d.Routes, d.dns, d.search, d.DHCP)
	}
	return a
}

// IPv6Beside returns the static IPv6 address that a plan gives to the device with another address, or "". An address
// that is not in the plan comes from DHCP. Other devices may be on networks that the machine's name is not for.
func IPv6Beside(p *wire.Plan, address string) string {
	devices := readDevices(p.FirstBoot.NetworkConfig)
	i := slices.IndexFunc(devices, func(d networkDevice) bool {
		return slices.ContainsFunc(d.Addresses, func(a string) bool { return addrOf(a) == addrOf(address) })
	})
	if i < 0 {
		i = slices.IndexFunc(devices, func(d networkDevice) bool { return d.DHCP })
	}
	if i < 0 {
		return ""
	}
	for _, a := range devices[i].Addresses {
		if addr := addrOf(a); addr.Is6() && addr.IsGlobalUnicast() {
			return addr.String()
		}
	}
	return ""
}

// ExpectedAddressing is the Addressing of a machine without a plan, which need not have reported.
func ExpectedAddressing(set settings.Settings, m *planning.Machine, hostname string) (a Addressing) {
	if set.Network == nil {
		return AddressingIn(ReadNetworkTemplate(set.NetworkConfig).For(m, hostname))
	}
	links, _ := addressingOf(set.Network, m) // the task reports why there are none
	for _, l := range links {
		a.add(l.Addresses, l.Routes, l.DNS, l.Search, l.DHCP)
	}
	return a
}

// WithPrefixes gives the form's networks a prefix length where neither they nor the machine's address have one.
// lengthOf returns 0 if it knows none. The form may be nil.
func WithPrefixes(f *settings.NetworkForm, m *planning.Machine, lengthOf func(netip.Addr) int) *settings.NetworkForm {
	if f == nil || carriedFor(m, settings.Settings{Network: f}) != nil {
		return f
	}
	complete := func(length *int, address string) {
		bare, _ := netip.ParseAddr(address) // not valid if it has a length
		if *length == 0 && bare.Is4() {
			*length = lengthOf(bare)
		}
	}
	full := *f
	if f.Static {
		complete(&full.Prefix, m.Address)
	}
	full.More = slices.Clone(f.More)
	for i, n := range f.More {
		complete(&full.More[i].Prefix, m.Labels[n.Label])
	}
	return &full
}

// anyLength is for the callers of WithPrefixes whose result does not depend on the length.
func anyLength(addr netip.Addr) int { return addr.BitLen() }
