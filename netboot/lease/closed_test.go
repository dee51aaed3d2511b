package lease

import (
	"net/netip"
	"testing"
	"time"
)

func TestAPartOfAClosedRangeReopens(t *testing.T) {
	t.Parallel()
	host := func(n byte) netip.Addr { return netip.AddrFrom4([4]byte{10, 0, 0, n}) }
	now := time.Unix(1700000000, 0)
	store := New(func() time.Time { return now }, nil)
	terms := Terms{From: []Range{{host(1), host(8)}}, Usable: func(netip.Addr) bool { return true }}
	expect := func(want string) {
		t.Helper()
		got := []byte("xxxxxxxx")
		for i := range got {
			if store.Allows("52:54:00:00:00:01", host(byte(i+1)), terms) {
				got[i] = '.'
			}
		}
		if string(got) != want {
			t.Errorf("closed addresses: got %s, want %s", got, want)
		}
	}
	store.Vacate(Range{host(2), host(7)})
	store.ReopenAfter(Range{host(4), host(5)}, time.Minute)
	expect(".xxxxxx.")
	now = now.Add(time.Minute)
	store.ReopenAfter(Range{host(4), host(5)}, time.Minute)
	expect(".xx..xx.")
	store.Reopen(Range{host(3), host(6)})
	expect(".x....x.")
}
