package doctor

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/netboot"
	"github.com/lpmos/lpmos/netboot/lease"
)

// interfaces returns the checks for each configured interface.
func (h *Host) interfaces() []Check {
	var out []Check
	switch {
	case h.ConfigErr != nil:
		return nil
	case len(h.Config.Interfaces) == 0:
		return []Check{h.unnamed()}
	}
	for _, i := range h.Config.Interfaces {
		n := &network{h: h, Interface: i, in: netbootInterface(i)}
		here := []Check{n.check("network", n.subnet)}
		for _, port := range netboot.Ports(n.in.Mode) {
			here = append(here, n.check("port-"+strconv.Itoa(port), n.udpPort(port)))
		}
		here = append(here,
			n.check("port-boot", n.bootPort),
			n.check("firewall", n.firewall))
		if n.in.Mode != netboot.ModeDirect {
			here = append(here, n.check("other-dhcp", n.otherServers))
		}
		link := n.check("link", n.carrier)
		address := n.check("address", n.address)
		address.Under = here
		link.Under = []Check{n.check("mtu", n.mtu), n.check("spanning-tree", n.spanningTree), address}
		there := n.check("interface", n.exists)
		there.Under = []Check{link}
		out = append(out, there)
	}
	return out
}

// unnamed looks for a usable interface when none is configured, and checks that the ports are free. It
// sends no packets.
func (h *Host) unnamed() Check {
	var n network
	port := func(port int) Check {
		return Check{ID: "port-" + strconv.Itoa(port), Look: func(ctx context.Context) Finding { return n.udpPort(port)(ctx) }}
	}
	return Check{ID: "interfaces",
		Look: func(context.Context) Finding {
			all, err := Candidates()
			if err != nil {
				return skip("%v", err)
			}
			var fit, not []string
			for _, c := range all {
				if c.Why != "" {
					not = append(not, c.Name+" ("+c.Why+")")
					continue
				}
				about := c.Address.String()
				if c.NoLink {
					about += ", no link yet"
				}
				fit = append(fit, fmt.Sprintf("%s (%s)", c.Name, about))
				if n.Name == "" {
					n = network{h: h, own: c.Address, in: netboot.Interface{Name: c.Name, Mode: netboot.ModeProxy}}
					n.Name = c.Name
				}
			}
			if len(fit) == 0 {
				return Finding{Verdict: Skip, Reason: "none of this host's interfaces can be served: " + strings.Join(not, ", ")}
			}
			return ok("%s could be served", strings.Join(fit, " or "))
		},
		Under: []Check{port(67), port(69), {ID: "port-boot", Look: func(ctx context.Context) Finding { return n.bootPort(ctx) }}}}
}

// network is one configured interface.
type network struct {
	config.Interface
	h  *Host
	in netboot.Interface

	link netlink.Link // once it was found
	own  netip.Prefix // once it was found
}

func (n *network) check(id string, look func(context.Context) Finding) Check {
	return Check{ID: id, Of: n.Name, Look: look}
}

// netbootInterface is what the node would serve. The configuration was checked.
func netbootInterface(c config.Interface) netboot.Interface {
	out := netboot.Interface{Name: c.Name, Mode: netboot.Mode(c.Mode)}
	if r, err := lease.ParseRange(c.Range); err == nil {
		out.Range = r
	}
	if all := c.Router.All(); len(all) > 0 {
		out.Router, _ = netip.ParseAddr(all[0])
	}
	return out
}

func (n *network) exists(context.Context) Finding {
	if n.Mode == string(netboot.ModeOff) {
		return skip("its mode is off: nothing is served on it")
	}
	link, err := netlink.LinkByName(n.Name)
	if err != nil {
		all, _ := net.Interfaces() // without them the sentence is shorter
		var names []string
		for _, i := range all {
			names = append(names, i.Name)
		}
		return fail("ip link shows them; name another one in interfaces", "there is no interface %q here; this host has: %s", n.Name, strings.Join(names, ", "))
	}
	n.link = link
	return ok("%s (%s), mode %s", n.Name, link.Attrs().HardwareAddr, n.Mode)
}

func (n *network) carrier(context.Context) Finding {
	a := n.link.Attrs()
	switch {
	case a.Flags&net.FlagUp == 0:
		return fail("sudo ip link set "+n.Name+" up", "it is down")
	case a.RawFlags&unix.IFF_LOWER_UP == 0:
		return fail("check the cable and the switch port; ip link show "+n.Name+" should say LOWER_UP", "no carrier: nothing is plugged in, or the other end is off")
	}
	return ok("it is up and has a carrier")
}

func (n *network) mtu(context.Context) Finding {
	switch mtu := n.link.Attrs().MTU; {
	case mtu < 1500:
		return warn("sudo ip link set "+n.Name+" mtu 1500", "its MTU is %d: a TFTP block of 1468 bytes is fragmented, and firmware cannot reassemble it", mtu)
	case mtu > 1500:
		return warn("sudo ip link set "+n.Name+" mtu 1500, unless the whole network uses this MTU", "its MTU is %d: firmware and machines use 1500, and larger packets do not reach them", mtu)
	default:
		return ok("%d", mtu)
	}
}

// spanningTree checks a bridge on this host: while a port listens and learns, it drops a machine's
// packets for longer than firmware waits.
func (n *network) spanningTree(context.Context) Finding {
	if n.link.Type() != "bridge" {
		return skip("not a bridge on this host; on a switch, set the ports to edge (portfast)")
	}
	dir := filepath.Join("/sys/class/net", n.Name)
	// If /sys belongs to another network namespace, it describes another bridge.
	if readText(dir, "ifindex") != strconv.Itoa(n.link.Attrs().Index) || readText(dir, "address") != n.link.Attrs().HardwareAddr.String() {
		return skip("/sys does not describe this bridge")
	}
	delay, err := strconv.Atoi(readText(dir, "bridge/forward_delay"))
	if err != nil {
		return skip("/sys does not describe this bridge")
	}
	wait := 2 * time.Duration(delay) * 10 * time.Millisecond // in hundredths of a second, twice: listening and learning
	if readText(dir, "bridge/stp_state") != "0" && wait > time.Second {
		return warn(fmt.Sprintf("sudo ip link set %s type bridge stp_state 0", n.Name), "the bridge runs spanning tree and blocks a port for %.0f s after its machine powers on: firmware gives up before that", wait.Seconds())
	}
	return ok("the bridge forwards on a new port immediately")
}

func readText(dir, name string) string {
	b, err := os.ReadFile(filepath.Join(dir, name))
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(b))
}

func (n *network) address(context.Context) Finding {
	own, err := netboot.InterfaceNetwork(n.Name)
	if err != nil {
		example := "10.0.0.1/24"
		if first := n.in.Range.First; first.IsValid() {
			b := netip.PrefixFrom(first, 24).Masked().Addr().As4()
			b[3] = 1
			example = netip.PrefixFrom(netip.AddrFrom4(b), 24).String()
		}
		return fail("sudo ip address add "+example+" dev "+n.Name, "it has no IPv4 address")
	}
	n.own = own
	if left, leased := leaseLeft(n.link, own.Addr()); leased {
		return warn("give it a static address, in the network configuration of this host", "%s is a DHCP lease with %s left: machines are given this address and lose the node when it changes", own, left)
	}
	return ok("%s", own)
}

// leaseLeft returns the remaining lifetime of an address that expires.
func leaseLeft(link netlink.Link, addr netip.Addr) (left time.Duration, leased bool) {
	all, err := netlink.AddrList(link, netlink.FAMILY_V4)
	if err != nil {
		return 0, false
	}
	const forever = 1<<32 - 1
	for _, a := range all {
		got, ok := netip.AddrFromSlice(a.IP.To4())
		if ok && got == addr && a.ValidLft > 0 && uint32(a.ValidLft) != forever {
			return time.Duration(a.ValidLft) * time.Second, true
		}
	}
	return 0, false
}

// subnet runs the server's own validation of range, router and address.
func (n *network) subnet(context.Context) Finding {
	if err := netboot.CheckInterface(n.in); err != nil {
		return fail(fmt.Sprintf("name a range in %s in interfaces, or give %s an address in the range's network", n.own.Masked(), n.Name), "%v", err)
	}
	if n.in.Mode == netboot.ModeDHCP && n.Range == "" {
		return ok("%s has no range, so only reservations and recorded addresses are served", n.own.Masked())
	}
	if n.in.Mode == netboot.ModeDHCP {
		return ok("%s is within its network %s", n.Range, n.own.Masked())
	}
	return ok("machines on %s are told what to boot", n.own.Masked())
}

// otherServers looks for other DHCP servers. A running node does that all the time, so its findings
// are used instead.
func (n *network) otherServers(ctx context.Context) Finding {
	if n.h.node.runs {
		return n.heardByNode()
	}
	found, err := netboot.FindServers(ctx, n.Name, n.h.Listen)
	switch {
	case errors.Is(err, os.ErrPermission):
		return skip("only root can look for other DHCP servers: sudo lpmos doctor")
	case err != nil:
		return skip("cannot look for other DHCP servers: %v", err)
	}
	return n.judge(found)
}

func (n *network) heardByNode() Finding {
	if n.h.node.view != nil {
		for _, a := range n.h.node.view.Alarms {
			if slices.Contains(strings.FieldsFunc(a, func(r rune) bool { return strings.ContainsRune(" :;,", r) }), n.Name) {
				return fail(n.beside(), "%s", a)
			}
		}
	}
	return ok("the running node has seen no unexpected DHCP server")
}

// judge decides whether the servers that answered suit the interface's mode.
func (n *network) judge(found []netboot.DHCPServer) Finding {
	i := slices.IndexFunc(found, func(s netboot.DHCPServer) bool { return s.Lends })
	boots := slices.IndexFunc(found, func(s netboot.DHCPServer) bool { return s.Boots })
	switch {
	case n.in.Mode == netboot.ModeDHCP:
	case n.in.Mode != netboot.ModeProxy:
		return ok("%d DHCP servers answered; this node only observes", len(found))
	case boots >= 0:
		return warn("remove the boot file and next server from its configuration", "%s also tells machines what to boot: whichever answers first wins", who(found[boots]))
	case i >= 0:
		return ok("%s assigns the addresses, and this node adds what to boot", who(found[i]))
	default:
		if here := netboot.Holders("udp", 67); len(here) > 0 { // a local server does not see this host's own packets
			return ok("%s (process %d) on this host has the DHCP port open, and this node adds what to boot", here[0].Name, here[0].PID)
		}
		return warn("start a DHCP server there, or let this node assign the addresses: mode: dhcp with a range", "no DHCP server answered within %s, but mode proxy needs one to assign the addresses", n.h.Listen)
	}
	if len(found) == 0 {
		return ok("no other DHCP server answered within %s", n.h.Listen)
	}
	first := found[max(i, 0)]
	if first.Addr == n.own.Addr() {
		return fail("find that MAC on the switch and unplug it", "another host answers DHCP with this host's address: %s", who(first))
	}
	if n.Range == "" {
		return ok("%s also answers; without a range, this node serves only its own machines", who(first))
	}
	return fail(n.beside(), "another DHCP server answers on %s: %s. Machines take the first offer, and that server's does not boot them from this node", n.Name, who(first))
}

func (n *network) beside() string {
	return fmt.Sprintf("stop that server, or work alongside it: interface %s with mode: proxy and no range", n.Name)
}

func who(s netboot.DHCPServer) string { return fmt.Sprintf("%s (MAC %s)", s.Addr, s.Card) }
