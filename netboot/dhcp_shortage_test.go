package netboot

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/netboot/lease"
)

func card(n int) string { return fmt.Sprintf("52:54:00:00:0e:%02x", n) }

// An exhausted range is reported, with its holders, until it has room again.
func TestAnExhaustedRangeIsNamed(t *testing.T) {
	t.Parallel()
	in := testInterface(ModeDHCP)
	in.Range = lease.Range{First: netip.MustParseAddr("10.77.0.100"), Last: netip.MustParseAddr("10.77.0.103")}
	s := newSetupAt(t, in, "10.77.0.1/24", nil)
	s.fleet.keeps("52:54:00:00:0d:01", netip.MustParseAddr("10.77.0.100"))
	us := ip4("10.77.0.1")
	lend := func(n int, addr string) {
		t.Helper()
		if d, _ := s.ask(t, packet{kind: reqst, mac: card(n), opts: map[uint8][]byte{54: us, 50: ip4(addr)}}); d == nil || d.MessageType() != ack {
			t.Fatalf("%s was not lent: %v", addr, d)
		}
	}
	lend(1, "10.77.0.101")
	lend(2, "10.77.0.102")
	lend(3, "10.77.0.103")
	s.ask(t, packet{kind: decline, mac: card(3), opts: map[uint8][]byte{54: us, 50: ip4("10.77.0.103")}})
	if got := s.alarmTexts(); len(got) != 0 {
		t.Errorf("nobody went without yet: %q", got)
	}
	for range 3 {
		if d, _ := s.ask(t, packet{kind: discover, mac: card(9)}); d != nil {
			t.Fatalf("an address is left: %v", d)
		}
	}
	got := s.alarmTexts()
	want := "no free addresses for new machines on br0 in 10.77.0.100-10.77.0.103: 2 leased, 1 held for known machines, 0 offered, 1 blocked by address conflicts; " +
		"the next lease to expire is 10.77.0.101 (" + card(1) + ") at 23:13 UTC; expand the DHCP range"
	if len(got) != 1 || !strings.HasPrefix(got[0], want) {
		t.Errorf("the alarm is %q, want %q", got, want)
	}
	if _, err := s.FreeLease(netip.MustParseAddr("10.77.0.102")); err != nil {
		t.Fatal(err)
	}
	if d, _ := s.ask(t, packet{kind: discover, mac: card(9)}); d == nil || d.YourIPAddr.String() != "10.77.0.102" {
		t.Errorf("what was freed is not offered: %v", d)
	}
	if got := s.alarmTexts(); len(got) != 0 {
		t.Errorf("an address was found since: %q", got)
	}
	s.pass(2 * time.Minute) // nobody took the offer: the alarm of the next ends by itself
	lend(9, "10.77.0.102")
	s.ask(t, packet{kind: discover, mac: card(8)})
	s.pass(alarmLasts)
	if got := s.alarmTexts(); len(got) != 0 {
		t.Errorf("nobody has asked for long: %q", got)
	}
}

// A cluster node reuses a released address only once it knows no other node keeps it for the previous
// holder. Until then it says so, and asks.
func TestWhatWasGivenBackRestsAndIsToldSo(t *testing.T) {
	t.Parallel()
	in := testInterface(ModeDHCP)
	in.Range = span("10.77.0.100", "10.77.0.100")
	others := &beside{self: "n1", alive: []string{"n1"}}
	s := newSetupAt(t, in, "10.77.0.1/24", others)
	hear := func() {
		others.change(func() { others.share = lease.Share{Blocks: []lease.Block{{Range: in.Range}}, Heard: s.clock()} })
	}
	hear()
	addr := in.Range.First
	s.lendTo(t, macA, addr)
	s.pass(time.Second)
	s.ask(t, packet{kind: release, ciaddr: addr.String(), opts: map[uint8][]byte{54: ip4("10.77.0.1")}})
	if others.asked != 1 {
		t.Errorf("asked %d times to hear soon", others.asked)
	}
	if got := s.LeaseTable(); len(got) != 1 || got[0].State != lease.Resting || !strings.HasPrefix(got[0].Why, "the lease expired") || got[0].MAC != macA {
		t.Errorf("lease list: %+v", got)
	}
	if d, _ := s.ask(t, packet{kind: discover, mac: macB}); d != nil {
		t.Errorf("another machine is offered it before this node has heard the others: %v", d)
	}
	if a := s.alarmTexts(); len(a) != 1 || !strings.Contains(a[0], "1 expired since the last contact with other nodes at "+others.share.Heard.UTC().Format("15:04:05 MST")+" (freed when contact resumes)") || others.asked != 2 {
		t.Errorf("alarms: %q, asked %d times", a, others.asked)
	}
	if d, _ := s.ask(t, packet{kind: reqst, mac: macB, opts: map[uint8][]byte{54: ip4("10.77.0.1"), 50: addr.AsSlice()}}); d == nil || string(d.Options[56]) != "address is not available" {
		t.Errorf("it is refused with %v", d)
	}
	if d, _ := s.ask(t, packet{kind: discover}); d == nil || d.YourIPAddr.String() != addr.String() {
		t.Errorf("who had it does not get it back: %v", d)
	}
	s.pass(lease.OfferTime)
	hear()
	if got := s.LeaseTable(); len(got) != 1 || got[0].State != lease.Ended {
		t.Errorf("lease list: %+v", got)
	}
	if d, _ := s.ask(t, packet{kind: discover, mac: macB}); d == nil || d.YourIPAddr.String() != addr.String() {
		t.Errorf("another machine is offered %v", d)
	}
}
