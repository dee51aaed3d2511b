package netboot

import (
	"errors"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/netboot/internal/socket"
	"github.com/lpmos/lpmos/netboot/lease"
	"github.com/lpmos/lpmos/netboot/pxe"
)

// liveSetup is a server without sockets that follows SetInterfaces.
type liveSetup struct {
	*setup
	t      *testing.T
	r      *responder
	others *otherServers
}

func newLiveSetup(t *testing.T, mode Mode, more ...Network) *liveSetup {
	s := newSetupOf(t, mode, []string{"10.77.0.1/24", "10.78.0.1/24"}, more...)
	s.cfg.network = func(string) (netip.Prefix, error) { return netip.ParsePrefix("10.77.0.1/24") }
	live := &liveSetup{setup: s, t: t, r: s.responder(s.link), others: s.watch(s.link)}
	live.r.quiet = live.others.quiet
	s.register(&openInterface{link: s.link, responder: live.r, others: live.others})
	return live
}

func (s *Server) editInterface(t testing.TB, edit func(*Interface)) {
	t.Helper()
	in := s.interfaces()[0]
	edit(&in)
	if err := s.SetInterfaces([]Interface{in}); err != nil {
		t.Fatal(err)
	}
}

func (s *liveSetup) setRange(r lease.Range) {
	s.editInterface(s.t, func(in *Interface) { in.Range = r })
}

func (s *liveSetup) begin(p packet) (reply, bool) {
	req, _ := parseRequest(p.bytes(), netip.AddrPort{})
	req.unicast = p.unicast || p.giaddr != ""
	return s.r.ports()[dhcpServerPort](s.t.Context(), req)
}

func (s *liveSetup) expect(p packet, want dhcpv4.MessageType) (*dhcpv4.DHCPv4, destination) {
	s.t.Helper()
	out, ok := s.begin(p)
	out, ok = out.wait(ok)
	d := &dhcpv4.DHCPv4{}
	if ok {
		var err error
		d, err = dhcpv4.FromBytes(out.packet)
		if err != nil {
			s.t.Fatal(err)
		}
	}
	if d.MessageType() != want {
		s.t.Fatalf("%+v: got %s, want %s", p, d.MessageType(), want)
	}
	return d, out.to
}

func (s *liveSetup) acquire(mac, relay, want string) *dhcpv4.DHCPv4 {
	s.t.Helper()
	d, _ := s.expect(packet{kind: discover, mac: mac, giaddr: relay}, offer)
	if d.YourIPAddr.String() != want {
		s.t.Fatalf("%s was offered %s, want %s", mac, d.YourIPAddr, want)
	}
	d, _ = s.expect(packet{kind: reqst, mac: mac, giaddr: relay, opts: map[uint8][]byte{50: ip4(want), 54: d.Options[54]}}, ack)
	return d
}

func TestAClientOutsideAChangedRangeMoves(t *testing.T) {
	t.Parallel()
	s := newLiveSetup(t, ModeDHCP)
	s.acquire(macA, "", "10.77.0.100")
	s.acquire(card(1), "", "10.77.0.101")
	s.editInterface(t, func(in *Interface) {
		in.Range = span("10.77.0.101", "10.77.0.102")
		in.DNS = addrs("10.77.0.54")
	})
	s.expect(packet{kind: reqst, mac: card(1), ciaddr: "10.77.0.101", unicast: true}, ack)
	s.expect(packet{kind: reqst, ciaddr: "10.77.0.100", unicast: true}, nak)
	s.expect(packet{kind: reqst, ciaddr: "10.77.0.100"}, nak)
	s.expect(packet{kind: reqst, opts: map[uint8][]byte{50: ip4("10.77.0.100")}}, nak)
	if got := s.acquire(macA, "", "10.77.0.102").DNS(); len(got) != 1 || got[0].String() != "10.77.0.54" {
		t.Errorf("DNS servers: got %v, want 10.77.0.54", got)
	}
}

func TestALeaseOutsideTheRangeKeepsItsAddressFromOthers(t *testing.T) {
	t.Parallel()
	s := newLiveSetup(t, ModeDHCP)
	s.acquire(macA, "", "10.77.0.100")
	s.setRange(span("10.77.0.150", "10.77.0.160"))
	s.expect(packet{kind: reqst, ciaddr: "10.77.0.100", unicast: true}, nak) // it may be lost
	s.setRange(span("10.77.0.100", "10.77.0.100"))
	s.expect(packet{kind: discover, mac: card(1)}, silence)

	s.setRange(lease.Range{})
	if got := s.alarmTexts(); len(got) > 0 {
		t.Errorf("alarms about the old range: got %q, want none", got)
	}
	s.expect(packet{kind: reqst, ciaddr: "10.77.0.100", unicast: true}, nak)
	s.fleet.keeps(card(1), netip.MustParseAddr("10.77.0.100"))
	s.expect(packet{kind: discover, mac: card(1)}, silence)
	s.pass(LeaseUsual)
	s.acquire(card(1), "", "10.77.0.100")
}

func TestARequestInFlightGetsNoLeaseFromTheOldRange(t *testing.T) {
	t.Parallel()
	s := newLiveSetup(t, ModeDHCP)
	out, ok := s.begin(packet{kind: reqst, opts: map[uint8][]byte{50: ip4("10.77.0.100"), 54: ip4("10.77.0.1")}})
	s.setRange(span("10.77.0.150", "10.77.0.160"))
	out.wait(ok)
	if got := s.LeaseTable(); len(got) > 0 {
		t.Errorf("leases: got %v, want none", got)
	}
}

func TestRelayedNetworksAreAddedChangedAndRemoved(t *testing.T) {
	t.Parallel()
	s := newLiveSetup(t, ModeDHCP)
	client := netip.MustParseAddr("10.79.0.100")
	s.expect(packet{kind: discover, giaddr: "10.79.0.1"}, silence)
	s.editInterface(t, func(in *Interface) { in.Networks = []Network{behind} })
	s.acquire(macA, "10.79.0.1", client.String())

	changed := behind
	changed.Range = span("10.79.0.10", "10.79.0.20")
	changed.OnlyListed = new(true)
	changed.PermanentLease = new(48 * time.Hour)
	s.editInterface(t, func(in *Interface) { in.Networks = []Network{changed} })
	if _, to := s.expect(packet{kind: reqst, ciaddr: client.String(), unicast: true}, nak); to.addr.Addr() != client {
		t.Errorf("the NAK went to %s, want %s", to.addr, client)
	}
	if !s.onlyListedAt(client, s.link.addr) || s.onlyListedAt(netip.MustParseAddr("10.77.0.100"), s.link.addr) {
		t.Error("want only_listed on the relayed network alone")
	}
	if got := s.servedAt(client)[0].PermanentLease; got != 48*time.Hour {
		t.Errorf("permanent lease: got %s, want 48h", got)
	}
	s.editInterface(t, func(in *Interface) { in.Networks = nil })
	s.expect(packet{kind: discover, giaddr: "10.79.0.1"}, silence)
}

func TestAProxyFollowsItsSettings(t *testing.T) {
	t.Parallel()
	s := newLiveSetup(t, ModeProxy)
	firmware := packet{kind: discover, giaddr: "10.79.0.1", opts: map[uint8][]byte{60: []byte("PXEClient:Arch:00000"), 93: {0, 0}}}
	s.expect(firmware, silence)
	s.editInterface(t, func(in *Interface) { in.Networks = []Network{{Prefix: behind.Prefix}} })
	s.expect(firmware, offer)
	s.editInterface(t, func(in *Interface) { in.OnlyListed = true })
	s.expect(firmware, silence)
}

func TestARelayedRenewalOfAPeersLeaseGetsNoNAK(t *testing.T) {
	t.Parallel()
	s := newLiveSetup(t, ModeDHCP, behind)
	s.r.peers = &beside{self: "a", share: lease.Share{Blocks: []lease.Block{{Range: span("10.79.0.100", "10.79.0.149")}}}}
	s.expect(packet{kind: reqst, ciaddr: "10.79.0.150", giaddr: "10.79.0.1"}, silence)
	s.expect(packet{kind: reqst, ciaddr: "10.79.0.149", giaddr: "10.79.0.1"}, nak)
}

func TestWaitingForAShareOfANewRangeRaisesNoAlarm(t *testing.T) {
	t.Parallel()
	s := newLiveSetup(t, ModeDHCP)
	s.r.peers = &beside{self: "a", share: lease.Share{Blocks: []lease.Block{{Range: s.link.Range}}, Heard: s.clock()}}
	s.setRange(span("10.77.0.10", "10.77.0.20"))
	for want, wait := range []time.Duration{claimWithin, handoverWithin} {
		s.pass(wait)
		s.expect(packet{kind: discover}, silence)
		if got := s.alarmTexts(); len(got) != want {
			t.Errorf("after %s: got alarms %q, want %d", wait, got, want)
		}
	}
}

func TestAWantedBlockWithALeaseIsTheLastResort(t *testing.T) {
	t.Parallel()
	s := newLiveSetup(t, ModeDHCP)
	s.acquire(macA, "", "10.77.0.100")
	pool := []lease.PoolBlock{
		{Range: span("10.77.0.100", "10.77.0.101"), Owner: "a", Wanted: "b"},
		{Range: span("10.77.0.102", "10.77.0.103"), Owner: "a", Wanted: "b"},
		{Range: span("10.77.0.104", "10.77.0.104"), Owner: "a"},
	}
	s.r.peers = &beside{self: "a", share: lease.ShareOf("a", pool, s.clock())}
	s.Yield("a", pool)
	d, _ := s.expect(packet{kind: discover, mac: card(1), opts: map[uint8][]byte{50: ip4("10.77.0.101")}}, offer)
	if d.YourIPAddr.String() != "10.77.0.104" {
		t.Errorf("got %s, want the open block's 10.77.0.104", d.YourIPAddr)
	}
	s.acquire(card(2), "", "10.77.0.101")
	s.expect(packet{kind: discover, mac: card(3)}, silence)

	inFlight := s.r.terms()
	s.pass(LeaseUsual)
	if got := s.Yield("a", pool); len(got) != 2 {
		t.Fatalf("yields %v, want both wanted blocks", got)
	}
	if s.leases.Allows(macA, pool[0].First, inFlight) {
		t.Error("a block that is being handed over can still be leased from")
	}
}

func TestRefusedSettingsChangeNothing(t *testing.T) {
	t.Parallel()
	s := newLiveSetup(t, ModeDHCP)
	for _, c := range []struct {
		want, field string
		edit        func(*Interface)
	}{
		{"cannot be removed", "", func(in *Interface) { in.Name = "br1" }},
		{"mode, ipv6 and no_probe", "", func(in *Interface) { in.Mode = ModeProxy }},
		{"attached networks", "", func(in *Interface) { in.Networks = []Network{second} }},
		{"overlap", "network", func(in *Interface) { in.Networks = []Network{behind, named, behind} }},
		{"outside", "range", func(in *Interface) { in.Range = behind.Range }},
		{"outside", "router", func(in *Interface) { in.Router = behind.Router }},
	} {
		in := testInterface(ModeDHCP)
		in.Range = span("10.77.0.10", "10.77.0.20")
		c.edit(&in)
		err := s.SetInterfaces([]Interface{in})
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("got %v, want %q", err, c.want)
		}
		bad, ok := errors.AsType[*NetworkError](err)
		if c.field != "" && (!ok || bad.Field != c.field) {
			t.Errorf("got %#v, want the field %s", bad, c.field)
		}
		s.acquire(macA, "", "10.77.0.100")
	}
}

func TestANetworkWithoutARangeIsSilentToOtherClients(t *testing.T) {
	t.Parallel()
	for network, relay := range map[string]string{"10.77.0.": "", "10.79.0.": "10.79.0.1"} {
		s := newLiveSetup(t, ModeDHCP, Network{Prefix: behind.Prefix}, named)
		s.setRange(lease.Range{})
		other := network + "120"
		for _, p := range []packet{
			{kind: discover},
			{kind: inform, ciaddr: other},
			{kind: reqst, ciaddr: other},
			{kind: reqst, ciaddr: other, unicast: true},
			{kind: reqst, ciaddr: "192.0.2.7", unicast: true},
			{kind: reqst, opts: map[uint8][]byte{50: ip4(other)}},
			{kind: reqst, opts: map[uint8][]byte{50: ip4("192.0.2.7")}},
			{kind: reqst, opts: map[uint8][]byte{50: ip4(other), 54: ip4("10.77.0.1")}},
		} {
			p.giaddr = relay
			s.expect(p, silence)
		}
		recorded := netip.MustParseAddr(network + "7")
		s.fleet.keeps(card(1), recorded)
		s.acquire(card(1), relay, recorded.String())
		if err := s.SetReservations([]Reservation{{Machine: card(2), Addr: recorded.Next()}}); err != nil {
			t.Fatal(err)
		}
		s.acquire(card(2), relay, network+"8")
		s.acquire(card(3), "10.80.0.1", "10.80.0.100")
		if !s.assignsIn(recorded) || s.assignsIn(netip.MustParseAddr(other)) {
			t.Errorf("want boot scripts to treat %s as this node's, and %s as another server's", recorded, other)
		}
	}
}

func TestAnotherServerMattersOnlyWithARange(t *testing.T) {
	t.Parallel()
	s := newLiveSetup(t, ModeDHCP, behind)
	s.setRange(lease.Range{})
	theirs := rogueOffer([4]byte{1}, net.HardwareAddr{2, 0, 0, 0, 0, 9}, "10.77.0.9", "pxelinux.0")
	s.others.hear(socket.UDPPacket(netip.MustParseAddrPort("10.77.0.9:67"), netip.AddrPortFrom(broadcast, 68), theirs), rogueCard)
	if alarms, pause := s.alarmTexts(), s.others.quiet(); len(alarms) > 0 || pause != "" {
		t.Errorf("without a range: got alarms %q and pause %q, want neither", alarms, pause)
	}
	s.setRange(span("10.77.0.100", "10.77.0.199"))
	s.expect(packet{kind: discover}, silence)
	if got := s.alarmTexts(); len(got) != 1 {
		t.Errorf("with a range: got alarms %q, want one", got)
	}
}

func TestNewClientsUseTheAttachedNetworkThatHasARange(t *testing.T) {
	t.Parallel()
	s := newLiveSetup(t, ModeDHCP, second)
	s.setRange(lease.Range{})
	s.acquire(macA, "", "10.78.0.100")
}

// manyNetworks returns relayed /24 networks from 10.100.0.0 on.
func manyNetworks(count int) (all []Network) {
	for i := range count {
		at := func(host byte) netip.Addr { return netip.AddrFrom4([4]byte{10, byte(100 + i>>8), byte(i), host}) }
		all = append(all, Network{Prefix: netip.PrefixFrom(at(0), 24), Range: lease.Range{First: at(100), Last: at(199)}, Router: at(1)})
	}
	return all
}

func TestARunningServerTakesOnANetworkBehindARealRelay(t *testing.T) {
	testkit.Slow(t)
	testkit.Need(t, "dhcrelay")
	testkit.Need(t, "udhcpc", "busybox")
	if ranIsolated(t) {
		return
	}
	w := newEthernet(t)
	router := w.behindRouter()
	s := newSetup(t, ModeDHCP)
	s.editInterface(t, func(in *Interface) { in.Range = lease.Range{} })
	w.start(s)
	w.relay(router, "m0")
	s.editInterface(t, func(in *Interface) { in.Networks = append(manyNetworks(5000), behind) })
	if got := w.leaseOn(t, "m1"); got != "10.79.0.100" {
		t.Fatalf("got the address %q, want 10.79.0.100", got)
	}
	w.inside("ip", "address", "replace", "10.79.0.100/24", "dev", "m1")
	w.inside("ip", "route", "replace", "default", "via", "10.79.0.1")
	if got := w.inside("busybox", "tftp", "-g", "-r", pxe.LoaderShim, "-l", "/dev/stdout", "10.77.0.1"); got != "shim" {
		t.Errorf("TFTP: got %q, want shim", got)
	}
	if got := s.Stats(); got["echo.asked"] != 1 || got["dhcp.probe"] != 0 {
		t.Errorf("got %v, want one ping and no search for other servers", got)
	}
	if !s.RollCall().Ask(behind.Range.First) {
		t.Error("the roll call does not reach the new network")
	}
}
