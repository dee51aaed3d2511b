package netboot

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"testing"
	"time"

	"github.com/lpmos/lpmos/netboot/lease"
)

// withRecords gives the setup reservations and the records of known machines.
func (s *setup) withRecords(t *testing.T, reserved []Reservation, records map[string]Record) {
	t.Helper()
	var err error
	s.reserved, err = reserve(s.fleet, reserved, nil, s.leases, s.clock)
	if err != nil {
		t.Fatal(err)
	}
	s.reserved.record = func(mac string) Record { return records[mac] }
	s.cfg.Fleet = s.reserved
}

func TestARecordsOptionsComeBetweenTheNetworksAndAReservations(t *testing.T) {
	t.Parallel()
	in := testInterface(ModeDHCP)
	in.Options = Options{MTU: 1400, Domain: "network.example"}
	s := newSetupAt(t, in, "10.77.0.1/24", nil)
	record := Record{Options: Options{MTU: 9000, NextServer: netip.MustParseAddr("10.77.0.9"), BootFile: "other.efi"}}
	s.withRecords(t, []Reservation{{Machine: macB, Addr: netip.MustParseAddr("10.77.0.50"), Options: Options{MTU: 4000}}},
		map[string]Record{macA: record, macB: record})
	for mac, mtu := range map[string]uint16{macA: 9000, macB: 4000, card(5): 1400} {
		d, _ := s.ask(t, packet{kind: discover, mac: mac, opts: map[uint8][]byte{60: []byte("PXEClient:Arch:00000:UNDI:002001"), 93: {0, 0}}})
		if binary.BigEndian.Uint16(d.Options[26]) != mtu || string(d.Options[15]) != "network.example" {
			t.Errorf("%s is told %v", mac, d.Options)
		}
		if elsewhere := d.BootFileName == "other.efi"; elsewhere != (mac != card(5)) {
			t.Errorf("%s boots %q", mac, d.BootFileName)
		}
	}
}

// takenFleet has every address in some record, and serves none yet.
type takenFleet struct{ Fleet }

func (takenFleet) Taken(netip.Addr) bool { return true }

func TestAReservationIsServedWhileItsCopyInTheRecordWaits(t *testing.T) {
	t.Parallel()
	s := newSetup(t, ModeDHCP)
	own := Reservation{Machine: macA, Addr: netip.MustParseAddr("10.77.0.50")}
	anothers := Reservation{Machine: macB, Addr: netip.MustParseAddr("10.77.0.51")}
	shared := Reservation{Addr: own.Addr, Options: Options{MTU: 1400, Domain: "shared.example"}}
	s.withRecords(t, []Reservation{own, anothers}, map[string]Record{macA: {Shared: shared, Options: Options{MTU: 9000}}})
	s.reserved.Fleet = takenFleet{s.fleet}
	if addr, _ := s.reserved.Address(macA); addr != own.Addr {
		t.Errorf("it gets %s", addr)
	}
	if addr, ok := s.reserved.Address(macB); ok {
		t.Errorf("%s was taken from another machine", addr)
	}
	if o := s.reserved.optionsFor(macA); o.MTU != 9000 || o.Domain != "shared.example" {
		t.Errorf("its options are %+v", o)
	}
}

func TestARecordsRouterAndDNSReplaceTheNetworks(t *testing.T) {
	t.Parallel()
	one := func(text string) []netip.Addr { return []netip.Addr{netip.MustParseAddr(text)} }
	in := testInterface(ModeDHCP)
	in.Router, in.DNS, in.Options.Routers = one("10.77.0.2")[0], one("10.77.0.3"), one("10.77.0.4")
	in.Options.Routes = []Route{{To: netip.MustParsePrefix("10.0.0.0/8"), Via: in.Router}}
	const networksRouters = "[10 77 0 2 10 77 0 4]"
	for name, c := range map[string]struct {
		own  Options
		want string // routers, DNS, and the default route in option 121
	}{
		"nothing set":    {Options{}, networksRouters + " [10 77 0 3] [0 10 77 0 2]"},
		"router":         {Options{OwnRouters: one("10.77.0.254")}, "[10 77 0 254] [10 77 0 3] [0 10 77 0 254]"},
		"another subnet": {Options{OwnRouters: one("10.9.0.1"), OwnDNS: one("10.9.0.2")}, networksRouters + " [10 9 0 2] [0 10 77 0 2]"},
		"none":           {Options{OwnRouters: []netip.Addr{}, OwnDNS: []netip.Addr{}}, "[] [] []"},
	} {
		s := newSetupAt(t, in, "10.77.0.1/24", nil)
		s.withRecords(t, nil, map[string]Record{macA: {Options: c.own}})
		d, _ := s.ask(t, packet{kind: discover, mac: macA})
		if got := fmt.Sprintf("%v %v %v", d.Options[optRouter], d.Options[optDNS], d.Options[optRoutes][6:]); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestAReservationCoversTheWholeBond(t *testing.T) {
	t.Parallel()
	s := newSetup(t, ModeDHCP)
	own := Reservation{Machine: macA, Addr: netip.MustParseAddr("10.77.0.50"), Options: Options{MTU: 9000}}
	s.withRecords(t, []Reservation{own}, map[string]Record{macB: {Bond: []string{macA}}})
	if addr, _ := s.reserved.Address(macB); addr != own.Addr || s.reserved.optionsFor(macB).MTU != 9000 {
		t.Errorf("the second port gets %s and %+v", addr, s.reserved.optionsFor(macB))
	}
}

func TestTheLeaseOfAReplacedMachineDoesNotBlockItsSpare(t *testing.T) {
	t.Parallel()
	addr := netip.MustParseAddr("10.77.0.100")
	for _, replaced := range [][]string{nil, {macA}} {
		s := newSetup(t, ModeDHCP)
		terms := wholeRange(span("10.77.0.100", "10.77.0.100"))
		terms.Unsynced = true // other leases in the range block no known machine
		s.leases.Grant(macA, addr, s.clock().Add(time.Hour), terms, func(lease.Granted, error) {})
		s.fleet.keeps(macB, addr)
		s.withRecords(t, nil, map[string]Record{macB: {Replaced: replaced}})
		offer, _ := s.ask(t, packet{kind: discover, mac: macB})
		getsIt := offer != nil && offer.YourIPAddr.String() == addr.String()
		if want := replaced != nil; getsIt != want {
			t.Errorf("after replacing %v, the spare gets the address: %t, want %t", replaced, getsIt, want)
		}
	}
}

func TestAReplacedMachineCannotRenewTheAddressOfItsSpare(t *testing.T) {
	t.Parallel()
	const address = "10.77.0.100"
	s := newSetup(t, ModeDHCP)
	selecting := map[uint8][]byte{54: ip4("10.77.0.1"), 50: ip4(address)}
	gets := func(p packet) bool {
		reply, _ := s.ask(t, p)
		return reply != nil && reply.YourIPAddr.String() == address
	}
	if !gets(packet{kind: reqst, mac: macA, opts: selecting}) {
		t.Fatal("the old machine got no lease")
	}
	s.fleet.keeps(macB, netip.MustParseAddr(address))
	s.withRecords(t, nil, map[string]Record{macB: {Replaced: []string{macA}}})
	if !gets(packet{kind: reqst, mac: macB, opts: selecting}) {
		t.Error("the spare did not get the address")
	}
	for name, p := range map[string]packet{
		"discover":  {kind: discover, mac: macA, opts: map[uint8][]byte{50: ip4(address)}},
		"selecting": {kind: reqst, mac: macA, opts: selecting},
		"reboot":    {kind: reqst, mac: macA, opts: map[uint8][]byte{50: ip4(address)}},
		"renewal":   {kind: reqst, mac: macA, ciaddr: address, unicast: true},
	} {
		if gets(p) {
			t.Errorf("%s: the old machine got the spare's address", name)
		}
	}
}
