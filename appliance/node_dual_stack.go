package appliance

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/netboot"
)

// ipv4Beside returns the IPv4 networks of the interface that serves an IPv6 address, its own network first.
func (t *networkTable) ipv4Beside(addr netip.Addr) (networks []netboot.ServedNetwork, isAttached bool) {
	for _, in := range t.interfaces {
		at := slices.IndexFunc(in.IPv6, func(network netip.Prefix) bool { return network.Contains(addr) })
		if at >= 0 {
			isOther := func(n netboot.ServedNetwork) bool { return n.Name != in.Name || !n.Addr.Is4() }
			return slices.DeleteFunc(slices.Clone(t.answered), isOther), at == 0
		}
	}
	return nil, false
}

// isDualStack reports whether a NIC that has an IPv6 address also gets an IPv4 address. lastIPv4 may be zero.
func (t *networkTable) isDualStack(addr, lastIPv4 netip.Addr) bool {
	networks, isAttached := t.ipv4Beside(addr)
	return slices.ContainsFunc(networks, func(n netboot.ServedNetwork) bool {
		servesAnyNIC := n.Mode == netboot.ModeProxy || n.Range.IsValid()
		// Which IPv4 network shares a link with a relayed IPv6 network shows only in the NIC's earlier address.
		return (isAttached && n.SeenClient && servesAnyNIC) || n.Prefix.Contains(lastIPv4)
	})
}

// isDualStack is agents.Config.DualStack.
func (n *node) isDualStack(ip, mac string) bool {
	addr, _ := netip.ParseAddr(ip) // no network contains the zero address
	var lastIPv4 netip.Addr
	n.member.Node.View(func(st *fleet.State) {
		if m := st.MachineByMAC(mac); m != nil {
			lastIPv4, _ = netip.ParseAddr(m.AddressOf(mac))
		}
	})
	return n.networks.current.Load().isDualStack(addr, lastIPv4)
}

// ipv4URL is agents.Config.IPv4URL.
func (l *liveNetworks) ipv4URL(own string) string {
	at, _ := netip.ParseAddrPort(strings.TrimPrefix(own, "https://")) // no network contains the zero address
	networks, _ := l.current.Load().ipv4Beside(at.Addr())
	if len(networks) == 0 {
		return ""
	}
	return "https://" + netip.AddrPortFrom(networks[0].Addr, at.Port()).String()
}
