package netboot

import (
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/lpmos/lpmos/netboot/rollcall"
)

func TestRollCallCountsOnlyRequestedRepliesOfTrackedMACs(t *testing.T) {
	t.Parallel()
	own, other := net.HardwareAddr{2, 0, 0, 0, 0, 1}, net.HardwareAddr{2, 0, 0, 0, 0, 2}
	addr, leased := netip.MustParseAddr("10.0.0.5"), netip.MustParseAddr("10.0.0.200")
	var call rollcall.RollCall
	call.Add(netip.MustParsePrefix("10.0.0.0/24"), func(netip.Addr) error { return nil })
	call.Track([]string{own.String()})
	arp := newProber("arp", link{}, &counters{}, nil, time.Now)
	arp.heardARP = call.HearARP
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

	call.HearDHCP(own.String(), leased)
	call.HearDHCP(other.String(), leased)
	for range 50 {
		addr = addr.Next()
		send("an announcement", own, arpRequest, 0)
	}
	call.Track([]string{own.String(), other.String()})
	got := call.Hints(own.String())
	if len(got) != rollcall.MaxHints || got[0] != leased || got[rollcall.MaxHints-1] != addr {
		t.Errorf("got hints %v, want %d from %s to %s", got, rollcall.MaxHints, leased, addr)
	}
	if got := call.Hints(other.String()); len(got) == 0 || got[0] != leased {
		t.Errorf("got hints %v for a new machine, want %s first", got, leased)
	}
}
