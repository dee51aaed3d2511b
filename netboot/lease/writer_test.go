package lease

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"path/filepath"
	"sync"
	"testing"
	"time"

	bolt "go.etcd.io/bbolt"
)

// writes is how many times the store was written to.
func (l *Store) writes(t *testing.T) (n int) {
	t.Helper()
	if err := l.db.View(func(tx *bolt.Tx) error { n = tx.ID(); return nil }); err != nil {
		t.Fatal(err)
	}
	return n
}

func nth(n int) (mac string, addr netip.Addr) {
	return fmt.Sprintf("02:00:00:00:%02x:%02x", n>>8, n&255), netip.AddrFrom4([4]byte{10, 77, 16 + byte(n>>8), byte(n)})
}

// Concurrent changes share a write, and are all on disk, in order, when acknowledged.
func TestLeasesThatComeTogetherShareAWrite(t *testing.T) {
	t.Parallel()
	const n = 500
	path := filepath.Join(t.TempDir(), "leases.db")
	l, clock := openBook(t, path)
	before := l.writes(t)
	var wg sync.WaitGroup
	for i := range n {
		mac, addr := nth(i)
		for _, until := range []time.Time{clock.now().Add(time.Minute), clock.now().Add(time.Hour)} {
			wg.Add(1)
			l.put(Lease{MAC: mac, Addr: addr, Until: until}, "", func(err error) {
				if err != nil {
					t.Error(err)
				}
				wg.Done()
			})
		}
	}
	wg.Wait()
	if wrote := l.writes(t) - before; wrote < 1 || wrote > n/10 {
		t.Errorf("%d leases took %d writes", 2*n, wrote)
	}
	last, addr := nth(n)
	said := false
	l.put(Lease{MAC: last, Addr: addr, Until: clock.now()}, "", func(err error) { said = err == nil })
	if err := l.Close(); err != nil || !said {
		t.Errorf("a lease that came before the end is not written: %v", err)
	}
	if err := l.Commit(last, addr, clock.now(), Terms{From: []Range{{addr, addr}}, Usable: span("10.77.0.0", "10.77.255.255").Contains}); !errors.Is(err, errLeasesClosed) {
		t.Errorf("a lease that came after the end: %v", err)
	}
	l, clock = openBook(t, path)
	if len(l.byMAC) != n+1 {
		t.Errorf("%d leases are in the book, want %d", len(l.byMAC), n+1)
	}
	for i := range n {
		if mac, addr := nth(i); l.byMAC[mac].Addr != addr || !l.byMAC[mac].Until.Equal(clock.now().Add(time.Hour)) {
			t.Fatalf("the book has %v for %s", l.byMAC[mac], mac)
		}
	}
}

// A machine that takes two addresses at once, as with two cards sharing a MAC, keeps the same one
// across a restart.
func TestTheDiskHasWhatMemoryDidLast(t *testing.T) {
	t.Parallel()
	all := span("10.77.16.0", "10.77.23.255")
	terms := Terms{From: []Range{all}, Usable: all.Contains}
	for range 20 {
		path := filepath.Join(t.TempDir(), "leases.db")
		l, clock := openBook(t, path)
		var wg sync.WaitGroup
		for i := range 200 {
			wg.Go(func() {
				mac, _ := nth(i % 20)
				_, addr := nth(i)
				if err := l.Commit(mac, addr, clock.now().Add(time.Hour), terms); err != nil {
					t.Error(err)
				}
				if i%7 == 0 {
					if _, err := l.Release(mac, addr); err != nil {
						t.Error(err)
					}
				}
			})
		}
		wg.Wait()
		before := l.byMAC
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
		again, _ := openBook(t, path)
		for mac, lease := range before {
			if now := again.byMAC[mac]; now.Addr != lease.Addr || !now.Until.Equal(lease.Until) {
				t.Errorf("%s has %s until %s, and had %s until %s", mac, now.Addr, now.Until, lease.Addr, lease.Until)
			}
		}
		if err := again.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// A failed write leaves nothing on disk that a later one cannot fix: after a restart no two machines
// share an address, and every acknowledged lease still holds.
func TestAFailedWriteIsPutRight(t *testing.T) {
	t.Parallel()
	old, other, third := "02:00:00:00:00:01", "02:00:00:00:00:00", "02:00:00:00:00:02"
	a, b := netip.MustParseAddr("10.0.0.5"), netip.MustParseAddr("10.0.0.6")
	type step struct {
		mac   string
		addr  netip.Addr
		after time.Duration
		lasts time.Duration
		fails bool
	}
	for name, c := range map[string]struct {
		steps []step
		want  map[string]netip.Addr
	}{
		"the address of one that lost it": {
			[]step{{old, a, 0, time.Hour, false}, {other, a, 2 * time.Hour, time.Hour, true}, {other, a, time.Second, time.Hour, false}},
			map[string]netip.Addr{other: a},
		},
		"the address of one that went to another": {
			[]step{{old, a, 0, 2 * time.Hour, false}, {old, b, time.Second, time.Hour, true}, {other, a, time.Second, time.Hour, false}},
			map[string]netip.Addr{other: a},
		},
		"one that is to go on": {
			[]step{{old, a, 0, time.Hour, false}, {old, a, time.Second, time.Hour, true}, {other, b, time.Second, time.Hour, false}},
			map[string]netip.Addr{old: a, other: b},
		},
		"one that came back": {
			[]step{{old, a, 0, time.Hour, false}, {old, b, time.Second, time.Hour, true}, {old, a, time.Second, time.Hour, false}, {third, b, time.Second, time.Hour, false}},
			map[string]netip.Addr{old: a, third: b},
		},
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "leases.db")
			l, clock := openBook(t, path)
			r := Range{a, b}
			update := l.writer.update
			for _, s := range c.steps {
				clock.pass(s.after)
				full := errors.New("no space left")
				l.writer.update = update
				if s.fails {
					l.writer.update = func(func(*bolt.Tx) error) error { return full }
				}
				if err := l.Commit(s.mac, s.addr, clock.now().Add(s.lasts), all(l, r)); errors.Is(err, full) != s.fails || !s.fails && err != nil {
					t.Fatalf("%s takes %s: %v", s.mac, s.addr, err)
				}
			}
			if err := l.Close(); err != nil {
				t.Fatal(err)
			}
			again, _ := openBook(t, path)
			got := map[string]netip.Addr{}
			for _, lease := range again.Table() {
				got[lease.MAC] = lease.Addr
				if again.byAddr[lease.Addr] != lease.MAC {
					t.Errorf("%s is also %s's", lease.Addr, again.byAddr[lease.Addr])
				}
			}
			if !maps.Equal(got, c.want) {
				t.Errorf("after a restart: %v, want %v", got, c.want)
			}
		})
	}
}

// If an older version left two leases for one address, the one that expires later wins.
func TestTwoLeasesOfOneAddress(t *testing.T) {
	t.Parallel()
	a := netip.MustParseAddr("10.0.0.5")
	clock := &fakeClock{t: time.Unix(1700000000, 0).UTC()}
	runs, over := Lease{MAC: macA, Addr: a, Until: clock.now().Add(time.Hour)}, Lease{MAC: macB, Addr: a, Until: clock.now().Add(-time.Hour)}
	for _, order := range [][]Lease{{runs, over}, {over, runs}} {
		l := New(clock.now, nil)
		for _, lease := range order {
			l.load(lease)
		}
		if _, ok := l.Of(macB); ok || l.byAddr[a] != macA {
			t.Errorf("read as %v: %v", order, l.byMAC)
		}
	}
}

// Repeatedly releasing an ended lease changes nothing.
func TestReleasedOnceIsReleased(t *testing.T) {
	t.Parallel()
	l, clock := openBook(t, filepath.Join(t.TempDir(), "leases.db"))
	a := netip.MustParseAddr("10.0.0.5")
	r := Range{a, a}
	if err := l.Commit(macA, a, clock.now().Add(time.Hour), all(l, r)); err != nil {
		t.Fatal(err)
	}
	if ok, err := l.Release(macA, a); !ok || err != nil {
		t.Fatalf("released: %v, %v", ok, err)
	}
	if got, ok := l.Offer(macB, all(l, r), netip.Addr{}); !ok || got != a {
		t.Fatalf("offered %v, %v", got, ok)
	}
	before := l.writes(t)
	for range 100 {
		if ok, err := l.Release(macA, a); ok || err != nil {
			t.Fatalf("released again: %v, %v", ok, err)
		}
	}
	if n := l.writes(t) - before; n != 0 || len(l.spares[r].of) != 0 {
		t.Errorf("%d writes, %d spares", n, len(l.spares[r].of))
	}
}
