package netboot

import (
	"context"
	"maps"
	"net"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"
)

func TestRollCallAsksOnlyServedNetworksAndKeepsOnlyAnswers(t *testing.T) {
	t.Parallel()
	addr := netip.MustParseAddr
	var call RollCall
	arp := newProber("arp", link{}, &counters{}, nil, time.Now)
	arp.heard = call.hear
	call.add(netip.MustParsePrefix("10.0.0.0/24"), func(netip.Addr) error { return nil })
	if !call.Ask(addr("10.0.0.5")) || !call.Ask(addr("10.0.0.6")) || call.Ask(addr("10.0.1.5")) {
		t.Fatal("the wrong addresses were asked")
	}
	for _, host := range []string{"10.0.0.5", "10.0.0.99"} {
		arp.hear(arpWhoHas(link{mac: net.HardwareAddr{2, 0, 0, 0, 0, 1}, addr: addr(host)}, addr("10.0.0.1")))
	}
	arp.answer(addr("10.0.0.6"), "") // a probe that timed out
	if got, want := call.Answers(), (map[netip.Addr]bool{addr("10.0.0.5"): true, addr("10.0.0.6"): false}); !maps.Equal(got, want) || len(call.Answers()) > 0 {
		t.Errorf("got %v, want %v once", got, want)
	}
}

func TestReachAsksAgainUntilAnAddressAnswers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var call RollCall
		alive, sent := netip.MustParseAddr("10.0.0.5"), 0
		call.add(netip.MustParsePrefix("10.0.0.0/24"), func(netip.Addr) error {
			sent++
			if sent%2 == 0 { // every other answer is lost
				call.hear(alive)
			}
			return nil
		})
		for addr, want := range map[string][2]bool{"10.0.0.5": {true, true}, "10.0.0.6": {true, false}, "10.0.1.5": {false, false}} {
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
			asked, answered := call.Reach(ctx, netip.MustParseAddr(addr))
			cancel()
			if got := [2]bool{asked, answered}; got != want || len(call.Answers()) > 0 {
				t.Errorf("%s: asked and answered are %v, want %v", addr, got, want)
			}
		}
	})
}
