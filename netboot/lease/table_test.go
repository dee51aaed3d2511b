package lease

import (
	"errors"
	"net/netip"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestTheTableOfLeases(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "leases.db")
	l, clock := openBook(t, path)
	at := func(n byte) netip.Addr { return netip.AddrFrom4([4]byte{10, 0, 0, n}) }
	terms := all(l, Range{at(1), at(9)})
	for n, mac := range map[byte]string{1: "52:54:00:00:0c:01", 2: "52:54:00:00:0c:02", 3: "52:54:00:00:0c:03"} {
		if err := l.Commit(mac, at(n), clock.now().Add(time.Duration(n)*10*time.Minute), terms); err != nil {
			t.Fatal(err)
		}
	}
	clock.pass(15 * time.Minute) // the first has ended
	if !l.Decline("52:54:00:00:0c:02", at(2)) {
		t.Fatal("a decline of the holder does not count")
	}
	says := func(want string) {
		t.Helper()
		var got []string
		for _, h := range l.Table() {
			got = append(got, h.Addr.String()+" "+h.State)
		}
		if strings.Join(got, ", ") != want {
			t.Errorf("the table is %q, want %q", got, want)
		}
	}
	says("10.0.0.1 ended, 10.0.0.2 resting, 10.0.0.3 lent")

	if _, err := l.Free(at(1)); !errors.Is(err, ErrNotFound) {
		t.Errorf("an ended lease was freed: %v", err)
	}
	if was, err := l.Free(at(2)); err != nil || was.State != Resting {
		t.Errorf("%+v, %v", was, err)
	}
	if was, err := l.Free(at(3)); err != nil || was.State != Active || was.MAC != "52:54:00:00:0c:03" {
		t.Errorf("%+v, %v", was, err)
	}
	says("10.0.0.1 ended, 10.0.0.2 lent, 10.0.0.3 ended")
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	again, err := Open(path, clock.now)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { again.Close() })
	l = again
	says("10.0.0.1 ended, 10.0.0.2 lent, 10.0.0.3 ended")
}

// Declined addresses do not pile up in memory.
func TestRestsEnd(t *testing.T) {
	t.Parallel()
	l, clock := openBook(t, filepath.Join(t.TempDir(), "leases.db"))
	for n := range 200 {
		l.mu.Lock()
		l.letRest(netip.AddrFrom4([4]byte{10, 0, byte(n), 1}), clock.now(), rest{mac: macA, why: ""})
		l.mu.Unlock()
		clock.pass(time.Minute)
	}
	if n := len(l.resting); n > 11 {
		t.Errorf("%d rests are remembered", n)
	}
}
