package netboot

import (
	"net"
	"net/netip"
	"strconv"
	"testing"
	"time"
)

func TestRollCallCountsOnlyRequestedRepliesOfTrackedMACs(t *testing.T) {
	t.Parallel()
	own, other := net.HardwareAddr{2, 0, 0, 0, 0, 1}, net.HardwareAddr{2, 0, 0, 0, 0, 2}
	addr, leased := netip.MustParseAddr("10.0.0.5"), netip.MustParseAddr("10.0.0.200")
	var call RollCall
	call.add(netip.MustParsePrefix("10.0.0.0/24"), func(netip.Addr) error { return nil })
	call.Track([]string{own.String()})
	arp := newProber("arp", link{}, &counters{}, nil, time.Now)
	arp.heardARP = call.hearARP
	send := func(what string, mac net.HardwareAddr, operation byte, want int) {
		t.Helper()
		frame := arpWhoHas(link{mac: mac, addr: addr}, netip.MustParseAddr("10.0.0.1"))
		frame[7] = operation
		arp.hear(frame)
		if got := call.Replies(own.String(), addr); got != want {
			t.Errorf("after %s: got %d replies, want %d", what, got, want)
		}
	}
	send("an unsolicited reply", own, arpReply, 0)
	call.Ask(addr)
	send("a request", own, arpRequest, 0)
	send("another host's reply", other, arpReply, 0)
	send("a reply", own, arpReply, 1)
	call.Answers()
	send("the end of the round", own, arpReply, 0)

	call.hearDHCP(own.String(), leased)
	call.hearDHCP(other.String(), leased)
	for range 50 {
		addr = addr.Next()
		send("an announcement", own, arpRequest, 0)
	}
	call.Track([]string{own.String(), other.String()})
	got := call.Hints(own.String())
	if len(got) != maxHints || got[0] != leased || got[maxHints-1] != addr {
		t.Errorf("got hints %v, want %d from %s to %s", got, maxHints, leased, addr)
	}
	if got := call.Hints(other.String()); len(got) == 0 || got[0] != leased {
		t.Errorf("got hints %v for a new machine, want %s first", got, leased)
	}
	for i := range 2 * spareMACs {
		call.hearDHCP(strconv.Itoa(i), leased)
	}
	if got, want := len(call.hints), spareMACs+2; got != want {
		t.Errorf("got %d MACs after a flood, want %d", got, want)
	}
}
