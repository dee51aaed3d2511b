package netboot

import (
	"context"
	"errors"
	"net/netip"
	"testing"
	"time"

	"github.com/lpmos/lpmos/netboot/lease"
)

// oneLongLease is the cluster's record of one card.
type oneLongLease struct {
	until   time.Time
	entries int
	cutOff  bool
}

func (l *oneLongLease) Until(string, netip.Addr) time.Time { return l.until }

func (l *oneLongLease) Took(string, netip.Prefix) {}

func (l *oneLongLease) Extend(_ context.Context, wanted lease.Lease) error {
	if l.cutOff {
		return errors.New("no majority")
	}
	l.until = wanted.Until
	l.entries++
	return nil
}

func TestALongLeaseNeverOutlastsItsRecord(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	s, record := newSetup(t, ModeDHCP), &oneLongLease{}
	s.link.PermanentLease, s.cfg.LongLeases = 7*day, record
	s.fleet.keeps(macA, netip.MustParseAddr("10.77.0.20"))
	for _, step := range []struct {
		after   time.Duration
		class   string
		cutOff  bool
		lease   time.Duration
		entries int
	}{
		{0, "PXEClient", false, leaseBooting, 0}, {0, agentClass, false, time.Hour, 0},
		{0, "", false, 7 * day, 1}, {day / 2, "", false, 7 * day, 1}, {day, "", false, 7 * day, 2},
		{3 * day, "", true, 5 * day, 2}, {6 * day, "", true, time.Hour, 2},
	} {
		s.pass(step.after)
		record.cutOff = step.cutOff
		got, _ := s.ask(t, packet{kind: reqst, ciaddr: "10.77.0.20", unicast: true, opts: map[uint8][]byte{optVendorClass: []byte(step.class)}})
		if got.IPAddressLeaseTime(0) != step.lease || got.IPAddressRebindingTime(day) > time.Hour || record.entries != step.entries {
			t.Errorf("%+v: %d entries, and %s", step, record.entries, got.Summary())
		}
	}
}
