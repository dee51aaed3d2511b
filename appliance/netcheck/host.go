package netcheck

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/lpmos/lpmos/netboot"
)

// host is the kernel's network configuration during one round.
type host struct {
	kernel    *netlink.Handle
	links     map[int]*netlink.LinkAttrs // by index
	addresses map[int][]netip.Addr       // by index
	served    []servedInterface
	relayed   []network // of all served interfaces
}

// servedInterface is an interface on which the node answers DHCP and TFTP.
type servedInterface struct {
	*netlink.LinkAttrs
	noProbe  bool
	isProxy  bool
	networks []network // its own first
}

type network struct {
	prefix  netip.Prefix
	link    *netlink.LinkAttrs
	node    netip.Addr // at which machines reach the node
	router  netip.Addr
	relayed bool
	relays  []netip.Addr // empty: any in the network
}

// readHost leaves out interfaces that are absent, down or without an address. Other checks report those.
func readHost(interfaces []netboot.Interface) (*host, error) {
	h := &host{links: map[int]*netlink.LinkAttrs{}, addresses: map[int][]netip.Addr{}}
	if !slices.ContainsFunc(interfaces, answersDHCP) {
		return h, nil
	}
	var err error
	h.kernel, err = netlink.NewHandle(unix.NETLINK_ROUTE)
	if err != nil {
		return nil, fmt.Errorf("open a netlink socket: %w", err)
	}
	links, linkErr := h.kernel.LinkList()
	addresses, addrErr := h.kernel.AddrList(nil, netlink.FAMILY_V4)
	if err := errors.Join(linkErr, addrErr); err != nil {
		h.close()
		return nil, fmt.Errorf("list the host's interfaces: %w", err)
	}
	for _, a := range addresses {
		h.addresses[a.LinkIndex] = append(h.addresses[a.LinkIndex], toAddr(a.IP))
	}
	running := map[string]*netlink.LinkAttrs{}
	for _, l := range links {
		link := l.Attrs()
		h.links[link.Index] = link
		if isRunning(link) {
			running[link.Name] = link
		}
	}
	for _, in := range interfaces {
		if link := running[in.Name]; link != nil && answersDHCP(in) && !in.IsSuspended() {
			h.addServed(in, link)
		}
	}
	return h, nil
}

func (h *host) addServed(in netboot.Interface, link *netlink.LinkAttrs) {
	networks, err := netboot.ServedNetworks(in)
	if err != nil {
		return
	}
	relays := map[netip.Prefix][]netip.Addr{}
	for _, n := range in.Networks {
		relays[n.Prefix.Masked()] = n.Relays
	}
	served := servedInterface{LinkAttrs: link, noProbe: in.NoProbe, isProxy: in.Mode == netboot.ModeProxy}
	for _, s := range networks {
		n := network{prefix: s.Prefix, link: link, node: s.Addr, router: s.Router, relayed: !s.SeenClient, relays: relays[s.Prefix]}
		served.networks = append(served.networks, n)
		if n.relayed {
			h.relayed = append(h.relayed, n)
		}
	}
	h.served = append(h.served, served)
}

func (h *host) close() {
	if h.kernel != nil {
		h.kernel.Close()
	}
}

func (h *host) isOwn(addr netip.Addr) bool {
	for _, own := range h.addresses {
		if slices.Contains(own, addr) {
			return true
		}
	}
	return false
}

// machineIn returns an address that a machine in a network could have.
func (h *host) machineIn(n network) netip.Addr {
	addr := n.prefix.Addr().Next()
	for addr == n.router || h.isOwn(addr) {
		addr = addr.Next()
	}
	if !n.prefix.Contains(addr) {
		return n.prefix.Addr()
	}
	return addr
}

// outgoing returns the index of the interface that the host prefers for a packet, or 0 if it has no route.
func (h *host) outgoing(from, to netip.Addr) int {
	routes, err := h.kernel.RouteGetWithOptions(to.AsSlice(), &netlink.RouteGetOptions{SrcAddr: from.AsSlice()})
	if err != nil || len(routes) == 0 {
		return 0
	}
	return routes[0].LinkIndex
}

func answersDHCP(in netboot.Interface) bool {
	return in.Mode == netboot.ModeDHCP || in.Mode == netboot.ModeProxy
}

func isRunning(link *netlink.LinkAttrs) bool { return link.RawFlags&unix.IFF_LOWER_UP != 0 }

func usesARP(link *netlink.LinkAttrs) bool {
	return link.EncapType == "ether" && link.RawFlags&unix.IFF_NOARP == 0
}

// The values of rp_filter.
const (
	strictFilter = 1
	looseFilter  = 2
)

// sysctl returns an interface's IPv4 setting. The kernel uses the higher of its own value and that for all interfaces.
func sysctl(link *netlink.LinkAttrs, key string) (value int) {
	for _, scope := range []string{"all", link.Name} {
		text, _ := os.ReadFile("/proc/sys/net/ipv4/conf/" + scope + "/" + key) // the interface may have vanished
		n, _ := strconv.Atoi(strings.TrimSpace(string(text)))
		value = max(value, n)
	}
	return value
}

func toAddr(ip []byte) netip.Addr {
	addr, _ := netip.AddrFromSlice(ip)
	return addr.Unmap()
}
