package boot

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"net"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode"

	"github.com/lpmos/lpmos/appliance/testkit"
)

var mac = net.HardwareAddr{0x52, 0x54, 0, 0xaa, 0xbb, 1}

// reply builds a server's answer to a query.
func reply(q []byte, kind byte, addr string, opts ...byte) []byte {
	b := make([]byte, dhcpFixed)
	copy(b, q[:dhcpFixed])
	b[0] = bootReply
	if addr != "" {
		copy(b[16:], netip.MustParseAddr(addr).AsSlice())
	}
	b = append(b, dhcpCookie[:]...)
	b = append(b, optType, 1, kind, optServer, 4, 10, 77, 0, 1)
	return append(append(b, opts...), 255)
}

func query(kind byte) []byte { return dhcpQuery{kind: kind, xid: 7, mac: mac}.marshal() }

func TestADiscoverSaysWhoAsks(t *testing.T) {
	b := query(dhcpDiscover)
	if len(b) < dhcpMin || b[0] != 1 || binary.BigEndian.Uint16(b[10:]) != flagBcast || !bytes.Equal(b[28:34], mac) {
		t.Fatalf("% x", b)
	}
	if !bytes.Contains(b, []byte(VendorClass)) || !bytes.Contains(b, append([]byte{optClientID, 7, 1}, mac...)) {
		t.Fatal("no vendor class or client identifier")
	}
	renewing := dhcpQuery{kind: dhcpRequest, mac: mac, client: netip.MustParseAddr("10.77.0.9")}.marshal()
	if binary.BigEndian.Uint16(renewing[10:]) != 0 || !bytes.Equal(renewing[12:16], []byte{10, 77, 0, 9}) {
		t.Fatal("a renewal is unicast and names the address in use")
	}
}

func TestWhatAnAckGives(t *testing.T) {
	mask, router := []byte{optMask, 4, 255, 255, 0, 0}, []byte{optRouter, 8, 10, 77, 0, 1, 10, 77, 0, 2}
	own := netip.MustParsePrefix("10.77.0.100/24")
	for _, tc := range []struct {
		name string
		opts []byte
		want Lease
		odd  string // part of the message on what was skipped
	}{
		{"address, mask, router, lease", slices.Concat(mask, router, []byte{optLease, 4, 0, 0, 14, 16}),
			Lease{Address: netip.MustParsePrefix("10.77.0.100/16"), Routes: readRouting("0.0.0.0/0 10.77.0.1"), Time: time.Hour, Renew: 30 * time.Minute, Rebind: 52*time.Minute + 30*time.Second}, ""},
		{"nothing but the address", nil, Lease{Address: own}, ""},
		{"a lease for ever", []byte{optLease, 4, 255, 255, 255, 255}, Lease{Address: own}, ""},
		{"an option in two parts", append([]byte{optMask, 2, 255, 255}, optMask, 2, 0, 0), Lease{Address: netip.MustParsePrefix("10.77.0.100/16")}, ""},
		{"a lease of no length worth speaking of", []byte{optLease, 4, 0, 0, 0, 1},
			Lease{Address: own, Time: time.Minute, Renew: 30 * time.Second, Rebind: 52500 * time.Millisecond}, ""},

		{"an MTU", []byte{optMTU, 2, 5, 120}, Lease{Address: own, MTU: 1400}, ""},
		{"the smallest MTU", []byte{optMTU, 2, 2, 64}, Lease{Address: own, MTU: 576}, ""},
		{"an MTU that TCP has no room in", []byte{optMTU, 2, 0, 68}, Lease{Address: own}, "an invalid MTU (option 26: 00 44)"},
		{"an MTU that the switch port may not take", []byte{optMTU, 2, 35, 40}, Lease{Address: own, MTU: 1500}, ""},
		{"an MTU of one byte", []byte{optMTU, 1, 200}, Lease{Address: own}, "an invalid MTU (option 26: c8)"},

		{"a list of routes instead of the router", append(router, optRoutes, 27, 24, 10, 78, 0, 10, 77, 0, 3, 0, 10, 77, 0, 4, 20, 172, 16, 31, 0, 0, 0, 0, 8, 10, 10, 77, 0, 5),
			Lease{Address: own, Routes: readRouting("10.78.0.0/24 10.77.0.3", "0.0.0.0/0 10.77.0.4", "172.16.16.0/20 ", "10.0.0.0/8 10.77.0.5")}, ""},
		{"a list without a way out", append(router, optRoutes, 7, 16, 10, 8, 10, 77, 0, 254), Lease{Address: own, Routes: readRouting("10.8.0.0/16 10.77.0.254")}, ""},
		{"a gateway on the link, and by it everything", []byte{optRoutes, 14, 32, 172, 31, 1, 1, 0, 0, 0, 0, 0, 172, 31, 1, 1},
			Lease{Address: own, Routes: readRouting("172.31.1.1/32 ", "0.0.0.0/0 172.31.1.1")}, ""},
		{"the own address as a gateway", []byte{optRoutes, 5, 0, 10, 77, 0, 100}, Lease{Address: own, Routes: readRouting("0.0.0.0/0 ")}, ""},
		{"two ways to one network", []byte{optRoutes, 10, 0, 10, 77, 0, 3, 0, 10, 77, 0, 4}, Lease{Address: own, Routes: readRouting("0.0.0.0/0 10.77.0.3")}, ""},
		{"a gateway that is none", []byte{optRoutes, 12, 0, 224, 0, 0, 1, 16, 10, 8, 10, 77, 0, 254}, Lease{Address: own, Routes: readRouting("10.8.0.0/16 10.77.0.254")}, "the invalid route 0.0.0.0/0 via 224.0.0.1"},
		{"a list that breaks off", append(router, optRoutes, 9, 16, 10, 8, 10, 77, 0, 254, 24, 10), Lease{Address: own, Routes: readRouting("10.8.0.0/16 10.77.0.254")}, "a malformed route list (option 121) ending in 18 0a"},
		{"a list of which nothing can be read", append(router, optRoutes, 5, 33, 1, 2, 3, 4), Lease{Address: own, Routes: readRouting("0.0.0.0/0 10.77.0.1")}, "a malformed route list (option 121) ending in 21 01 02 03 04"},
		{"a router that is none", []byte{optRouter, 4, 127, 0, 0, 1}, Lease{Address: own}, "the invalid route 0.0.0.0/0 via 127.0.0.1"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			r, err := parseDHCP(reply(query(dhcpRequest), dhcpAck, "10.77.0.100", tc.opts...))
			tc.want.Server = netip.MustParseAddr("10.77.0.1")
			got, odd := *r.lease, strings.Join(r.lease.odd, "; ")
			if got.odd = nil; err != nil || !reflect.DeepEqual(got, tc.want) {
				t.Errorf("%#v, %v\nwant %#v", got, err, tc.want)
			}
			if (odd == "") != (tc.odd == "") || !strings.Contains(odd, tc.odd) {
				t.Errorf("passed over is %q, want %q", odd, tc.odd)
			}
		})
	}
}

// ways are routes, written as network and gateway.
func readRouting(list ...string) (routes []Route) {
	for _, s := range list {
		to, via, _ := strings.Cut(s, " ")
		r := Route{To: netip.MustParsePrefix(to)}
		if via != "" {
			r.Via = netip.MustParseAddr(via)
		}
		routes = append(routes, r)
	}
	return routes
}

// RFC 3442: the list of routes has to be asked for before the router.
func TestRoutesAreAskedForBeforeTheRouter(t *testing.T) {
	_, wanted, _ := bytes.Cut(query(dhcpDiscover)[dhcpFixed:], []byte{optWanted})
	wanted = wanted[1 : 1+wanted[0]]
	routes, router := bytes.IndexByte(wanted, optRoutes), bytes.IndexByte(wanted, optRouter)
	if routes < 0 || router < routes || !bytes.Contains(wanted, []byte{optMTU}) {
		t.Errorf("asks for %v", wanted)
	}
}

func TestOptionsInTheNameFields(t *testing.T) {
	b := reply(query(dhcpRequest), dhcpAck, "10.77.0.100", optOverload, 1, 3)
	copy(b[108:], []byte{optRouter, 4, 10, 77, 0, 9, 255})
	copy(b[44:], []byte{optMask, 4, 255, 255, 255, 0, 255})
	if r, err := parseDHCP(b); err != nil || !slices.Equal(r.lease.Routes, readRouting("0.0.0.0/0 10.77.0.9")) {
		t.Fatalf("%+v %v", r, err)
	}
}

func TestBadPacketsAreDropped(t *testing.T) {
	good := reply(query(dhcpRequest), dhcpAck, "10.77.0.100")
	for name, b := range map[string][]byte{
		"empty":              {},
		"cut":                good[:200],
		"no cookie":          append(bytes.Clone(good[:dhcpFixed]), 0, 0, 0, 0, 255),
		"a request":          query(dhcpRequest),
		"no type":            append(bytes.Clone(good[:dhcpFixed+4]), 255),
		"a cut option":       append(bytes.Clone(good[:len(good)-1]), 12, 200, 1),
		"address zero":       reply(query(dhcpRequest), dhcpAck, "0.0.0.0"),
		"address everywhere": reply(query(dhcpRequest), dhcpAck, "255.255.255.255"),
		"a mask with holes":  reply(query(dhcpRequest), dhcpAck, "10.0.0.1", optMask, 4, 255, 0, 255, 0),
		"a mask of nothing":  reply(query(dhcpRequest), dhcpAck, "10.0.0.1", optMask, 4, 0, 0, 0, 0),
	} {
		if r, err := parseDHCP(b); err == nil {
			t.Errorf("%s: accepted as %+v", name, r)
		}
	}
}

// onWire is a client whose servers are a function: it gets each packet and returns
// the replies, in order.
func onWire(t *testing.T, answer func(q []byte) [][]byte) *dhcpClient {
	t.Helper()
	listen := func() net.PacketConn {
		c, err := net.ListenPacket("udp4", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Close() })
		return c
	}
	server, client := listen(), listen()
	go func() {
		buf := make([]byte, 1500)
		for {
			n, from, err := server.ReadFrom(buf)
			if err != nil {
				return
			}
			for _, r := range answer(bytes.Clone(buf[:n])) {
				_, _ = server.WriteTo(r, from)
			}
		}
	}()
	return &dhcpClient{conn: client, to: server.LocalAddr(), iface: "eth0", mac: mac, rand: func() uint32 { return 42 }, start: time.Now()}
}

// kindOf is option 53 of a query, which the client writes first.
func kindOf(q []byte) byte { return q[dhcpFixed+6] }

var patient = []time.Duration{testkit.Patience}

func TestAnAddressIsGotAmongStrangers(t *testing.T) {
	c := onWire(t, func(q []byte) [][]byte {
		foreign := reply(q, dhcpOffer, "10.77.0.66")
		foreign[33] = 9 // of another card
		old := reply(q, dhcpOffer, "10.77.0.67")
		old[4] = 9 // of another transaction
		switch kindOf(q) {
		case dhcpDiscover:
			return [][]byte{{1, 2, 3}, foreign, old, reply(q, dhcpAck, "10.77.0.68"), reply(q, dhcpOffer, "10.77.0.100"), reply(q, dhcpOffer, "10.77.0.101")}
		default:
			if !bytes.Contains(q, []byte{optAddress, 4, 10, 77, 0, 100}) || !bytes.Contains(q, []byte{optServer, 4, 10, 77, 0, 1}) {
				return nil
			}
			return [][]byte{reply(q, dhcpOffer, "10.77.0.101"), reply(q, dhcpAck, "10.77.0.100", optLease, 4, 0, 0, 14, 16)}
		}
	})
	l, err := c.discover(context.Background(), patient)
	if err != nil || l.Address.Addr() != netip.MustParseAddr("10.77.0.100") || l.Interface != "eth0" || l.Time != time.Hour {
		t.Fatalf("%+v %v", l, err)
	}
}

func TestALostDiscoverIsSentAgain(t *testing.T) {
	lost := 0
	c := onWire(t, func(q []byte) [][]byte {
		if kindOf(q) == dhcpDiscover {
			if lost++; lost == 1 {
				return nil
			}
			return [][]byte{reply(q, dhcpOffer, "10.77.0.100")}
		}
		return [][]byte{reply(q, dhcpAck, "10.77.0.100")}
	})
	if _, err := c.discover(context.Background(), []time.Duration{50 * time.Millisecond, testkit.Patience}); err != nil {
		t.Fatal(err)
	}
}

func TestSilenceAndRefusalsAreTold(t *testing.T) {
	silent := onWire(t, func([]byte) [][]byte { return nil })
	if _, err := silent.discover(context.Background(), []time.Duration{20 * time.Millisecond}); !errors.Is(err, errSilent) {
		t.Errorf("silence: %v", err)
	}
	offers := onWire(t, func(q []byte) [][]byte {
		if kindOf(q) == dhcpDiscover {
			return [][]byte{reply(q, dhcpOffer, "10.77.0.100")}
		}
		return nil
	})
	if _, err := offers.discover(context.Background(), patient); err == nil || errors.Is(err, errSilent) || !strings.Contains(err.Error(), "10.77.0.1 offered 10.77.0.100") {
		t.Errorf("an offer alone: %v", err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	if _, err := silent.discover(ctx, patient); !errors.Is(err, context.Canceled) {
		t.Errorf("cancelled: %v", err)
	}
	naks := onWire(t, func(q []byte) [][]byte {
		if kindOf(q) == dhcpDiscover {
			return [][]byte{reply(q, dhcpOffer, "10.77.0.100")}
		}
		return [][]byte{reply(q, dhcpNak, "")}
	})
	if _, err := naks.discover(context.Background(), patient); !errors.Is(err, errNak) {
		t.Errorf("refused: %v", err)
	}
}

func TestARenewalNamesTheAddressInUse(t *testing.T) {
	c := onWire(t, func(q []byte) [][]byte {
		if kindOf(q) != dhcpRequest || !bytes.Equal(q[12:16], []byte{10, 77, 0, 100}) || bytes.Contains(q[dhcpFixed:], []byte{optAddress, 4, 10, 77}) {
			return nil
		}
		return [][]byte{reply(q, dhcpAck, "10.77.0.100", optLease, 4, 0, 0, 14, 16)}
	})
	l := &Lease{Interface: "eth0", MAC: mac, Address: netip.MustParsePrefix("10.77.0.100/24")}
	if next, err := c.renew(context.Background(), l, c.to); err != nil || next.Address != l.Address {
		t.Fatalf("%+v %v", next, err)
	}
}

func FuzzDHCPReply(f *testing.F) {
	f.Add(reply(query(dhcpRequest), dhcpAck, "10.77.0.100", optLease, 4, 0, 0, 14, 16, optMask, 4, 255, 255, 255, 0))
	f.Add(reply(query(dhcpRequest), dhcpAck, "10.77.0.100", optOverload, 1, 3))
	f.Add(reply(query(dhcpRequest), dhcpNak, ""))
	f.Add(reply(query(dhcpRequest), dhcpAck, "10.77.0.100", optMTU, 2, 5, 120, optRoutes, 14, 32, 172, 31, 1, 1, 0, 0, 0, 0, 0, 172, 31, 1, 1))
	f.Add(reply(query(dhcpRequest), dhcpAck, "10.77.0.100", optMTU, 1, 5, optRoutes, 9, 16, 10, 8, 10, 77, 0, 254, 24, 10, optRouter, 4, 10, 77, 0, 1))
	f.Add([]byte(strings.Repeat("\xff", 300)))
	f.Fuzz(func(t *testing.T, b []byte) {
		r, err := parseDHCP(b)
		if err != nil || r.kind == dhcpNak {
			return
		}
		l := r.lease
		if !l.Address.IsValid() || l.Address.Bits() < 1 {
			t.Fatalf("address %v", l.Address)
		}
		if l.Time < 0 || l.Renew < 0 || l.Time > 0 && (l.Renew <= 0 || l.Rebind <= 0 || l.Rebind >= l.Time) {
			t.Fatalf("times %v %v %v", l.Time, l.Renew, l.Rebind)
		}
		if l.MTU != 0 && (l.MTU < minMTU || l.MTU > maxMTU) {
			t.Fatalf("MTU %d", l.MTU)
		}
		have := map[netip.Prefix]bool{}
		for _, r := range l.Routes {
			if !r.To.IsValid() || r.To != r.To.Masked() || have[r.To] || r.Via.IsValid() && !isHost(r.Via) {
				t.Fatalf("route %v of %v", r, l.Routes)
			}
			have[r.To] = true
		}
		if strings.ContainsFunc(l.String()+strings.Join(l.odd, ""), unicode.IsControl) {
			t.Fatalf("on the console: %q %q", l, l.odd)
		}
	})
}
