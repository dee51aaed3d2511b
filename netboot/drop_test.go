package netboot

import (
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/netboot/event"
	"github.com/lpmos/lpmos/netboot/pxe"
)

// routerAt is the address of the relaying router in the node's network.
const routerAt = "10.77.0.254"

// relayedPXE is a DISCOVER of UEFI firmware through a relay, with link selection unless that is empty.
func relayedPXE(relay, linkSelection string) packet {
	opts := map[uint8][]byte{optVendorClass: []byte("PXEClient:Arch:00007:UNDI:003016"), optClientArch: {0, 7}}
	if linkSelection != "" {
		opts[optRelayInfo] = slices.Concat([]byte{relayLinkSelection, 4}, ip4(linkSelection))
	}
	return packet{kind: discover, giaddr: relay, opts: opts}
}

func requestFrom(t testing.TB, p packet, from string) request {
	t.Helper()
	req, drop := parseRequest(p.bytes(), netip.MustParseAddrPort(from+":67"))
	if drop != "" {
		t.Fatalf("dropped: %s", drop)
	}
	return req
}

// wantSilence sends a packet to port 67, in either mode.
func (s *setup) wantSilence(t *testing.T, p packet) {
	t.Helper()
	r := s.responder(s.link)
	answer := r.answer
	if s.link.Mode == ModeProxy {
		answer = r.proxyOffer
	}
	if _, ok := answer(t.Context(), requestFrom(t, p, routerAt)); ok {
		t.Fatalf("%+v was answered", p)
	}
}

func (s *setup) onlyDrop(t *testing.T, kind string) event.Drop {
	t.Helper()
	drops := s.Drops()
	if len(drops) != 1 || drops[0].Kind != kind {
		t.Fatalf("got the drops %+v, want one of kind %s", drops, kind)
	}
	return drops[0]
}

func TestDropOfARelayNamesTheFix(t *testing.T) {
	t.Parallel()
	small := Network{Prefix: netip.MustParsePrefix("10.81.0.0/26"), Range: span("10.81.0.10", "10.81.0.20")}
	counters := map[Mode]string{ModeDHCP: "dhcp.drop.another network", ModeProxy: "proxy.ignored"}
	for _, c := range []struct{ name, relay, selects, kind, fix string }{
		{"unknown", "10.90.0.1", "", "unknown-relay", "network add 10.90.0.0/24 --via 10.77.0.0/24"},
		{"next to a served network", "10.81.0.65", "", "unknown-relay", "network add 10.81.0.64/26 "},
		{"selects an unknown network", "192.168.9.1", "10.99.0.0", "unknown-relay", "network add 10.99.0.0/24 "},
		{"outside its unknown network", "10.255.0.7", "10.99.0.1", "unknown-relay", "--relays 10.255.0.7"},
		{"not listed", "10.80.0.2", "", "relay-not-listed", "--relays 10.80.0.1,192.168.9.1,10.77.0.9,10.79.0.9,10.80.0.2"},
		{"selects a served network", "10.90.0.1", "10.79.0.0", "relay-not-listed", "set 10.79.0.0/24 --relays 10.90.0.1"},
		{"the node's address", "10.77.0.1", "", "invalid-relay", "giaddr"},
		{"a broadcast address", "10.79.0.255", "", "invalid-relay", "giaddr"},
		{"a multicast address", "224.0.0.1", "", "invalid-relay", "giaddr"},
	} {
		for mode, counter := range counters {
			t.Run(c.name+" in mode "+string(mode), func(t *testing.T) {
				s := newSetupOf(t, mode, []string{"10.77.0.1/24"}, behind, named, small)
				for range 3 {
					s.wantSilence(t, relayedPXE(c.relay, c.selects))
				}
				d := s.onlyDrop(t, c.kind)
				if !strings.Contains(d.Text, c.relay) || !strings.Contains(d.Text, c.selects) {
					t.Errorf("%q does not name the relay and its link selection", d.Text)
				}
				if !d.Problem || !strings.Contains(d.Fix, c.fix) {
					t.Errorf("got %+v, want a problem with the fix %q", d, c.fix)
				}
				if mode == ModeProxy && strings.Contains(d.Fix, "--range") {
					t.Errorf("%q suggests a range to a proxy", d.Fix)
				}
				if d.Count != 3 || s.Stats()[counter] != 3 {
					t.Errorf("counted %d and %v, want 3", d.Count, s.Stats())
				}
				if seen := s.events.Of(macA); len(seen) != 1 || seen[0].Hint != d.Fix {
					t.Errorf("got the timeline %+v, want one event with the fix", seen)
				}
				s.pass(alarmLasts)
				if left := s.Drops(); len(left) > 0 {
					t.Errorf("%+v did not expire", left)
				}
			})
		}
	}
}

func TestDropNoticeEndsWhenTheNetworkIsServed(t *testing.T) {
	t.Parallel()
	for _, mode := range []Mode{ModeDHCP, ModeProxy} {
		s := newLiveSetup(t, mode)
		send := func() {
			answer := (*responder).answer
			if mode == ModeProxy {
				answer = (*responder).proxyOffer
			}
			answer(s.r.current(), t.Context(), requestFrom(t, relayedPXE("10.79.0.2", ""), routerAt))
		}
		serve := func(relays []netip.Addr) {
			t.Helper()
			network := behind
			network.Relays = relays
			s.editInterface(t, func(in *Interface) { in.Networks = []Network{network} })
			if left := s.Drops(); len(left) > 0 {
				t.Errorf("mode %s: %+v remains with the relays %v", mode, left, relays)
			}
		}
		send()
		s.tftpSources(s.r, s.link)(netip.MustParseAddr("10.79.0.100"))
		if got := s.Drops(); len(got) != 2 {
			t.Errorf("mode %s: got %+v, want the relay and the TFTP client", mode, got)
		}
		serve(addrs("10.79.0.1"))
		send()
		serve(s.onlyDrop(t, "relay-not-listed").SuggestedRelays)
	}
}

func TestDropWhilePausedIsAProblemOnlyBesideAnotherServer(t *testing.T) {
	t.Parallel()
	for why, kind := range map[string]string{pausedToLook: "checking-for-servers", "left to another": "paused"} {
		s := newSetup(t, ModeDHCP)
		s.quiet = func() string { return why }
		s.ask(t, packet{kind: discover})
		s.onlyDrop(t, kind)
	}
}

func TestRoutineDropsAreNoProblem(t *testing.T) {
	t.Parallel()
	probe := packet{kind: discover, giaddr: "10.90.0.1", opts: map[uint8][]byte{optClientID: []byte(proberID + "10.77.0.1")}}
	for _, c := range []struct {
		kind string
		mode Mode
		p    packet
	}{
		{"took-another-offer", ModeDHCP, packet{kind: reqst, opts: map[uint8][]byte{optServerID: ip4("10.77.0.2")}}},
		{"foreign-client", ModeDHCP, packet{kind: inform, ciaddr: "10.90.0.9"}},
		{"node-probe", ModeDHCP, probe},
		{"not-a-netboot", ModeProxy, packet{kind: discover}},
	} {
		s := newSetup(t, c.mode)
		s.wantSilence(t, c.p)
		if d := s.onlyDrop(t, c.kind); d.Problem || s.DropsVersion() != 0 {
			t.Errorf("%+v counts as a problem", d)
		}
	}
}

func TestAFloodOfDropsEvictsNoMachine(t *testing.T) {
	t.Parallel()
	s := newSetup(t, ModeDHCP)
	s.fleet.boots(macA, Decision{})
	s.fleet.boots(macB, Decision{})
	s.wantSilence(t, relayedPXE("10.90.0.1", ""))
	flood := func(pause time.Duration) {
		for i := range rememberedMachines + 1 {
			s.pass(pause)
			p := relayedPXE(netip.AddrFrom4([4]byte{11, byte(i >> 8), byte(i), 1}).String(), "")
			p.mac = net.HardwareAddr{2, 0, 0, 0, byte(i >> 8), byte(i)}.String()
			s.wantSilence(t, p)
		}
	}
	flood(time.Microsecond)
	drops := s.Drops()
	if len(drops) != maxDropOrigins || drops[len(drops)-1].MAC != macA {
		t.Errorf("got %+v, want %d drops, the oldest of %s", drops, maxDropOrigins, macA)
	}
	s.wantSilence(t, packet{kind: discover, mac: macB, giaddr: "10.91.0.1"})
	if got, want := len(s.events.Recent(1000)), strangerEventsAtOnce+2; got != want {
		t.Errorf("got %d events, want %d: a burst and both machines", got, want)
	}
	flood(time.Second) // slow enough to pass the rate limit
	if len(s.events.Of(macA)) != 1 {
		t.Errorf("%s has lost its timeline", macA)
	}
	if n := len(s.events.SeenClients(rememberedMachines)); n > 300 || len(s.drops.lastEvent) > maxDropEvents {
		t.Errorf("%d clients and %d event times are remembered", n, len(s.drops.lastEvent))
	}
}

func TestDropBehindNAT(t *testing.T) {
	t.Parallel()
	own, router := netip.MustParseAddr("10.79.0.100"), netip.MustParseAddr(routerAt)
	script := func(s *setup, from netip.Addr) {
		ask := scriptRequest{from: from, mac: macA, path: s.paths().new(macA, own)}
		s.scripts().of(t.Context(), ipxe{}, ask)
	}
	proxyRequest := relayedPXE("", "")
	proxyRequest.kind, proxyRequest.ciaddr = reqst, own.String()
	for _, c := range []struct {
		name, kind string
		send       func(*setup)
	}{
		{"script", "behind-nat", func(s *setup) { script(s, netip.MustParseAddr("192.0.2.1")) }},
		{"bootloader", "behind-nat", func(s *setup) { _, _, _ = s.tftp(s.link).open(pxe.LoaderUEFI, router) }},
		{"proxyDHCP", "behind-nat", func(s *setup) {
			s.responder(s.link).proxyBoot(t.Context(), requestFrom(t, proxyRequest, "192.0.2.1"))
		}},
		{"script from a neighbor", "wrong-address", func(s *setup) { script(s, own.Next()) }},
		{"TFTP from elsewhere", "unserved-source", func(s *setup) {
			_, _, _ = s.tftp(s.link).open("switch.cfg", router)
			s.responder(s.link).dropTFTP(netip.MustParseAddr("192.0.2.1"))
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newSetupOf(t, ModeDHCP, []string{"10.77.0.1/24"}, behind)
			p := relayedPXE("10.79.0.1", "")
			p.kind = reqst
			p.opts[optServerID], p.opts[optRequestedIP] = ip4("10.77.0.1"), own.AsSlice()
			s.ask(t, p)
			s.drops.answered(requestFrom(t, p, routerAt))

			c.send(s)
			s.onlyDrop(t, c.kind)
			s.pass(time.Minute)
			s.lookForStalls()
			isNAT := c.kind == "behind-nat"
			if stall, _ := s.events.Stall(macA); (stall.ID == "behind-nat") != isNAT {
				t.Errorf("got the stall %+v for a drop of kind %s", stall, c.kind)
			}
			script(s, own)
			if left := s.Drops(); isNAT && len(left) > 0 {
				t.Errorf("%+v remains after a boot without NAT", left)
			}
		})
	}
}

func BenchmarkDrop(b *testing.B) {
	s := newSetup(b, ModeDHCP)
	r := s.responder(s.link)
	req := requestFrom(b, relayedPXE("10.90.0.1", ""), routerAt)
	b.ReportAllocs()
	for b.Loop() {
		r.decide(b.Context(), req)
	}
}
