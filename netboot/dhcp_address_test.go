package netboot

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"sync"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"

	"github.com/lpmos/lpmos/netboot/lease"
)

// The cost of a room of machines all asking for their first address at once.
func BenchmarkAThousandUnknownClientsAreOffered(b *testing.B) {
	in := testInterface(ModeDHCP)
	in.Range = span("10.77.64.0", "10.77.127.255")
	for b.Loop() {
		s := newSetupAt(b, in, "10.77.0.1/16", nil)
		terms := s.responder(s.link).terms()
		for n := range 1000 {
			if _, ok := s.leases.Offer(fmt.Sprintf("02:00:00:00:%02x:%02x", n>>8, n&255), terms, netip.Addr{}); !ok {
				b.Fatal("no address is left")
			}
		}
	}
}

// No ACK leaves before its lease is on the disk, and none at all if that fails.
func TestNoACKBeforeTheDisk(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name string
		err  error
		acks uint64
	}{{"it is written", nil, 1}, {"the disk is full", errors.New("no space left"), 0}} {
		t.Run(c.name, func(t *testing.T) {
			s := newSetup(t, ModeDHCP)
			var written func(error)
			s.storeLeases(func(_ lease.Lease, _ string, done func(error)) { written = done })
			p := takes(macA, "10.77.0.100")
			req, drop := parseRequest(p.bytes(), netip.MustParseAddrPort("0.0.0.0:68"))
			if drop != "" {
				t.Fatal(drop)
			}
			out, ok := s.responder(s.link).decide(context.Background(), req)
			if !ok || out.later == nil || out.packet != nil {
				t.Fatalf("answered at once: %+v", out)
			}
			var made finish
			out.later(func(f finish) { made = f })
			if made != nil || s.Stats()["dhcp.ack"] != 0 || len(s.Events().Of(macA)) != 0 {
				t.Fatalf("acknowledged before it is written: %v", s.Stats())
			}
			written(c.err)
			out, ok = made()
			if ok != (c.acks == 1) || s.Stats()["dhcp.ack"] != c.acks || s.Stats()["dhcp.drop.lease not stored"] != 1-c.acks {
				t.Errorf("answered %v: %v", ok, s.Stats())
			}
			if d, err := dhcpv4.FromBytes(out.packet); ok && (err != nil || d.MessageType() != dhcpv4.MessageTypeAck) {
				t.Errorf("the answer is %v, %v", d, err)
			}
		})
	}
}

// Machines that accept their offers are not spoofed, so any number get their leases in one go.
func TestWhoTakesItsAddressIsNoFlood(t *testing.T) {
	t.Parallel()
	in := testInterface(ModeDHCP)
	in.Range = span("10.77.16.0", "10.77.63.255")
	s := newSetupAt(t, in, "10.77.0.1/16", nil)
	s.storeLeases(func(_ lease.Lease, _ string, done func(error)) { done(nil) })
	for n := range 2 * unknownClientsAtOnce {
		mac, _ := nth(n)
		offer, _ := s.ask(t, packet{kind: discover, mac: mac})
		if offer == nil {
			t.Fatalf("machine %d is not answered: %v", n, s.Stats())
		}
		ack, _ := s.ask(t, takes(mac, offer.YourIPAddr.String()))
		if ack == nil || ack.MessageType() != dhcpv4.MessageTypeAck {
			t.Fatalf("machine %d is not lent %s: %v", n, offer.YourIPAddr, ack)
		}
	}
	// What was never offered gives nothing back.
	for n := 2 * unknownClientsAtOnce; ; n++ {
		mac, addr := nth(n)
		if ack, _ := s.ask(t, takes(mac, addr.String())); ack == nil {
			t.Fatal("no answer to a REQUEST")
		}
		mac = "06" + mac[2:]
		if offer, _ := s.ask(t, packet{kind: discover, mac: mac}); offer == nil {
			break
		}
		if n > 4*unknownClientsAtOnce {
			t.Fatal("strangers that take nothing are answered without end")
		}
	}
}

// takes is the REQUEST of a machine for what it was offered.
func takes(mac, addr string) packet {
	return packet{kind: reqst, mac: mac, opts: map[uint8][]byte{optServerID: ip4("10.77.0.1"), optRequestedIP: ip4(addr)}}
}

// A machine that keeps requesting its own address makes no room for spoofed ones.
func TestWhoHasItsAddressGivesNothingBack(t *testing.T) {
	t.Parallel()
	in := testInterface(ModeDHCP)
	in.Range = span("10.77.16.0", "10.77.63.255")
	s := newSetupAt(t, in, "10.77.0.1/16", nil)
	s.storeLeases(func(_ lease.Lease, _ string, done func(error)) { done(nil) })
	holder, addr := nth(0)
	s.lendTo(t, holder, addr)
	answered := 0
	for n := 1; n <= unknownClientsAtOnce+100; n++ {
		s.ask(t, packet{kind: discover, mac: holder})
		s.lendTo(t, holder, addr)
		mac, _ := nth(n)
		if offer, _ := s.ask(t, packet{kind: discover, mac: mac}); offer != nil {
			answered++
		}
	}
	if answered != unknownClientsAtOnce {
		t.Errorf("%d strangers are answered at once, want %d", answered, unknownClientsAtOnce)
	}
}

func nth(n int) (mac string, addr netip.Addr) {
	return fmt.Sprintf("02:00:00:00:%02x:%02x", n>>8, n&255), netip.AddrFrom4([4]byte{10, 77, 16 + byte(n>>8), byte(n)})
}

// storeLeases replaces the lease file by put.
func (s *setup) storeLeases(put func(lease.Lease, string, func(error))) {
	s.leases.Close()
	s.leases = lease.New(s.clock, put)
	s.reserved.leases = s.leases
}

type fakeClock struct {
	mu sync.Mutex
	t  time.Time
}

func (c *fakeClock) now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.t
}

// wholeRange are the terms of a node without peers.
func wholeRange(r lease.Range) lease.Terms {
	return lease.Terms{From: []lease.Range{r}, Usable: func(netip.Addr) bool { return true }, Heard: time.Unix(1700000000, 0)}
}
