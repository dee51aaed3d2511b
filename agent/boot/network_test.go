package boot

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/pin/pintest"
	"github.com/lpmos/lpmos/appliance/testkit"
)

const nodeURL = "https://10.77.0.1:8443"

// The boot card's link comes up late, and its DHCP server with it. Meanwhile the other
// card has an address, in a network where somebody else has the node's.
func TestUpWaitsForTheCardWithANode(t *testing.T) {
	if outside(t) {
		return
	}
	c := pintest.New(t)
	boot, other := newSegment(t, "boot0", "10.77.0.1/24"), newSegment(t, "other0", "10.77.0.1/24")
	boot.node(c)
	boot.dnsmasq()
	other.listen() // and say nothing
	other.dnsmasq()
	boot.run("ip link set srv down")
	n := network(t, c, boot)
	n.on("other0", "cannot reach any node", func() { boot.run("ip link set srv up") })
	l, err := n.Up(t.Context())
	if err != nil || l.Interface != "boot0" {
		t.Fatalf("up on %s, %v", l, err)
	}
	n.said("boot0", "boot NIC): no link")
	if have := addresses(t, "other0"); len(have) != 0 {
		t.Errorf("the other card keeps %v", have)
	}
}

// The boot card is silent for good, and a node answers on the other.
func TestUpTakesAnotherCardWithANode(t *testing.T) {
	if outside(t) {
		return
	}
	c := pintest.New(t)
	boot, other := newSegment(t, "boot0", "10.77.0.1/24"), newSegment(t, "other0", "10.77.0.1/24")
	boot.run("ip link set srv down")
	other.node(c)
	other.dnsmasq()
	n := network(t, c, boot)
	n.slow = 24 * time.Hour // so waiting for the boot card cannot succeed
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Patience)
	defer cancel()
	l, err := n.Up(ctx)
	if err != nil || l.Interface != "other0" {
		t.Fatalf("up on %s, %v", l, err)
	}
}

// The node accepts no claim code through a router, so such a card comes second while the boot card's
// port may just be slow.
func TestANodeBehindARouterIsNotTakenAtOnce(t *testing.T) {
	if outside(t) {
		return
	}
	c := pintest.New(t)
	boot, office := newSegment(t, "boot0", "10.77.0.1/24"), newSegment(t, "office0", "192.168.7.1/24")
	boot.node(c)
	office.run("ip addr add 10.77.0.1/32 dev lo")
	office.node(c)
	office.dnsmasq("--dhcp-range=192.168.7.100,192.168.7.150,10m")
	n := network(t, c, boot)
	n.on("office0", "only through a router", func() { boot.dnsmasq() })
	if l, err := n.Up(t.Context()); err != nil || l.Interface != "boot0" {
		t.Fatalf("up on %s, %v", l, err)
	}
	n.said("boot0", "no response from any DHCP server")

	n = network(t, c, boot)
	loaded := false
	n.isCard = func(name string) bool { return loaded || name != "boot0" }
	n.on("office0", "only through a router", func() { loaded = true })
	if l, err := n.Up(t.Context()); err != nil || l.Interface != "boot0" {
		t.Fatalf("with a driver that takes long, up on %s, %v", l, err)
	}
	n.said("boot NIC", "not found")

	boot.run("ip link set srv down")
	n = network(t, c, boot)
	n.slow = 1 // the boot card has had its time
	if l, err := n.Up(t.Context()); err != nil || l.Interface != "office0" {
		t.Fatalf("up on %s, %v", l, err)
	}
}

// The lease and its DHCP server are lost mid-install. The machine does not move to a network without a
// node, on this card or another, and keeps its address until it gets a new one. Back in its network it
// continues without looking for a node: the agent may know others by now.
func TestALostLeaseMovesNobodyToANetworkWithoutANode(t *testing.T) {
	if outside(t) {
		return
	}
	c := pintest.New(t)
	boot, other := newSegment(t, "boot0", "10.77.0.1/24"), newSegment(t, "other0", "10.88.0.1/24")
	stopNode := boot.node(c)
	stop := boot.dnsmasq()
	other.dnsmasq("--dhcp-range=10.88.0.100,10.88.0.150,10m")
	n := network(t, c, boot)
	l, err := n.Up(t.Context())
	if err != nil || l.Interface != "boot0" {
		t.Fatalf("up on %s, %v", l, err)
	}
	stop()
	stopNode()
	kept := func() {
		if have := addresses(t, "boot0"); !slices.Equal(have, []string{l.Address.String()}) {
			t.Errorf("the card of the install has %v", have)
		}
	}
	n.on("other0", "cannot reach any node", func() {
		kept()
		boot.run("ip addr add 10.66.0.1/24 dev srv")
		stop = boot.dnsmasq("--dhcp-range=10.66.0.100,10.66.0.150,10m")
	})
	n.on("boot0", "has address 10.66.0.1", func() {
		kept()
		stop()
		boot.dnsmasq("--dhcp-range=10.77.0.200,10.77.0.250,10m")
	})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	n.on("network: IP address changed to 10.77.0.2", "", cancel)
	l.Time, l.Renew, l.Rebind = time.Second, time.Millisecond, time.Millisecond
	n.Keep(ctx, l)
	if have := addresses(t, "other0"); len(have) != 0 {
		t.Errorf("the other card has %v", have)
	}
}

// The DHCP server is gone for longer than the lease, and the node, behind a router, still
// answers. The install goes on: no other card is tried, which would bring a default route
// of its own.
func TestALostLeaseDoesNotCutOffAnInstall(t *testing.T) {
	if outside(t) {
		return
	}
	c := pintest.New(t)
	boot, other := newSegment(t, "boot0", "192.168.7.1/24"), newSegment(t, "other0", "10.88.0.1/24")
	boot.run("ip addr add 10.77.0.1/32 dev lo")
	boot.node(c)
	stop := boot.dnsmasq("--dhcp-range=192.168.7.100,192.168.7.150,10m")
	other.dnsmasq("--dhcp-range=10.88.0.100,10.88.0.150,10m")
	n := network(t, c, boot)
	if _, err := n.Up(t.Context()); err != nil {
		t.Fatal(err)
	}
	stop()
	n.on("retrying on all NICs", "", func() { boot.dnsmasq("--dhcp-range=192.168.7.100,192.168.7.150,10m") })
	if l, err := n.Up(t.Context()); err != nil || l.Interface != "boot0" {
		t.Fatalf("up on %s, %v", l, err)
	}
	if slices.ContainsFunc(n.lines, func(l string) bool { return strings.Contains(l, "other0") }) {
		t.Error("the other card was tried")
	}
}

// Two cards share a network, as before bonding. Packets for a card's address must arrive on that card,
// or neither lease is renewed.
func TestTwoCardsInOneNetwork(t *testing.T) {
	if outside(t) {
		return
	}
	c := pintest.New(t)
	boot := newSegment(t, "boot0", "10.77.0.1/24")
	boot.alsoOf("other0", "10.77.0.1/24")
	boot.node(c)
	boot.dnsmasq()
	n := network(t, c, boot)
	l, err := n.Up(t.Context())
	if err != nil || l.Interface != "boot0" {
		t.Fatalf("up on %s, %v", l, err)
	}
	for range 5 { // either may answer first
		boot.run("ip neigh flush all")
		if _, err := n.renewOnce(t.Context(), l, false); err != nil {
			t.Fatalf("renewed: %v", err)
		}
	}
}

// What the server gives is on the interface: the MTU and each of the routes.
func TestMTUAndRoutesAreSet(t *testing.T) {
	if outside(t) {
		return
	}
	boot := newSegment(t, "boot0", "10.77.0.1/24")
	boot.dnsmasq("--dhcp-option=26,1400", "--dhcp-option=121,10.8.0.0/16,10.77.0.254,172.16.0.0/20,0.0.0.0,0.0.0.0/0,10.77.0.1,10.9.0.0/16,10.200.0.1")
	n := network(t, pintest.New(t), boot)
	if cards := n.cards(t.Context()); len(cards) != 1 || !cards[0].link {
		t.Fatalf("cards %+v", cards)
	}
	l, err := n.acquire(t.Context(), boot.card(), bootWaits)
	if err != nil {
		t.Fatal(err)
	}
	if mtu := boot.card().MTU; mtu != 1400 {
		t.Errorf("the MTU is %d", mtu)
	}
	want := []string{
		"default via 10.77.0.1 dev boot0", "10.8.0.0/16 via 10.77.0.254 dev boot0", "10.9.0.0/16 via 10.200.0.1 dev boot0",
		"10.77.0.0/24 dev boot0 proto kernel scope link src " + l.Address.Addr().String(), "10.200.0.1 dev boot0 scope link", "172.16.0.0/20 dev boot0 scope link",
	}
	if have := routes(t); !slices.Equal(have, want) {
		t.Errorf("routes\n%s\nwant\n%s", strings.Join(have, "\n"), strings.Join(want, "\n"))
	}
	next, err := n.renewOnce(t.Context(), l, false)
	if err != nil || next.Address != l.Address || next.Time != 10*time.Minute {
		t.Errorf("renewed: %s %v", next, err)
	}

	// Settings the link rejects are skipped and reported.
	l.MTU, l.Routes = 70000, readRouting("10.10.0.0/16 "+l.Address.Addr().Next().String(), "10.11.0.0/16 255.255.255.255")
	if err := n.configure(l); err != nil {
		t.Fatal(err)
	}
	n.said("cannot set MTU 70000", "")
	n.said("cannot add route 10.11.0.0/16 via 255.255.255.255", "")
	if have := routes(t); !slices.ContainsFunc(have, func(r string) bool { return strings.HasPrefix(r, "10.10.0.0/16") }) {
		t.Errorf("routes %q", have)
	}
}

// A single-host address with an off-link gateway, as cloud and hosting providers use:
// by the router (option 3) and by a list of routes.
func TestAGatewayOutsideTheOwnNetwork(t *testing.T) {
	if outside(t) {
		return
	}
	c := pintest.New(t)
	for name, options := range map[string][]string{
		"router": {"--dhcp-option=3,172.31.1.1"},
		"routes": {"--dhcp-option=121,0.0.0.0/0,172.31.1.1,172.31.1.1/32,0.0.0.0"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newSegment(t, name+"0", "192.168.7.1/24")
			w.run("ip addr add 172.31.1.1/32 dev srv")
			w.run("ip addr add 10.77.0.1/32 dev lo")
			w.node(c)
			w.dnsmasq(append(options, "--dhcp-range=192.168.7.100,192.168.7.150,10m", "--dhcp-option=1,255.255.255.255")...)
			n := network(t, c, w)
			l, err := n.Up(t.Context())
			if err != nil || l.Address.Bits() != 32 {
				t.Fatalf("%s, %v", l, err)
			}
			_ = setAddress(w.iface, noAddress)
		})
	}
}

// Another DHCP server on the node's wire gives addresses of another network and no router.
// The node answers there, and so the agent has to get to it.
func TestANodeOfAnotherNetworkOnTheWire(t *testing.T) {
	if outside(t) {
		return
	}
	c := pintest.New(t)
	boot := newSegment(t, "boot0", "10.77.0.1/24")
	boot.run("ip addr add 10.66.0.1/24 dev srv")
	boot.node(c)
	boot.dnsmasq("--dhcp-range=10.66.0.100,10.66.0.150,10m", "--dhcp-option=option:router")
	if _, err := network(t, c, boot).Up(t.Context()); err != nil {
		t.Fatal(err)
	}
	conn, err := net.Dial("tcp", hostPort(nodeURL))
	if err != nil {
		t.Fatal(err)
	}
	_ = conn.Close()
}

// listener is a network whose console a test listens to.
type listener struct {
	*Network
	t     *testing.T
	mu    sync.Mutex
	lines []string
	ons   []*on
}

type on struct {
	parts []string
	do    func()
}

// network is that of a machine which booted from the wire.
func network(t *testing.T, c *pintest.Cluster, boot *segment) *listener {
	n := &listener{t: t}
	n.Network = &Network{BootMAC: boot.card().HardwareAddr.String(), Nodes: []string{nodeURL}, Trust: c.Verifier(), Rand: func() uint32 { return 77 },
		isCard: func(string) bool { return true }, Say: n.say}
	return n
}

func (n *listener) say(format string, args ...any) {
	line := fmt.Sprintf(format, args...)
	n.t.Log(line)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.lines = append(n.lines, line)
	for _, o := range n.ons {
		if o.do != nil && hasAll(line, o.parts) {
			o.do()
			o.do = nil
		}
	}
}

// on does something, once, when a line with both parts comes.
func (n *listener) on(one, other string, do func()) {
	n.ons = append(n.ons, &on{[]string{one, other}, do})
}

// said checks that a line with both parts came.
func (n *listener) said(one, other string) {
	n.t.Helper()
	if !slices.ContainsFunc(n.lines, func(l string) bool { return hasAll(l, []string{one, other}) }) {
		n.t.Errorf("the console does not say %q, %q", one, other)
	}
}

func hasAll(line string, parts []string) bool {
	return !slices.ContainsFunc(parts, func(p string) bool { return !strings.Contains(line, p) })
}

func addresses(t *testing.T, iface string) (list []string) {
	t.Helper()
	ifc, err := net.InterfaceByName(iface)
	if err != nil {
		t.Fatal(err)
	}
	all, err := ifc.Addrs()
	if err != nil {
		t.Fatal(err)
	}
	for _, a := range all {
		if p := netip.MustParsePrefix(a.String()); p.Addr().Is4() {
			list = append(list, p.String())
		}
	}
	return list
}

func routes(t *testing.T) (list []string) {
	t.Helper()
	out, err := exec.Command("ip", "-4", "route").CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	for line := range strings.Lines(string(out)) {
		list = append(list, strings.TrimSpace(line))
	}
	return list
}

func TestARelayedAgentNeedsNoRouteToANode(t *testing.T) {
	if outside(t) {
		return
	}
	boot := newSegment(t, "boot0", "10.77.0.1/24")
	n := network(t, pintest.New(t), boot)
	n.Relayed = true
	n.Uplink.Address = "10.77.0.5/24"
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Patience)
	defer cancel()
	l, err := n.Up(ctx)
	if err != nil || l.Interface != "boot0" {
		t.Fatalf("up on %s, %v", l, err)
	}
}
