package settings

import (
	"net/netip"
	"slices"
	"strings"
)

// FormIPv6 gives each machine a static IPv6 address on a network.
type FormIPv6 struct {
	Label   string `json:"label,omitempty" doc:"Key of the machine label that contains each machine's IPv6 address. If omitted, the machine's address6 field is used"`
	Prefix  int    `json:"prefix,omitempty" doc:"Prefix length to use if the address does not include one. Defaults to 64"`
	Gateway string `json:"gateway,omitempty" doc:"IPv6 gateway. If the address comes from the machine record, the record's gateway6 field takes precedence"`
	Only    bool   `json:"only,omitempty" doc:"Do not configure IPv4 on this network"`
}

// DefaultRoute6 is DefaultRoute for IPv6.
const DefaultRoute6 = "::/0"

// minMTU6 is from RFC 8200, section 5.
const minMTU6 = 1280

// OnlyIPv6 reports whether the network is to have no IPv4.
func (o NetworkOptions) OnlyIPv6() bool { return o.IPv6 != nil && o.IPv6.Only }

// HasIPv6 reports whether any of the networks has an IPv6 address.
func (f *NetworkForm) HasIPv6() bool {
	return f.IPv6 != nil || slices.ContainsFunc(f.More, func(n FormNetwork) bool { return n.IPv6 != nil })
}

// IsRouter6 is IsRouter for IPv6.
func IsRouter6(addr netip.Addr) bool {
	return addr.Is6() && !addr.Is4In6() && addr.Zone() == "" && (addr.IsGlobalUnicast() || addr.IsLinkLocalUnicast())
}

// ParseHost6 reads a host's IPv6 address. If the text has no prefix length, it gets bits.
func ParseHost6(text string, bits int) (address netip.Prefix, ok bool) {
	host, _, hasPrefix := strings.Cut(text, "/")
	addr, _ := netip.ParseAddr(host)
	address = netip.PrefixFrom(addr, bits)
	if hasPrefix {
		address, _ = netip.ParsePrefix(text)
	}
	// The first address of a subnet is its routers', except between two of them (RFC 4291, 2.6.1; RFC 6164).
	isAnycast := address.Bits() < 127 && address == address.Masked()
	return address, IsRouter6(addr) && addr.IsGlobalUnicast() && address.Bits() > 0 && !isAnycast
}

func (n FormNetwork) checkIPv6(place int) error {
	if n.IPv6 == nil {
		return nil
	}
	gateway, _ := netip.ParseAddr(n.IPv6.Gateway)
	switch {
	case n.IPv6.Prefix < 0 || n.IPv6.Prefix > 128:
		return networkFault(place, "ipv6.prefix", "invalid IPv6 prefix length %d: use a number from 1 to 128", n.IPv6.Prefix)
	case n.IPv6.Gateway != "" && !IsRouter6(gateway):
		return networkFault(place, "ipv6.gateway", "invalid IPv6 gateway %.50q", n.IPv6.Gateway)
	case n.IPv6.Label != "" && !isLabelName(n.IPv6.Label):
		return networkFault(place, "ipv6.label", "invalid label name %.70q: specify the name of a label, not an address or a variable", n.IPv6.Label)
	case n.IPv6.Only && (n.DHCP || n.Label != ""):
		return networkFault(place, "ipv6.only", "an IPv6-only network cannot use an IPv4 address from DHCP or a label")
	case n.MTU != 0 && n.MTU < minMTU6:
		return networkFault(place, "mtu", "MTU %d is too small: IPv6 requires at least %d", n.MTU, minMTU6)
	}
	return nil
}
