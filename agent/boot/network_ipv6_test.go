package boot

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"strings"
	"syscall"
	"testing"
)

func TestABadIPv6AddressStopsTheAgent(t *testing.T) {
	t.Parallel()
	base := "lpmos.node=https://[2001:db8::1]:80 lpmos.time=1700000000 lpmos.pin=" + strings.Repeat("ab", 32)
	const mac = " lpmos.mac=52:54:00:aa:bb:01"
	for words, isValid := range map[string]bool{
		"2001:db8::5/64" + mac:     true,
		"fd00::5/64" + mac:         true,
		"2001:db8::5/64":           false,
		"" + mac:                   false,
		"2001:db8::5" + mac:        false,
		"2001:db8::5/48" + mac:     false,
		"fe80::5/64" + mac:         false,
		"ff02::1/64" + mac:         false,
		"10.0.0.5/24" + mac:        false,
		"::ffff:10.0.0.5/64" + mac: false,
	} {
		if err := ParseCmdline(base + " lpmos.address6=" + words).Check(); (err == nil) != isValid {
			t.Errorf("%s: got %v, want valid: %v", words, err, isValid)
		}
	}
}

func TestOnlyTheBootNICGetsTheIPv6AddressAlsoAfterARestart(t *testing.T) {
	if outside(t) {
		return
	}
	other, boot := newSegment(t, "eth0", "10.77.0.1/24"), newSegment(t, "eth1", "2001:db8::1/64 nodad")
	run(t, "ip link set eth0 up")
	run(t, "ip address add 2001:db8::99/64 dev eth0 nodad") // as SLAAC might
	var node net.Listener
	err := boot.far.Do(func() (err error) {
		node, err = net.Listen("tcp6", "[::]:80")
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = node.Close() }()

	want := netip.MustParsePrefix("2001:db8::5/64")
	for range 2 {
		n := Network{BootMAC: boot.card().HardwareAddr.String(), Nodes: []string{"https://[2001:db8::1]:80"}, Address6: want,
			Say: t.Logf, isCard: func(string) bool { return true }}
		lease, err := n.Up(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		n.Keep(t.Context(), lease) // returns, because there is nothing to renew
		conn, err := node.Accept()
		if err != nil {
			t.Fatal(err)
		}
		_ = conn.Close()
		if from := conn.RemoteAddr().(*net.TCPAddr).AddrPort().Addr(); from != want.Addr() || lease.Address != want {
			t.Errorf("got %s and a connection from %s, want %s", lease, from, want)
		}
		nic := other.card()
		if addrs, err := nic.Addrs(); err != nil || len(addrs) > 0 {
			t.Errorf("the other NIC has the addresses %v (%v), want none", addrs, err)
		}
	}

	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := awaitUsable(ctx, netip.MustParseAddr("2001:db8::6")); !errors.Is(err, syscall.EADDRNOTAVAIL) {
		t.Errorf("got %v for an address that never appears, want %v", err, syscall.EADDRNOTAVAIL)
	}
}
