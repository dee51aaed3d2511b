package netcheck

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/lpmos/lpmos/agent/plain/service"
	"github.com/lpmos/lpmos/netboot"
	"github.com/lpmos/lpmos/netboot/stall"
)

// The DHCP and TFTP sockets are bound to the served interface. If no route to a relayed network uses that interface,
// the kernel assumes that the network is attached, and sends ARP requests that nobody answers.

// networksPerRound bounds the average cost of a round. With more networks, some rounds skip the routes.
const networksPerRound = 1000

type routeWatch struct {
	skip   int // rounds
	faults map[netip.Prefix]stall.HostFault
}

// check returns the relayed networks without a route. lastHops is as in relayWatch.
func (w *routeWatch) check(h *host, lastHops map[netip.Prefix]string) map[netip.Prefix]stall.HostFault {
	if w.skip > 0 {
		w.skip--
		return w.faults
	}
	w.skip = len(h.relayed) / networksPerRound
	w.faults = map[netip.Prefix]stall.HostFault{}
	for _, in := range h.served {
		r := newRouting(h, in)
		for _, n := range in.networks {
			if !n.relayed {
				continue
			}
			if fault, ok := r.fault(n, lastHops[n.prefix]); ok {
				w.faults[n.prefix] = fault
			}
		}
	}
	return w.faults
}

// RouteWarnings says, by interface, what would be wrong with the routes if the interface served a relayed network.
func RouteWarnings(interfaces []netboot.Interface, prefix netip.Prefix) map[string]string {
	h, err := readHost(interfaces)
	if err != nil {
		return nil // the Watcher logs such errors
	}
	defer h.close()
	warnings := map[string]string{}
	for _, in := range h.served {
		n := network{prefix: prefix, link: in.LinkAttrs, node: in.networks[0].node}
		if fault, ok := newRouting(h, in).fault(n, ""); ok {
			warnings[in.Name] = fault.Problem + "; run: " + fault.Fix
		}
	}
	return warnings
}

// routing looks up the routes of one served interface.
type routing struct {
	h        *host
	in       servedInterface
	isStrict bool                  // rp_filter drops requests unless the preferred route back uses this interface
	gateways map[string]netip.Addr // see gateway; nil until it is needed
}

func newRouting(h *host, in servedInterface) *routing {
	return &routing{h: h, in: in, isStrict: sysctl(in.LinkAttrs, "rp_filter") == strictFilter}
}

func (r *routing) fault(n network, lastHop string) (stall.HostFault, bool) {
	if !usesARP(n.link) && !r.isStrict {
		return stall.HostFault{}, false // a tunnel needs no next hop
	}
	var missing []netip.Prefix
	if !r.reaches(n, r.h.machineIn(n)) || (n.router.IsValid() && !r.reaches(n, n.router)) {
		missing = append(missing, n.prefix)
	}
	for _, relay := range n.relays {
		isCovered := slices.Contains(missing, n.prefix) && n.prefix.Contains(relay)
		if !isCovered && !r.reaches(n, relay) {
			missing = append(missing, netip.PrefixFrom(relay, relay.BitLen()))
		}
	}
	if len(missing) == 0 {
		return stall.HostFault{}, false
	}
	what := "the relayed network " + n.prefix.String()
	if missing[0] != n.prefix {
		what = fmt.Sprintf("relay %s of %s", missing[0].Addr(), what)
	}
	fault := stall.HostFault{BreaksDHCP: true,
		Problem: fmt.Sprintf("this host has no route to %s through %s, so DHCP and TFTP responses cannot reach it", what, r.in.Name)}
	if r.isStrict {
		fault.Problem = fmt.Sprintf("this host does not route %s through %s, so rp_filter drops its requests", what, r.in.Name)
	}
	via := " via ROUTER"
	switch gateway := r.gateway(lastHop); {
	case !usesARP(n.link):
		via = ""
	case gateway.IsValid():
		via = " via " + gateway.String()
	default:
		fault.Problem += fmt.Sprintf(" (replace ROUTER with the router's address in %s)", r.in.networks[0].prefix)
	}
	for i, to := range missing {
		if i > 0 {
			fault.Fix += " && "
		}
		fault.Fix += fmt.Sprintf("sudo ip route %s %s%s dev %s", r.verb(to), to, via, service.ShellWord(r.in.Name))
	}
	return fault, true
}

func (r *routing) reaches(n network, to netip.Addr) bool {
	// FIBMatch makes the lookup fail where the kernel would assume that the address is attached.
	options := &netlink.RouteGetOptions{OifIndex: r.in.Index, SrcAddr: n.node.AsSlice(), FIBMatch: true}
	_, err := r.h.kernel.RouteGetWithOptions(to.AsSlice(), options)
	switch {
	case r.h.isOwn(to): // this host is the network's router or relay
		return true
	case errors.Is(err, unix.EHOSTUNREACH), errors.Is(err, unix.ENETUNREACH):
		return false
	}
	return !r.isStrict || r.h.outgoing(n.node, to) == r.in.Index
}

// verb chooses the ip route command that succeeds, given the routes that exist.
func (r *routing) verb(to netip.Prefix) string {
	inside := r.h.machineIn(network{prefix: to})
	routes, err := r.h.kernel.RouteGetWithOptions(inside.AsSlice(), &netlink.RouteGetOptions{FIBMatch: true})
	switch {
	case errors.Is(err, unix.ENETUNREACH):
		return "add"
	case err != nil || len(routes) == 0: // for example, a blackhole route
		return "replace"
	case routes[0].Dst.String() != to.String():
		return "add"
	case routes[0].Scope == netlink.SCOPE_LINK: // another NIC is attached to that network, and must keep its route
		return "append"
	}
	return "replace"
}

// gateway returns the router that leads to a relayed network: the neighbor with the MAC address that delivered its
// requests, or else the interface's router setting, or else the next hop of any route through the interface.
func (r *routing) gateway(lastHop string) netip.Addr {
	if r.gateways == nil {
		r.findGateways()
	}
	if addr, ok := r.gateways[lastHop]; ok {
		return addr
	}
	return r.gateways[""]
}

func (r *routing) findGateways() {
	r.gateways = map[string]netip.Addr{}
	own := r.in.networks[0]
	add := func(mac string, addr netip.Addr) {
		_, isKnown := r.gateways[mac]
		if !isKnown && own.prefix.Contains(addr) && !r.h.isOwn(addr) {
			r.gateways[mac] = addr
		}
	}
	add("", own.router)
	// If a list cannot be read, the fix has a placeholder.
	routes, _ := r.h.kernel.RouteList(&netlink.Device{LinkAttrs: *r.in.LinkAttrs}, netlink.FAMILY_V4)
	for _, route := range routes {
		add("", toAddr(route.Gw))
	}
	neighbors, _ := r.h.kernel.NeighList(r.in.Index, netlink.FAMILY_V4)
	for _, neighbor := range neighbors {
		if len(neighbor.HardwareAddr) > 0 {
			add(neighbor.HardwareAddr.String(), toAddr(neighbor.IP))
		}
	}
}
