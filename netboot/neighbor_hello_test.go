package netboot

import (
	"bytes"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/netboot/lease"
)

var (
	helloKey  = []byte("key")
	helloTime = time.Unix(1700000000, 0)
)

func sampleHello() hello {
	return hello{
		flags: helloLeasing | helloQuery, node: "n1", addr: netip.MustParseAddr("10.77.0.1"), subnet: netip.MustParsePrefix("10.77.0.0/24"),
		claims: []lease.Range{span("10.77.0.100", "10.77.0.149")},
		leases: []lease.Lease{{MAC: macA, Addr: netip.MustParseAddr("10.77.0.100"), Until: helloTime.Add(time.Hour), Provisional: true}},
	}
}

func TestAHelloIsReadBackAndCannotBeChanged(t *testing.T) {
	t.Parallel()
	want := sampleHello()
	packet := want.marshal(helloKey, helloTime)
	if got, signed, ok := parseHello(packet, helloKey, helloTime); !ok || !signed || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v (signed %v, ok %v), want %+v", got, signed, ok, want)
	}
	for i := range packet {
		changed := bytes.Clone(packet)
		changed[i] ^= 1
		for _, bad := range [][]byte{changed, packet[:i]} {
			if _, signed, _ := parseHello(bad, helloKey, helloTime); signed {
				t.Errorf("a hello that was changed or cut at byte %d counts as signed", i)
			}
		}
	}

	want.node = strings.Repeat("n", helloMaxID)
	want.claims = slices.Repeat(want.claims, helloMaxClaims)
	want.leases = slices.Repeat(want.leases, helloMaxLeases)
	if got := len(want.marshal(helloKey, helloTime)) + 28; got > 1400 {
		t.Errorf("the largest hello has %d bytes with its headers, want at most 1400", got)
	}
}

func FuzzHello(f *testing.F) {
	f.Add(sampleHello().marshal(helloKey, helloTime))
	f.Add([]byte(helloMagic))
	f.Fuzz(func(t *testing.T, packet []byte) {
		h, _, ok := parseHello(packet, helloKey, helloTime)
		if !ok {
			return
		}
		again, signed, _ := parseHello(h.marshal(helloKey, helloTime), helloKey, helloTime)
		if !signed || !reflect.DeepEqual(again, h) {
			t.Errorf("read back %+v, want %+v", again, h)
		}
	})
}
