package netboot

import (
	"maps"
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/lpmos/lpmos/netboot/rollcall"
)

func TestRollCallAsksOnlyServedNetworksAndKeepsOnlyAnswers(t *testing.T) {
	t.Parallel()
	addr := netip.MustParseAddr
	var call rollcall.RollCall
	arp := newProber("arp", link{}, &counters{}, nil, time.Now)
	arp.heard = call.Hear
	call.Add(netip.MustParsePrefix("10.0.0.0/24"), func(netip.Addr) error { return nil })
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
