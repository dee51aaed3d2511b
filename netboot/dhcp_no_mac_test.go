package netboot

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
)

// A machine that asks over InfiniBand is reported. As on a real wire, it has a client identifier and
// no hardware address.
func TestAMachineOnInfiniBandIsNamed(t *testing.T) {
	testkit.Slow(t)
	if ranIsolated(t) {
		return
	}
	w := newEthernet(t)
	s := newSetup(t, ModeDHCP)
	w.start(s)
	w.inside("ip", "address", "add", "10.77.0.120/24", "dev", "v1")
	b := packet{kind: discover, opts: map[uint8][]byte{61: {0xff, 0, 0, 0, 1, 0, 2, 0xc9}}}.bytes()
	b[1], b[2] = hwInfiniBand, 0 // and no address
	clear(b[28:44])
	for range 2 {
		if got := w.datagram(t, "10.77.0.1:67", b); got != nil {
			t.Errorf("it is answered: %q", got)
		}
	}
	s.awaitCount(t, "dhcp.drop.InfiniBand", 2)
	got := s.alarmTexts()
	if len(got) != 1 || !strings.Contains(got[0], "over InfiniBand on 10.77.0.0/24 (client identifier ff000000010002c9)") || !strings.Contains(got[0], "Ethernet NIC") {
		t.Errorf("alarms: %q", got)
	}
	s.pass(alarmLasts)
	if got := s.alarmTexts(); len(got) != 0 {
		t.Errorf("nobody has asked for long: %q", got)
	}
	if !s.noMAC.raise(noMACText(decoded(t, b), netip.Prefix{}), s.clock()) {
		t.Error("it is back, and the log does not say so")
	}
}

// So is one whose card has lost its address.
func TestACardWithoutAnAddressIsNamed(t *testing.T) {
	testkit.Slow(t)
	if ranIsolated(t) {
		return
	}
	w := newEthernet(t)
	s := newSetup(t, ModeDHCP)
	w.start(s)
	w.inside("ip", "address", "add", "10.77.0.120/24", "dev", "v1")
	if got := w.datagram(t, "10.77.0.1:67", packet{kind: discover, mac: "00:00:00:00:00:00"}.bytes()); got != nil {
		t.Errorf("it is answered: %q", got)
	}
	s.await(t, "there is an alarm", func() bool { return len(s.alarmTexts()) > 0 })
	if got := s.alarmTexts(); len(got) != 1 || !strings.Contains(got[0], `with hardware address "00:00:00:00:00:00" (type 1) on 10.77.0.0/24 (client identifier none)`) {
		t.Errorf("alarms: %q", got)
	}
}
