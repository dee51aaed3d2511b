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

func TestOnlyALeaseThatMayStillRunIsRevived(t *testing.T) {
	t.Parallel()
	addr, other := netip.MustParseAddr("10.0.0.5"), netip.MustParseAddr("10.0.0.6")
	now := time.Unix(1700000000, 0)
	ending := func(mac string, addr netip.Addr, in time.Duration) Lease {
		return Lease{MAC: mac, Addr: addr, Until: now.Add(in), Seconds: 3600}
	}
	for name, test := range map[string]struct {
		stored, elsewhere Lease // macB's
		want              bool
	}{
		"active at the last write":       {stored: ending(macB, other, -2*time.Hour), want: true},
		"beside a lease from the future": {stored: ending(macB, other, 400*time.Hour), want: true},
		"expired before the last write":  {stored: ending(macB, other, -time.Minute)},
		"leased by another node since":   {stored: ending(macB, other, -2*time.Hour), elsewhere: ending(macB, addr, time.Minute)},
	} {
		l := New(func() time.Time { return now }, nil, ending(macA, addr, -2*time.Hour), test.stored)
		l.NoteElsewhere("n2", test.elsewhere)
		l.Revive(macB, addr)
		l.Revive(macA, addr)
		if got := l.HeldByAnother(addr, macB); got != test.want {
			t.Errorf("%s: got an active lease %t, want %t", name, got, test.want)
		}
	}
}
