package doctor

import (
	"context"
	"fmt"
	"net/netip"

	"github.com/vishvananda/netlink"

	"github.com/lpmos/lpmos/agent/plain/service"
	"github.com/lpmos/lpmos/netboot"
)

// The UDP ports of network boot over IPv6.
const (
	dhcp6Port = 547
	tftpPort  = 69
)

// ipv6Checks returns the checks of an interface that has IPv6 networks.
func (n *network) ipv6Checks() Check {
	address := n.check("ipv6-address", n.ipv6Address)
	address.Under = []Check{
		n.check("ipv6-routes", n.ipv6Routes),
		n.check("ipv6-port-547", n.dhcp6Port),
		n.check("ipv6-port-69", func(ctx context.Context) Finding { return n.udpPortAt(ctx, n.own6, tftpPort) }),
		n.check("ipv6-port-boot", func(ctx context.Context) Finding { return n.bootPortAt(ctx, n.own6) }),
		n.check("ipv6-firewall", n.ipv6Firewall),
	}
	return address
}

func (n *network) ipv6Address(context.Context) Finding {
	served := netboot.ServedIPv6([]netboot.Interface{n.in})
	if n.status6.Report.State != service.OK || len(served) == 0 {
		return fail(n.status6.Report.Fix, "%s", n.status6.Report.Problem)
	}
	if report, down := n.h.node.down(service.Network, n.Name); down {
		return fail(report.Fix, "%s", report.Problem)
	}
	n.own6 = served[0].Addr
	return ok("%s is in %s", n.own6, n.in.IPv6[0])
}

// ipv6Routes only reads the routing table. The node's UDP sockets are bound to the interface, so a route through
// another interface does not help.
func (n *network) ipv6Routes(context.Context) Finding {
	if !n.hasRelays6() {
		return skip("no IPv6 networks are behind relays")
	}
	for _, network := range n.in.IPv6[1:] {
		routes, err := netlink.RouteGetWithOptions(network.Addr().Next().AsSlice(), &netlink.RouteGetOptions{Oif: n.Name})
		if err != nil || len(routes) == 0 {
			return fail(fmt.Sprintf("sudo ip route add %s via ROUTER dev %s", network, service.ShellWord(n.Name)),
				"there is no route to %s through %s, so its machines cannot download boot files", network, n.Name)
		}
	}
	return ok("every relayed IPv6 network has a route through %s", n.Name)
}

func (n *network) dhcp6Port(ctx context.Context) Finding {
	if !n.hasRelays6() {
		return skip("the node needs UDP port %d only for networks behind relays", dhcp6Port)
	}
	found := n.udpPortAt(ctx, netip.IPv6Unspecified(), dhcp6Port)
	if found.Verdict == Fail {
		found.Fix = "relayed requests reach only one DHCPv6 server, so move the other to another interface or host, or run: " + found.Fix
	}
	return found
}

func (n *network) udpPortAt(ctx context.Context, addr netip.Addr, port int) Finding {
	if n.h.has("udp", port) {
		return n.h.port("udp", port, nil)
	}
	return n.h.port("udp", port, netboot.TryPortAt(ctx, n.Name, addr, port))
}

func (n *network) hasRelays6() bool { return len(n.in.IPv6) > 1 }

func (n *network) ipv6Firewall(ctx context.Context) Finding {
	if !n.hasRelays6() { // DHCPv6 requests from the attached network are read before the firewall
		return n.firewallFor(ctx, true, []int{tftpPort})
	}
	return n.firewallFor(ctx, true, []int{dhcp6Port, tftpPort})
}
