package bmc

import (
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"
)

func TestEachCardIsWoken(t *testing.T) {
	t.Parallel()
	card, err := net.ListenPacket("udp4", "127.0.0.1:0")
	must(t, err)
	defer func() { _ = card.Close() }()
	to := netip.MustParseAddrPort(card.LocalAddr().String())
	target := Target{Protocol: WakeOnLAN, Port: int(to.Port())}
	wakeUp := func() error {
		d, err := Open(t.Context(), target)
		if err != nil {
			return err
		}
		_ = expectError(t, d.Power(t.Context(), Off), KindRefused, "cannot power the machine off")
		return d.Power(t.Context(), On)
	}
	_ = expectError(t, wakeUp(), "setup", "requires the machine's MAC")
	target.MACs = []string{"52:54:00:61:62:63", "52:54:00:78:79:7a"}
	_ = expectError(t, wakeUp(), KindUnreachable, "no IPv4 boot network")
	target.Broadcasts = []netip.Addr{to.Addr()}
	must(t, wakeUp())

	must(t, card.SetReadDeadline(time.Now().Add(time.Minute)))
	for _, mac := range []string{"abc", "abc", "abc", "xyz", "xyz", "xyz"} {
		packet := make([]byte, 200)
		n, _, err := card.ReadFrom(packet)
		must(t, err)
		if string(packet[:n]) != strings.Repeat("\xff", 6)+strings.Repeat("RT\x00"+mac, 16) {
			t.Errorf("got %x", packet[:n])
		}
	}
}
