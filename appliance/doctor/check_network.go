package doctor

import (
	"cmp"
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

	"github.com/lpmos/lpmos/agent/plain/service"
	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/appliance/hostnet"
	"github.com/lpmos/lpmos/netboot"
	"github.com/lpmos/lpmos/netboot/lease"
	"github.com/lpmos/lpmos/netboot/portholder"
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
		link.Under = []Check{n.check("mtu", n.mtu), n.check("spanning-tree", n.spanningTree)}
		if i.Mode != config.ModeIPv6 {
			link.Under = append(link.Under, address)
		}
		if len(n.in.IPv6) > 0 {
			link.Under = append(link.Under, n.ipv6Checks())
		}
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
	ifIPv4 := func(id string, look func(context.Context) Finding) Check {
		return Check{ID: id, Look: func(ctx context.Context) Finding {
			if n.Name == "" {
				return skip("no usable interface has an IPv4 address")
			}
			return look(ctx)
		}}
	}
	port := func(port int) Check { return ifIPv4("port-"+strconv.Itoa(port), n.udpPort(port)) }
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
				if n.Name == "" && c.Address.Addr().Is4() {
					n = network{h: h, own: c.Address, in: netboot.Interface{Name: c.Name, Mode: netboot.ModeProxy}}
					n.Name = c.Name
				}
			}
			if len(fit) == 0 {
				return Finding{Verdict: Skip, Reason: "no usable interface found: " + strings.Join(not, ", ")}
			}
			return ok("LPMOS can use %s", strings.Join(fit, " or "))
		},
		Under: []Check{port(67), port(69), ifIPv4("port-boot", n.bootPort)}}
}

// network is one configured interface.
type network struct {
	config.Interface
	h  *Host
	in netboot.Interface

	link netlink.Link // once it was found
	own  netip.Prefix // once it was found
	own6 netip.Addr   // likewise

	status, status6 hostnet.Status // as a node would see the interface; set with link
}

func (n *network) check(id string, look func(context.Context) Finding) Check {
	return Check{ID: id, Of: n.Name, Look: look}
}

// netbootInterface is what the node would serve. The configuration was checked.
func netbootInterface(c config.Interface) netboot.Interface {
	out := netboot.Interface{Name: c.Name, Mode: netboot.Mode(c.Mode)}
	if in, err := c.Netboot(); err == nil {
		out.Mode = in.Mode
		out.IPv6 = in.IPv6
	}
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
		return skip("disabled (mode is off)")
	}
	n.inspect()
	link, err := netlink.LinkByName(n.Name)
	if err != nil {
		all, _ := net.Interfaces() // without them the sentence is shorter
		var names []string
		for _, i := range all {
			names = append(names, i.Name)
		}
		return fail(n.fixOr("correct the name in the interfaces setting; run ip link to list interfaces"),
			"interface %q not found; available interfaces: %s", n.Name, strings.Join(names, ", "))
	}
	n.link = link
	return ok("%s (%s), mode %s", n.Name, link.Attrs().HardwareAddr, n.Mode)
}

// inspect judges the interface as a node does, with the addresses at which it was last served.
func (n *network) inspect() {
	in, err := n.Netboot()
	if err != nil {
		return
	}
	nic, err := netboot.ReadNIC(n.Name)
	if err != nil {
		return
	}
	used, _ := hostnet.Load(n.h.Config.DataDir) // without it, the advice is less exact
	n.status = used.Inspect(in, nic)
	n.status6 = used.InspectIPv6(in, nic)
	if n.Mode == config.ModeIPv6 {
		n.status = n.status6
	}
}

// fixOr returns the node's own fix if the host has changed under an interface that it has served.
func (n *network) fixOr(general string) string {
	if n.status.Err == nil || n.status.MayBeTypo {
		return general
	}
	return n.status.Report.Fix
}

func (n *network) carrier(context.Context) Finding {
	a := n.link.Attrs()
	switch {
	case a.Flags&net.FlagUp == 0:
		return fail(n.fixOr("sudo ip link set "+n.Name+" up"), "the interface is down")
	case a.RawFlags&unix.IFF_LOWER_UP == 0:
		return fail("check the cable and the switch port; ip link show "+n.Name+" should report LOWER_UP", "no carrier: the cable is unplugged or the switch port is down")
	}
	return ok("the link is up")
}

func (n *network) mtu(context.Context) Finding {
	switch mtu := n.link.Attrs().MTU; {
	case mtu < 1500:
		return warn("sudo ip link set "+n.Name+" mtu 1500", "the MTU is %d, so 1468-byte TFTP blocks are fragmented, and PXE firmware cannot reassemble them", mtu)
	case mtu > 1500:
		return warn("sudo ip link set "+n.Name+" mtu 1500, unless the whole network uses this MTU", "the MTU is %d, but firmware and machines use 1500 and will not receive larger packets", mtu)
	default:
		return ok("%d", mtu)
	}
}

// spanningTree checks a bridge on this host: while a port listens and learns, it drops a machine's
// packets for longer than firmware waits.
func (n *network) spanningTree(context.Context) Finding {
	if n.link.Type() != "bridge" {
		return skip("the interface is not a bridge; on your switch, configure the machines' ports as edge ports (PortFast)")
	}
	dir := filepath.Join("/sys/class/net", n.Name)
	// If /sys belongs to another network namespace, it describes another bridge.
	if readText(dir, "ifindex") != strconv.Itoa(n.link.Attrs().Index) || readText(dir, "address") != n.link.Attrs().HardwareAddr.String() {
		return skip("cannot read the bridge settings from /sys")
	}
	delay, err := strconv.Atoi(readText(dir, "bridge/forward_delay"))
	if err != nil {
		return skip("cannot read the bridge settings from /sys")
	}
	wait := 2 * time.Duration(delay) * 10 * time.Millisecond // in hundredths of a second, twice: listening and learning
	if readText(dir, "bridge/stp_state") != "0" && wait > time.Second {
		return warn(fmt.Sprintf("sudo ip link set %s type bridge stp_state 0", n.Name), "spanning tree blocks a bridge port for %.0f s after a machine powers on, so PXE boot times out", wait.Seconds())
	}
	return ok("new bridge ports start forwarding immediately")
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
	if err != nil && n.in.Mode == netboot.ModeObserve {
		return skip("the interface has no IPv4 address, and observe mode needs none")
	}
	if err != nil {
		example := "10.0.0.1/24"
		if first := n.in.Range.First; first.IsValid() {
			b := netip.PrefixFrom(first, 24).Masked().Addr().As4()
			b[3] = 1
			example = netip.PrefixFrom(netip.AddrFrom4(b), 24).String()
		}
		return fail(n.fixOr("sudo ip address add "+example+" dev "+n.Name), "the interface has no IPv4 address")
	}
	if n.status.Err == nil && len(n.status.NIC.Addresses) > 0 {
		own = n.status.NIC.Addresses[0] // the primary address need not be the kernel's first
	}
	n.own = own
	if left, leased := leaseLeft(n.link, own.Addr()); leased {
		return warn("configure a static IP address on this interface", "%s was assigned by DHCP (the lease expires in %s); if the address changes, machines will lose their connection to the node", own, left)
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
	if err := cmp.Or(n.status.Err, netboot.CheckInterface(n.in)); err != nil {
		fix := fmt.Sprintf("set a DHCP range within %s in the interfaces setting, or assign %s an address in the same subnet as the range", n.own.Masked(), n.Name)
		return fail(n.fixOr(fix), "%v", err)
	}
	if report, down := n.h.node.down(service.Network, n.Name); down {
		return fail(report.Fix, "%s", report.Problem)
	}
	if report := n.status.Report; report.State == service.Warning {
		return warn(report.Fix, "%s", report.Problem)
	}
	if n.in.Mode == netboot.ModeDHCP && n.Range == "" {
		return ok("%s has no DHCP range, so only reservations and addresses in machine records are served", n.own.Masked())
	}
	if n.in.Mode == netboot.ModeDHCP {
		return ok("%s is within subnet %s", n.Range, n.own.Masked())
	}
	return ok("machines on %s receive boot options", n.own.Masked())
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
		return skip("detecting other DHCP servers requires root; run sudo lpmos doctor")
	case err != nil:
		return skip("cannot check for other DHCP servers: %v", err)
	}
	return n.judge(found)
}

func (n *network) heardByNode() Finding {
	if n.h.node.view != nil {
		for _, a := range netbootAlarms(n.h.node.view) {
			if slices.Contains(strings.FieldsFunc(a, func(r rune) bool { return strings.ContainsRune(" :;,", r) }), n.Name) {
				return fail(n.beside(), "%s", a)
			}
		}
	}
	return ok("the running node detected no unexpected DHCP servers")
}

// judge decides whether the servers that answered suit the interface's mode.
func (n *network) judge(found []netboot.DHCPServer) Finding {
	i := slices.IndexFunc(found, func(s netboot.DHCPServer) bool { return s.Lends })
	boots := slices.IndexFunc(found, func(s netboot.DHCPServer) bool { return s.Boots })
	switch {
	case n.in.Mode == netboot.ModeDHCP:
	case n.in.Mode != netboot.ModeProxy:
		return ok("%d DHCP servers responded; this node is in observe mode", len(found))
	case boots >= 0:
		return warn("remove the boot file and next-server options from the other DHCP server", "%s also sends PXE boot options; machines will use whichever server responds first", who(found[boots]))
	case i >= 0:
		return ok("%s assigns IP addresses, and this node provides the PXE boot options", who(found[i]))
	default:
		if here := portholder.Holders("udp", 67); len(here) > 0 { // a local server does not see this host's own packets
			return ok("%s (process %d) is listening on this host's DHCP port, and this node provides the PXE boot options", here[0].Name, here[0].PID)
		}
		return warn("start a DHCP server on this network, or set mode: dhcp and a range to let this node assign addresses", "no DHCP server responded within %s; proxy mode requires an existing DHCP server", n.h.Listen)
	}
	if len(found) == 0 {
		return ok("no other DHCP server responded within %s", n.h.Listen)
	}
	first := found[max(i, 0)]
	if first.Addr == n.own.Addr() {
		return fail("find that MAC address on the switch and disconnect the device", "another DHCP server is using this host's IP address: %s", who(first))
	}
	if n.Range == "" {
		return ok("DHCP server %s is also active; this node has no DHCP range, so it serves only known machines", who(first))
	}
	return fail(n.beside(), "another DHCP server is active on %s: %s. Machines that accept its offer first will not boot from this node", n.Name, who(first))
}

func (n *network) beside() string {
	return fmt.Sprintf("stop the other DHCP server, or run alongside it by setting interface %s to mode: proxy with no range", n.Name)
}

func who(s netboot.DHCPServer) string { return fmt.Sprintf("%s (MAC %s)", s.Addr, s.Card) }
