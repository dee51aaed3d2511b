package netboot

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"

	"golang.org/x/sys/unix"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/netboot/internal/socket"
	"github.com/lpmos/lpmos/netboot/lease"
	"github.com/lpmos/lpmos/netboot/pxe"
)

// startISC runs ISC dhcpd beside the node.
func startISC(t *testing.T, w *ethernet, head string) (stop func()) {
	t.Helper()
	testkit.Need(t, "dhcpd")
	dir := t.TempDir()
	conf, leases := filepath.Join(dir, "conf"), filepath.Join(dir, "leases")
	for name, text := range map[string]string{leases: "", conf: head + "default-lease-time 3600;\nsubnet 10.77.0.0 netmask 255.255.255.0 { range 10.77.0.200 10.77.0.220; }\n"} {
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return startBeside(t, w, []string{"Server starting service."}, "dhcpd", "-4", "-d", "-f", "-cf", conf, "-lf", leases, "-pf", filepath.Join(dir, "pid"), "d1")
}

// Servers are found with an INFORM from this host and, only while nothing else reveals them, a
// DISCOVER from one fake card.
func TestTheSearchCostsNothing(t *testing.T) {
	t.Parallel()
	const server = "10.77.0.66"
	informed := func(o *otherServers) {
		d, err := dhcpv4.FromBytes(rogueOffer([4]byte{1}, o.link.mac, server, ""))
		if err != nil {
			t.Fatal(err)
		}
		d.YourIPAddr, d.Options[optMessageType] = net.IPv4zero, []byte{byte(ack)}
		o.hear(socket.UDPPacket(netip.MustParseAddrPort(server+":67"), netip.AddrPortFrom(o.link.addr, 68), d.ToBytes()), rogueCard)
	}
	offered := func(o *otherServers) { o.hear(frame(server, ""), rogueCard) }
	type heard = []func(*otherServers)
	for _, c := range []struct {
		name   string
		mode   Mode
		beside bool
		heard  heard
		later  time.Duration
		n      int
		want   bool          // a DISCOVER
		pause  time.Duration // until the next
	}{
		{"a proxy at first", ModeProxy, false, nil, 0, 1, false, probeSoon},
		{"a proxy that nobody answers", ModeProxy, false, nil, 0, 2, true, probeSoon},
		{"a proxy beside who answers INFORM", ModeProxy, false, heard{informed}, 0, 3, false, probeEvery},
		{"for as long as that is known", ModeProxy, false, heard{informed}, 9 * time.Minute, 9, false, probeEvery},
		{"a proxy beside who answers DISCOVER alone", ModeProxy, false, heard{offered}, 4 * time.Minute, 4, false, probeEvery},
		{"before that is forgotten", ModeProxy, false, heard{offered}, 5 * time.Minute, 5, true, probeEvery},
		{"who lends beside others", ModeDHCP, true, heard{informed}, 0, 3, false, probeEvery},
		{"who lends, at first", ModeDHCP, false, nil, 0, 1, true, probeSoon},
		{"who lends, and nobody else", ModeDHCP, false, nil, 0, 9, true, probeEvery},
		{"a server of which it is not known whether it lends", ModeDHCP, false, heard{informed}, 0, 3, true, probeEvery},
		{"one that lends", ModeDHCP, false, heard{informed, offered}, 0, 3, false, probeAgain},
		{"one that lends and answers no INFORM", ModeDHCP, false, heard{offered}, 0, 3, true, probeAgain},
		{"one that is not heard any more", ModeDHCP, false, heard{informed, offered}, rivalGone, 3, true, probeEvery},
	} {
		in := testInterface(c.mode)
		in.BesideOtherServer = c.beside
		s := newSetupAt(t, in, "10.77.0.1/24", nil)
		o := s.watch(s.link)
		for _, f := range c.heard {
			f(o)
		}
		s.pass(c.later)
		if got, pause := o.mustDiscover(c.n), o.pause(c.n); got != c.want || pause != c.pause {
			t.Errorf("%s: DISCOVER %v, then %s of rest; want %v and %s", c.name, got, pause, c.want, c.pause)
		}
	}

	// A server that answers but no longer leases does not block leasing.
	s := newSetup(t, ModeDHCP)
	o := s.watch(s.link)
	offered(o)
	for range int((offerHolds + rivalGone) / (5 * time.Second)) {
		informed(o)
		if s.pass(5 * time.Second); o.quiet() == "" {
			t.Fatal("a server that lent lately keeps nobody from lending")
		}
		if o.known[0].offered.Add(offerHolds).Before(s.clock()) && !o.mustDiscover(9) {
			t.Fatal("it is not asked whether it lends still")
		}
		if s.clock().Sub(o.known[0].offered) >= offerHolds+rivalGone-5*time.Second {
			break
		}
	}
	informed(o)
	if s.pass(5 * time.Second); o.quiet() != "" {
		t.Errorf("quiet beside one that has lent nothing for long: %s", o.quiet())
	}
}

// What is beyond a relay is one server, whichever card its answers come from.
func TestAServerBehindARelayIsOne(t *testing.T) {
	t.Parallel()
	s := newSetup(t, ModeProxy)
	o := s.watch(s.link)
	o.hear(frame("10.1.0.5", ""), net.HardwareAddr{2, 0, 0, 0, 0, 8})
	o.hear(frame("10.1.0.5", ""), net.HardwareAddr{2, 0, 0, 0, 0, 9})
	if got := s.alarmTexts(); len(got) != 0 || len(o.known) != 1 {
		t.Errorf("%d servers, alarms: %q", len(o.known), got)
	}
}

// Probes are valid requests, and no node answers another's.
func TestTheProbes(t *testing.T) {
	t.Parallel()
	s := newSetupAt(t, testInterface(ModeDHCP), "10.77.0.1/24", nil)
	o := s.watch(s.link)
	for name, c := range map[string]struct {
		make func() []byte
		kind dhcpv4.MessageType
		card net.HardwareAddr
		has  string
	}{
		"INFORM":   {o.inform, inform, s.link.mac, "10.77.0.1"},
		"DISCOVER": {o.discover, discover, net.HardwareAddr{0x42, 0, 0, 0, 0, 1}, "0.0.0.0"},
	} {
		one, other := c.make(), c.make()
		if src, dst := [4]byte(one[12:16]), [4]byte(one[16:20]); src != s.link.addr.As4() || dst != broadcast.As4() {
			t.Fatalf("%s: from %v to %v", name, src, dst)
		}
		d, err := dhcpv4.FromBytes(one[28:])
		if err != nil || d.MessageType() != c.kind || !d.IsBroadcast() || d.ClientIPAddr.String() != c.has || !bytes.Equal(d.ClientHWAddr, c.card) {
			t.Errorf("%s: %v, %v", name, d, err)
		}
		if !bytes.Equal(one[28+28:28+34], other[28+28:28+34]) || bytes.Equal(one[28+4:28+8], other[28+4:28+8]) {
			t.Errorf("%s: the next is of another card, or of the same transaction", name)
		}
		for _, mode := range []Mode{ModeDHCP, ModeProxy} {
			other := newSetupAt(t, testInterface(mode), "10.77.0.2/24", &beside{self: "n2", alive: []string{"n2"}, urls: []string{"http://10.77.0.1:80"}})
			req, drop := parseRequest(one[28:], netip.MustParseAddrPort("10.77.0.1:68"))
			if drop != "" {
				t.Fatal(drop)
			}
			r := other.responder(other.link)
			for _, answer := range []answerFunc{r.answer, r.proxyOffer} {
				if _, ok := answer(t.Context(), req); ok {
					t.Errorf("%s: a node in mode %s answers another's", name, mode)
				}
			}
		}
	}
	for _, own := range []string{"02:00:00:00:00:01", "42:00:00:00:00:01", "52:54:00:12:34:56", "00:25:90:00:00:01"} {
		hw, _ := net.ParseMAC(own)
		if made, ok := macOf(probeCard(hw)); !ok || made == own {
			t.Errorf("%s asks as %s", own, made)
		}
	}
}

// Each common server is detected and named as a rival: when it leases or, in proxy mode, beside the
// network's own.
func TestRivalsAreFound(t *testing.T) {
	testkit.Slow(t)
	if ranIsolated(t) {
		return
	}
	for name, start := range map[string]func(*testing.T, *ethernet){
		"kea": func(t *testing.T, w *ethernet) { startKea(t, w) },
		"isc": func(t *testing.T, w *ethernet) { startISC(t, w, "") },
	} {
		t.Run(name, func(t *testing.T) {
			w := newEthernet(t)
			start(t, w)
			s := newSetup(t, ModeDHCP)
			w.start(s)
			eventually(t, func() error {
				if got := s.alarmTexts(); len(got) != 1 || !strings.Contains(got[0], "another DHCP server is running: 10.77.0.2 (MAC ") || !strings.Contains(got[0], "will not assign addresses") {
					return fmt.Errorf("alarms: %q", got)
				}
				return nil
			})
		})
	}
	t.Run("proxy", func(t *testing.T) {
		testkit.Need(t, "dnsmasq")
		w := newEthernet(t)
		s := newSetup(t, ModeProxy)
		w.start(s)
		o := s.others[0]
		o.hear(frame("10.77.0.254", ""), rogueCard) // the network's own
		startDnsmasq(t, w, "dnsmasq")
		o.changed <- struct{}{} // as if the minute were over
		eventually(t, func() error {
			if got := strings.Join(s.alarmTexts(), ";"); !strings.Contains(got, "another DHCP server is running: 10.77.0.2 (MAC ") {
				return errors.New("alarms: " + got)
			}
			return nil
		})
	})
}

// Routers also relay requests from this node's own wire, and bring its answers back. Neither its
// probes nor its answers count as another server's, and another node's probe is not a machine.
func TestARelayOnTheWireIsNoRival(t *testing.T) {
	t.Parallel()
	others := &beside{self: "n1", alive: []string{"n1"}, urls: []string{"http://10.77.0.2:80"}, share: lease.Share{Blocks: []lease.Block{{Range: testInterface(ModeDHCP).Range}}}}
	s := newSetupAt(t, testInterface(ModeDHCP), "10.77.0.1/24", others)
	others.share.Heard = s.clock()
	o := s.watch(s.link)
	node := &otherServers{link: s.link, stats: o.stats}
	node.link.addr, node.link.mac = netip.MustParseAddr("10.77.0.2"), net.HardwareAddr{2, 0, 0, 0, 0, 2}
	for name, probe := range map[string][]byte{"its own DISCOVER": o.discover(), "its own INFORM": o.inform(), "another node's DISCOVER": node.discover(), "another node's INFORM": node.inform()} {
		payload, _, _ := udpPayload(probe, dhcpServerPort)
		copy(payload[24:], ip4("10.77.0.254")) // giaddr
		req, drop := parseRequest(payload, netip.MustParseAddrPort("10.77.0.254:67"))
		if drop != "" {
			t.Fatal(drop)
		}
		if _, ok := s.responder(s.link).answer(t.Context(), req); ok || len(s.events.Of(req.machine.MAC)) != 0 {
			t.Errorf("%s through a relay is taken for a machine's: answered %v, %v", name, ok, s.events.Of(req.machine.MAC))
		}
	}

	// An unrelayed probe in this node's name is another host's, which learns of the clash.
	payload, _, _ := udpPayload(o.discover(), dhcpServerPort)
	if req, _ := parseRequest(payload, netip.MustParseAddrPort("10.77.0.1:68")); req.pkt != nil {
		if _, ok := s.responder(s.link).answer(t.Context(), req); !ok {
			t.Error("a host that has this node's address does not hear of it")
		}
	}

	for _, c := range []struct {
		server, relay string
		client        net.HardwareAddr
		alarms        int
	}{
		{"10.77.0.1", "10.77.0.254", rogueCard, 0},
		{"10.77.0.1", "10.99.0.254", rogueCard, 1},
		{"10.77.0.66", "10.77.0.254", rogueCard, 1},
		{"10.77.0.254", "10.77.0.254", rogueCard, 0},             // a relay that stands in for the server,
		{"10.77.0.254", "10.77.0.254", probeCard(s.link.mac), 1}, // and for a different one
	} {
		s := newSetup(t, ModeDHCP)
		o := s.watch(s.link)
		d := decoded(t, rogueOffer([4]byte{1}, c.client, c.server, pxe.LoaderBIOS))
		d.GatewayIPAddr = net.ParseIP(c.relay)
		o.hear(socket.UDPPacket(netip.MustParseAddrPort(c.relay+":67"), netip.AddrPortFrom(broadcast, dhcpClientPort), d.ToBytes()), rogueCard)
		if got := s.alarmTexts(); len(got) != c.alarms || (o.quiet() != "") != (c.alarms > 0) {
			t.Errorf("%s answers through %s: %q, and this node is quiet: %q", c.server, c.relay, got, o.quiet())
		}
	}
}

// The same with a real relay, and a machine that asks beside it.
func TestANodeLeasesBesideARelay(t *testing.T) {
	testkit.Slow(t)
	if ranIsolated(t) {
		return
	}
	testkit.Need(t, "dhcrelay")
	w := newEthernet(t)
	startBeside(t, w, []string{"Sending on"}, "dhcrelay", "-4", "-d", "-i", "d1", "10.77.0.1")
	s := newSetup(t, ModeDHCP)
	s.timePasses()
	w.start(s)
	w.tenant(t).keepsRenewing(t, time.Second)
	s.await(t, "the relay brings back a probe", func() bool { return s.Stats()["dhcp.drop.another network"] > 0 })
	if got, quiet := s.alarmTexts(), s.others[0].quiet(); len(got) != 0 || quiet != "" {
		t.Errorf("alarms: %q, quiet: %q", got, quiet)
	}
}

const tenantCard = "52:54:00:00:00:99"

// tenant is a machine leased by another server.
type tenant struct {
	out, in *socket.Raw
	addr    netip.Addr
}

// tenant gets a lease, on the machines' side.
func (w *ethernet) tenant(t *testing.T) *tenant {
	t.Helper()
	w.inside("ip", "link", "set", "v1", "address", tenantCard)
	m := &tenant{}
	w.there(func() (err error) {
		ifi, err := net.InterfaceByName("v1")
		if err != nil {
			return err
		}
		if m.in, err = openUDPTo(link{Interface: Interface{Name: "v1"}, index: ifi.Index}, dhcpClientPort); err != nil {
			return err
		}
		t.Cleanup(func() { m.in.Close() })
		m.out, err = socket.OpenRaw(ifi.Index, unix.ETH_P_IP, false)
		return err
	})
	t.Cleanup(func() { m.out.Close() })
	offered := m.ask(t, packet{kind: discover, broadcast: true})
	server := addrOption(offered, optServerID)
	m.addr = addrField(offered.YourIPAddr.To4())
	m.ask(t, packet{kind: reqst, broadcast: true, opts: map[uint8][]byte{optServerID: server.AsSlice(), optRequestedIP: m.addr.AsSlice()}})
	w.inside("ip", "address", "add", m.addr.String()+"/24", "dev", "v1")
	m.renew(t) // which takes a while: the server's host still knows that nobody answers ARP for the address
	return m
}

// renew asks for the address that it has.
func (m *tenant) renew(t *testing.T) {
	t.Helper()
	m.ask(t, packet{kind: reqst, ciaddr: m.addr.String()})
}

// ask sends a packet, again and again, until it is answered.
func (m *tenant) ask(t *testing.T, p packet) *dhcpv4.DHCPv4 {
	t.Helper()
	p.mac = tenantCard
	from := netip.AddrPortFrom(netip.MustParseAddr(orDefault(p.ciaddr, "0.0.0.0")), dhcpClientPort)
	send := func() {
		if err := m.out.Send(socket.UDPPacket(from, netip.AddrPortFrom(broadcast, dhcpServerPort), p.bytes()), broadcastCard); err != nil {
			t.Error(err)
		}
	}
	send()
	again := time.NewTicker(time.Second)
	defer again.Stop()
	answers := make(chan *dhcpv4.DHCPv4, 1)
	go func() {
		buf := make([]byte, 2048)
		for {
			n, _, err := m.in.Receive(buf)
			if err != nil {
				return
			}
			if reply, _, ok := parseServerReply(buf[:n]); ok && reply.ClientHWAddr.String() == tenantCard && addrField(reply.YourIPAddr.To4()).IsValid() {
				answers <- reply
				return
			}
		}
	}()
	for range testkit.Patience / time.Second {
		select {
		case reply := <-answers:
			return reply
		case <-again.C:
			send()
		}
	}
	t.Fatalf("the network's own server does not answer a %s", p.kind)
	return nil
}

// keepsRenewing renews the lease twice a second. Every renewal has to be answered.
func (m *tenant) keepsRenewing(t *testing.T, long time.Duration) {
	t.Helper()
	const pace = 500 * time.Millisecond
	for range long / pace {
		m.renew(t)
		time.Sleep(pace)
	}
}
