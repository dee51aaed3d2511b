package netboot

import (
	"encoding/binary"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/netboot/pxe"
	"github.com/lpmos/lpmos/netboot/stall"
)

// Which machines another server boots, and per-machine options.
func TestWhoIsBootedByWhom(t *testing.T) {
	t.Parallel()
	const ours, theirs, own = "10.77.0.1", "10.77.0.9", "10.77.0.8"
	in := testInterface(ModeDHCP)
	in.Options = Options{NextServer: netip.MustParseAddr(theirs), BootFile: "phone.cfg", LeaseTime: 30 * time.Minute, Routers: addrs("10.77.0.2"), MTU: 1400,
		Custom: map[uint8][]byte{43: []byte("Raspberry Pi Boot"), 224: {1}}}
	reserved := []Reservation{
		{Machine: macB, Addr: netip.MustParseAddr("10.77.0.50"), Options: Options{NextServer: netip.MustParseAddr(own), BootFile: "pxelinux.0", MTU: 9000, Custom: map[uint8][]byte{224: {2}}}},
		{Machine: card(5), Addr: netip.MustParseAddr("10.77.0.51"), Options: Options{LeaseTime: 5 * time.Minute}},
	}
	asks := func(class string, arch byte, extra map[uint8][]byte) map[uint8][]byte {
		o := map[uint8][]byte{55: {3, 26, 43, 66, 67, 224}, 57: {5, 220}}
		if class != "" {
			o[60], o[93] = []byte(class), []byte{0, arch}
		}
		for k, v := range extra {
			o[k] = v
		}
		return o
	}
	pi := map[uint8][]byte{97: []byte("\x00RPi4\x15\x31\xd0\x00\x11\x22\x33\x44\x55\x66\x77\x88")}
	for _, c := range []struct {
		name, mac string
		opts      map[uint8][]byte
		next      string
		file      string
		lease     uint32
		mtu       uint16
		vendor    string
		own       byte // option 224
	}{
		{"a telephone", macA, asks("", 0, nil), theirs, "phone.cfg", 1800, 1400, "Raspberry Pi Boot", 1},
		{"firmware that is booted here", macA, asks("PXEClient:Arch:00000:UNDI:002001", 0, nil), ours, pxe.LoaderBIOS, 600, 1400, "", 1},
		{"firmware that there is no loader for", macA, asks("PXEClient:Arch:00006:UNDI:002001", 6, nil), theirs, "phone.cfg", 600, 1400, "Raspberry Pi Boot", 1},
		{"a Raspberry Pi", macA, asks("PXEClient:Arch:00000:UNDI:002001", 0, pi), theirs, "phone.cfg", 600, 1400, "Raspberry Pi Boot", 1},
		{"a machine that another boots", macB, asks("PXEClient:Arch:00000:UNDI:002001", 0, nil), own, "pxelinux.0", 600, 9000, "Raspberry Pi Boot", 2},
		{"its iPXE", macB, asks("PXEClient:Arch:00000:UNDI:002001", 0, map[uint8][]byte{77: []byte("iPXE")}), own, "pxelinux.0", 600, 9000, "Raspberry Pi Boot", 2},
		{"its HTTP boot", macB, asks("HTTPClient:Arch:00016:UNDI:003001", 16, nil), own, "pxelinux.0", 600, 9000, "Raspberry Pi Boot", 2},
		{"its system", macB, asks("", 0, nil), own, "pxelinux.0", 1800, 9000, "Raspberry Pi Boot", 2},
		{"a machine with a lease time of its own", card(5), asks("", 0, nil), theirs, "phone.cfg", 300, 1400, "Raspberry Pi Boot", 1},
	} {
		s := newSetupAt(t, in, ours+"/24", nil)
		var err error
		if s.reserved, err = reserve(s.fleet, reserved, nil, s.leases, s.clock); err != nil {
			t.Fatal(err)
		}
		s.cfg.Fleet = s.reserved
		d, _ := s.ask(t, packet{kind: discover, mac: c.mac, opts: c.opts})
		if d == nil {
			t.Fatalf("%s: silence", c.name)
		}
		if d.ServerIPAddr.String() != c.next || d.BootFileName != c.file {
			t.Errorf("%s: is sent to %s for %q, want %s for %q", c.name, d.ServerIPAddr, d.BootFileName, c.next, c.file)
		}
		if string(d.Options[66]) != c.next && c.name != "its iPXE" && c.name != "its HTTP boot" {
			t.Errorf("%s: option 66 is %q", c.name, d.Options[66])
		}
		if got := binary.BigEndian.Uint32(d.Options[51]); got != c.lease {
			t.Errorf("%s: is lent its address for %d s, want %d", c.name, got, c.lease)
		}
		if got := binary.BigEndian.Uint16(d.Options[26]); got != c.mtu || string(d.Options[43]) != c.vendor || d.Options[224][0] != c.own {
			t.Errorf("%s: MTU %d, option 43 %q, 224 %v", c.name, got, d.Options[43], d.Options[224])
		}
		if got, want := string(d.Options[60]), c.vendor != "" && strings.HasPrefix(string(c.opts[60]), "PXEClient") && c.opts[77] == nil; (got == "PXEClient") != want {
			t.Errorf("%s: option 60 is %q", c.name, got)
		}
		if got := d.Options[3]; len(got) != 8 || net.IP(got[:4]).String() != ours || net.IP(got[4:]).String() != "10.77.0.2" {
			t.Errorf("%s: routers %v", c.name, got)
		}
		if s.pass(time.Minute); c.next != ours {
			if got, ok := new(stall.Detector).Find(s.events.Of(c.mac), stall.MachineState{}, stall.OtherServers{Any: true}, s.clock()); ok {
				t.Errorf("%s: is another's to boot, and stalls here: %+v", c.name, got)
			}
		}
	}
}

// What is in the store is what the machine was told.
func TestALeaseRunsAsLongAsItIsTold(t *testing.T) {
	t.Parallel()
	in := testInterface(ModeDHCP)
	in.Options.LeaseTime = 20 * time.Minute
	s := newSetupAt(t, in, "10.77.0.1/24", nil)
	s.lendTo(t, macA, pathAt)
	if got, ok := s.leases.Of(macA); !ok || got.Until.Sub(s.clock()) != 20*time.Minute {
		t.Errorf("%+v", got)
	}
}

// Beside another DHCP server such a machine is left to it as well.
func TestAProxyLeavesAnothersMachineAlone(t *testing.T) {
	t.Parallel()
	s := newSetup(t, ModeProxy)
	var err error
	s.reserved, err = reserve(s.fleet, []Reservation{{Machine: macB, Addr: pathAt, Options: Options{NextServer: netip.MustParseAddr("10.77.0.9")}}}, nil, s.leases, s.clock)
	if err != nil {
		t.Fatal(err)
	}
	s.cfg.Fleet = s.reserved
	for mac, want := range map[string]int{macA: 1, macB: 0} {
		m := s.sim(mac)
		p := packet{kind: discover, mac: mac, broadcast: true, opts: map[uint8][]byte{60: []byte("PXEClient:Arch:00007:UNDI:003016"), 93: {0, 7}}}
		if err := m.SendDHCP(t.Context(), p.bytes(), netip.AddrPortFrom(broadcast, dhcpServerPort)); err != nil {
			t.Fatal(err)
		}
		if len(m.in) != want {
			t.Errorf("%s gets %d offers, want %d", mac, len(m.in), want)
		}
	}
}

// Another server boots it at any address: its own may not be free yet.
func TestAnothersMachineIsNeverBootedHere(t *testing.T) {
	t.Parallel()
	s := newSetup(t, ModeDHCP)
	s.lendTo(t, macA, pathAt)
	var err error
	s.reserved, err = reserve(s.fleet, []Reservation{{Machine: macB, Addr: pathAt, Options: Options{NextServer: netip.MustParseAddr("10.77.0.100"), MTU: 1400}}}, nil, s.leases, s.clock)
	if err != nil {
		t.Fatal(err)
	}
	s.cfg.Fleet = s.reserved
	d, _ := s.ask(t, packet{kind: discover, mac: macB, opts: map[uint8][]byte{60: []byte("PXEClient:Arch:00000:UNDI:002001"), 93: {0, 0}}})
	if d.YourIPAddr.String() != "10.77.0.101" { // and not its server's
		t.Errorf("it is offered %s", d.YourIPAddr)
	}
	if d.ServerIPAddr.String() != "10.77.0.100" || d.BootFileName != "" || binary.BigEndian.Uint16(d.Options[26]) != 1400 {
		t.Errorf("it is told %v", d)
	}
}

// U-Boot looks for its own script before it asks as UEFI, which is how we boot it. Another server
// would prevent that.
func TestUBootGetsToThisNode(t *testing.T) {
	t.Parallel()
	in := testInterface(ModeDHCP)
	in.Options = Options{NextServer: netip.MustParseAddr("10.77.0.9"), BootFile: "phone.cfg"}
	for _, c := range []struct {
		class      string
		arch       byte
		next, file string
	}{
		{"U-Boot.armv8", 22, "0.0.0.0", ""},
		{"PXEClient:Arch:00011:UNDI:003000", 11, "10.77.0.1", pxe.LoaderGRUBARM64},
		{"U-Boot.armv7", 21, "10.77.0.9", "phone.cfg"}, // there is no agent for that
	} {
		s := newSetupAt(t, in, "10.77.0.1/24", nil)
		d, _ := s.ask(t, packet{kind: discover, opts: map[uint8][]byte{60: []byte(c.class), 93: {0, c.arch}, 55: {66, 67}}})
		if d.ServerIPAddr.String() != c.next || d.BootFileName != c.file {
			t.Errorf("%s: is sent to %s for %q, want %s for %q", c.class, d.ServerIPAddr, d.BootFileName, c.next, c.file)
		}
	}
}
