package netboot

import (
	"net"
	"net/netip"
	"slices"
)

// Over IPv6 a machine's address is its /64 network and the EUI-64 of its MAC, as with SLAAC. Every node computes the
// same one, so there are no leases, and the address says which MAC may use it.

// addressIn is the address of a NIC in an IPv6 network.
func addressIn(network netip.Prefix, mac net.HardwareAddr) netip.Addr {
	a, prefix := linkLocal(mac).As16(), network.Addr().As16()
	copy(a[:8], prefix[:8])
	return netip.AddrFrom16(a)
}

// macIn returns the MAC that an IPv6 address was made from, or nil.
func macIn(addr netip.Addr) net.HardwareAddr {
	a := addr.As16()
	if !addr.Is6() || addr.Is4In6() || a[11] != 0xff || a[12] != 0xfe {
		return nil
	}
	return net.HardwareAddr{a[8] ^ 2, a[9], a[10], a[13], a[14], a[15]}
}

// network6 returns the /64 of an address, and whether the interface serves it.
func (in Interface) network6(addr netip.Addr) (netip.Prefix, bool) {
	network := netip.PrefixFrom(addr, 64).Masked()
	return network, slices.Contains(in.IPv6, network)
}

// settingsOf6 returns the settings of one of the interface's IPv6 networks. A network behind a relay may be the same
// VLAN as any of the relayed IPv4 networks, so it boots only listed machines if one of those does.
func (in Interface) settingsOf6(network netip.Prefix) Interface {
	if network != in.IPv6[0] {
		in.OnlyListed = in.OnlyListed || slices.ContainsFunc(in.Networks, func(n Network) bool { return in.settingsOf(n).OnlyListed })
	}
	in.Networks = nil
	return in
}

// urlHost is an address as URLs and GRUB's devices have it.
func urlHost(addr netip.Addr) string {
	if addr.Is6() {
		return "[" + addr.String() + "]"
	}
	return addr.String()
}
