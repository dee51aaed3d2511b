package lease

import (
	"net/netip"
	"testing"
	"time"
)

func TestALeaseOutlastsARestartWithAWrongClock(t *testing.T) {
	t.Parallel()
	addr := netip.MustParseAddr("10.0.0.5")
	only := Range{addr, addr}
	for _, jump := range []time.Duration{0, 2 * time.Hour, 400 * 24 * time.Hour, -3 * 365 * 24 * time.Hour} {
		clock := &fakeClock{t: time.Unix(1700000000, 0)}
		var disk Lease
		put := func(lease Lease, _ string, done func(error)) {
			disk = lease
			done(nil)
		}
		l := New(clock.now, put)
		if err := l.Commit(macA, addr, clock.now().Add(time.Hour), all(l, only)); err != nil {
			t.Fatal(err)
		}
		clock.pass(jump)
		l = New(clock.now, put, disk)
		clock.pass(time.Hour - time.Second)
		if l.Allows(macB, addr, all(l, only)) || !l.Allows(macA, addr, all(l, only)) {
			t.Errorf("after a jump of %s, the address is not kept for its holder", jump)
		}
		clock.pass(time.Second)
		if !l.Allows(macB, addr, all(l, only)) {
			t.Errorf("after a jump of %s, the address is kept for longer than its lease", jump)
		}
	}
}
