package doctor

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"

	"github.com/lpmos/lpmos/agent/plain/service"
	"github.com/lpmos/lpmos/netboot"
	"github.com/lpmos/lpmos/netboot/portholder"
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
		n.check("ipv6-port-547", n.ipv6Port(dhcp6Port)),
		n.check("ipv6-port-69", n.ipv6Port(tftpPort)),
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
	relayed := n.in.IPv6[1:]
	if len(relayed) == 0 {
		return skip("no IPv6 networks are behind relays")
	}
	for _, network := range relayed {
		routes, err := netlink.RouteGetWithOptions(network.Addr().Next().AsSlice(), &netlink.RouteGetOptions{Oif: n.Name})
		if err != nil || len(routes) == 0 {
			return fail(fmt.Sprintf("sudo ip route add %s via ROUTER dev %s", network, service.ShellWord(n.Name)),
				"there is no route to %s through %s, so its machines cannot download boot files", network, n.Name)
		}
	}
	return ok("every relayed IPv6 network has a route through %s", n.Name)
}

func (n *network) ipv6Port(port int) func(context.Context) Finding {
	return func(ctx context.Context) Finding {
		var err error
		switch {
		case n.h.has("udp", port): // opening a shared port could steal a machine's packet
		case port == dhcp6Port && n.h.node.socketsHidden():
			return skip("checking whether the node is listening on UDP port %d requires root with cap_sys_ptrace", port)
		case port == dhcp6Port:
			err = netboot.TryPortAt(ctx, n.Name, netip.IPv6Unspecified(), port, true)
		default:
			err = netboot.TryPortAt(ctx, n.Name, n.own6, port, false)
		}
		found := n.h.port("udp", port, err)
		if port != dhcp6Port || n.h.Inside {
			return found
		}
		others := slices.DeleteFunc(portholder.Holders("udp", port), func(o portholder.Holder) bool { return o.PID == n.h.node.pid })
		switch {
		case len(others) == 0:
		case found.Verdict == Fail:
			found.Fix = "to share the port with dnsmasq, add bind-interfaces to its configuration and restart it; otherwise, " + found.Fix
		case len(n.in.IPv6) > 1:
			return warn("run the other DHCPv6 server on another host or interface", "%s (process %d) also listens on UDP port %d; "+
				"if it serves %s, each relayed request reaches only one of the two servers", others[0].Name, others[0].PID, port, n.Name)
		case found.Verdict == OK:
			return ok("UDP port %d is shared with %s (process %d)", port, others[0].Name, others[0].PID)
		}
		return found
	}
}

func (n *network) ipv6Firewall(ctx context.Context) Finding {
	return n.firewallFor(ctx, true, []int{dhcp6Port, tftpPort})
}
