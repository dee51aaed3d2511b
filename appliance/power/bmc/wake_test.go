package bmc

import (
	"net"
	"net/netip"
	"strings"
	"testing"
)

func TestWakeSendsTheMagicPacket(t *testing.T) {
	t.Parallel()
	card, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	must(t, err)
	defer card.Close()
	from, to := netip.MustParseAddr("127.0.0.2"), netip.MustParseAddrPort(card.LocalAddr().String())
	if wake(from, to, nil) == nil {
		t.Error("a machine without a MAC was woken")
	}
	must(t, wake(from, to, net.HardwareAddr("RT\x00abc")))

	packet := make([]byte, 200)
	n, sender, err := card.ReadFromUDPAddrPort(packet)
	must(t, err)
	if string(packet[:n]) != "\xff\xff\xff\xff\xff\xff"+strings.Repeat("RT\x00abc", 16) || sender.Addr() != from {
		t.Errorf("%s sent %x", sender, packet[:n])
	}
}
