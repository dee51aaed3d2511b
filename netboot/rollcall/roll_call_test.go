package rollcall

import (
	"context"
	"net/netip"
	"strconv"
	"testing"
	"testing/synctest"
	"time"
)

func TestUnknownMACsAreLimited(t *testing.T) {
	t.Parallel()
	leased := netip.MustParseAddr("10.0.0.200")
	var call RollCall
	call.Track([]string{"02:00:00:00:00:01", "02:00:00:00:00:02"})
	for i := range 2 * spareMACs {
		call.HearDHCP(strconv.Itoa(i), leased)
	}
	if got, want := len(call.hints), spareMACs+2; got != want {
		t.Errorf("got %d MACs after a flood, want %d", got, want)
	}
}

func TestReachAsksAgainUntilAnAddressAnswers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var call RollCall
		alive, sent := netip.MustParseAddr("10.0.0.5"), 0
		call.Add(netip.MustParsePrefix("10.0.0.0/24"), func(netip.Addr) error {
			sent++
			if sent%2 == 0 { // every other answer is lost
				call.Hear(alive)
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

func TestReachMACsIgnoresAnotherHost(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var call RollCall
		call.Add(netip.MustParsePrefix("10.0.0.0/24"), func(addr netip.Addr) error {
			call.Hear(addr)
			call.HearARP(ARPSender{MAC: "replier", Addr: addr}, true)
			return nil
		})
		for mac, want := range map[string]bool{"replier": true, "another": false} {
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
			_, answered := call.ReachMACs(ctx, netip.MustParseAddr("10.0.0.5"), []string{mac})
			cancel()
			if answered != want {
				t.Errorf("%s: got answered=%t, want %t", mac, answered, want)
			}
		}
	})
}
