package doctor

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/lpmos/lpmos/netboot"
	"github.com/lpmos/lpmos/netboot/lease"
)

// Candidate is an interface of this host that a node might serve.
type Candidate struct {
	Name    string
	Card    string
	Address netip.Prefix // IPv6 only if it has no usable IPv4 address; invalid if it has neither
	Default bool         // it has this host's default route
	Router  netip.Addr   // the gateway of that route
	NoLink  bool         // as on a direct cable to a machine that is off
	Why     string       // why it cannot be served; empty if it can
}

// Candidates lists this host's interfaces except loopback, usable ones first. It sends no packets.
func Candidates() ([]Candidate, error) {
	links, err := netlink.LinkList()
	if err != nil {
		return nil, fmt.Errorf("cannot list network interfaces: %w", err)
	}
	routes, err := netlink.RouteList(nil, netlink.FAMILY_V4)
	if err != nil {
		return nil, fmt.Errorf("cannot list routes: %w", err)
	}
	var out []Candidate
	for _, l := range links {
		a := l.Attrs()
		if a.Flags&net.FlagLoopback != 0 {
			continue
		}
		c := Candidate{Name: a.Name, Card: a.HardwareAddr.String(), NoLink: a.RawFlags&unix.IFF_LOWER_UP == 0}
		if own, err := netboot.InterfaceNetwork(a.Name); err == nil {
			c.Address = own
		}
		if !c.Address.Addr().IsGlobalUnicast() {
			c.Address = cmp.Or(ipv6Address(l), c.Address)
		}
		for _, r := range routes {
			if r.LinkIndex == a.Index && (r.Dst == nil || r.Dst.IP.IsUnspecified()) {
				c.Default = true
				c.Router, _ = netip.AddrFromSlice(r.Gw.To4())
			}
		}
		c.Why = unfit(l, links, c.Address)
		out = append(out, c)
	}
	slices.SortStableFunc(out, func(a, b Candidate) int {
		return cmp.Or(cmp.Compare(a.rank(), b.rank()), cmp.Compare(a.Name, b.Name))
	})
	return out, nil
}

// ipv6Address returns a link's lowest address in a /64 network that machines can boot in, if it has one.
func ipv6Address(l netlink.Link) (own netip.Prefix) {
	all, _ := netlink.AddrList(l, netlink.FAMILY_V6) // without them, IPv6 is not offered
	for _, a := range all {
		p, _ := netip.ParsePrefix(a.IPNet.String()) // an invalid prefix has no 64 bits
		if p.Bits() == 64 && p.Addr().IsGlobalUnicast() && (!own.IsValid() || p.Addr().Less(own.Addr())) {
			own = p
		}
	}
	return own
}

// rank is lower for a better choice.
func (c Candidate) rank() int {
	switch {
	case c.Why != "":
		return 3
	case c.Address.Addr().Is6():
		return 2
	case c.NoLink:
		return 1
	}
	return 0
}

// virtualNames matches the bridges and links of containers and virtual machines.
var virtualNames = regexp.MustCompile(`^(docker\d+|br-[0-9a-f]{12}|virbr\d+.*|lxcbr\d+|lxdbr\d+|incusbr\d+|cni\d+|cni-podman\d+|podman\d+|kube-bridge|cbr\d+|cilium_.*|flannel.*|cali[0-9a-f]{8,}|veth[0-9a-z]{4,}|vnet\d+|tap.*|lxc[0-9a-f]{8,})$`)

// unfit says why an interface cannot be served.
func unfit(l netlink.Link, all []netlink.Link, own netip.Prefix) string {
	a := l.Attrs()
	tunnels := []string{"tuntap", "wireguard", "gre", "gretap", "ip6gre", "ipip", "ip6tnl", "sit", "vti", "vti6", "vxlan", "geneve", "erspan", "xfrm", "ppp", "can", "vcan"}
	switch {
	case slices.Contains(tunnels, l.Type()) || a.EncapType == "ppp" || a.EncapType == "none":
		return "a tunnel"
	case wireless(a):
		return "wireless; PXE boot requires a wired network"
	case virtualNames.MatchString(a.Name):
		return "created for containers or virtual machines"
	case l.Type() == "dummy" || l.Type() == "ifb":
		return "a virtual device with no network attached"
	case a.MasterIndex != 0:
		for _, m := range all {
			if m.Attrs().Index == a.MasterIndex {
				return "part of " + m.Attrs().Name
			}
		}
		return "part of another interface"
	case a.Flags&net.FlagUp == 0:
		return "down (sudo ip link set " + a.Name + " up)"
	case a.RawFlags&unix.IFF_LOWER_UP == 0 && !own.IsValid():
		return "no link; check the cable and the switch port"
	case !own.IsValid():
		return "no IPv4 address (sudo ip address add 10.0.0.1/24 dev " + a.Name + ")"
	case own.Addr().IsLinkLocalUnicast():
		return "link-local address only, because no DHCP server responded"
	case own.Addr().Is4() && own.Bits() > 29:
		return fmt.Sprintf("a point-to-point network (/%d), too small for machines", own.Bits())
	}
	return ""
}

// wireless consults /sys if that describes this interface, and otherwise the udev name.
func wireless(a *netlink.LinkAttrs) bool {
	dir := filepath.Join("/sys/class/net", a.Name)
	if readText(dir, "ifindex") == strconv.Itoa(a.Index) {
		for _, name := range []string{"wireless", "phy80211"} {
			if _, err := os.Stat(filepath.Join(dir, name)); err == nil {
				return true
			}
		}
	}
	return strings.HasPrefix(a.Name, "wl")
}

// ProposeFree returns the longest part of a range without a taken address.
func ProposeFree(r lease.Range, taken []netip.Addr) lease.Range {
	var best lease.Range
	length := 0
	from, n := r.First, 0
	for a := r.First; ; a = a.Next() {
		if r.Contains(a) && !slices.Contains(taken, a) {
			if n == 0 {
				from = a
			}
			n++
			if n > length {
				best, length = lease.Range{First: from, Last: a}, n
			}
			continue
		}
		if n = 0; !r.Contains(a) {
			return best
		}
	}
}

// ProposeRange proposes addresses to lease: a hundred in the host's own /24, or the upper half of a
// smaller network. The server skips its own address and the router's.
func ProposeRange(own netip.Prefix) (lease.Range, bool) {
	if !own.IsValid() || !own.Addr().Is4() || own.Bits() > 29 {
		return lease.Range{}, false
	}
	at := func(base netip.Addr, n int) netip.Addr {
		b := base.As4()
		b[3] += byte(n)
		return netip.AddrFrom4(b)
	}
	if own.Bits() <= 24 {
		base := netip.PrefixFrom(own.Addr(), 24).Masked().Addr()
		return lease.Range{First: at(base, 100), Last: at(base, 199)}, true
	}
	base, size := own.Masked().Addr(), 1<<(32-own.Bits())
	return lease.Range{First: at(base, size/2), Last: at(base, size-2)}, true
}
