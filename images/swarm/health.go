package swarm

import (
	"net/netip"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

const (
	firstRest = 2 * time.Second
	// One overdue or failed transfer may be the fault of either end. This many in a row are the receiver's.
	slowAfter    = 2
	isolateAfter = 3
	// maxAccusations is how many sources one machine can have dropped. If it sees wrong bytes from still
	// more, its own memory or network card is the likelier cause.
	maxAccusations = 2
)

// health is what a machine's transfers have shown.
type health struct {
	late        int       // overdue downloads in a row
	resting     backoff   // from uploads
	lastFailed  time.Time // an upload
	cutOff      backoff   // from its neighbours, as by port isolation
	dropped     bool      // as a source, for good
	accusations int
}

// backoff keeps something out of use for a time that doubles with each failure in a row.
type backoff struct {
	failures int
	until    time.Time
}

// fail counts a failure. The nth starts the first pause.
func (b *backoff) fail(now time.Time, nth int, pause time.Duration) {
	if b.active(now) { // several transfers were under way
		return
	}
	b.failures++
	if b.failures >= nth {
		b.until = now.Add(pause << min(b.failures-nth, 5))
	}
}

func (b *backoff) active(now time.Time) bool { return now.Before(b.until) }

// slow reports whether the machine lags behind, or is dead. Nobody waits for it.
func (m *member) slow() bool {
	best := max(m.speed, m.direct)
	return m.late >= slowAfter || best > 0 && best < m.net.outside.median/overdueFactor
}

// trails reports whether the machine only takes. Its downloads hold no slot of the node.
func (m *member) trails(now time.Time) bool { return m.slow() || !m.serves(now) }

// heldUp reports whether the transfer's source did not get the chunk in time itself.
func (t *transfer) heldUp() bool { return t.after != nil && (!t.after.arrived || t.after.overdue) }

// isolated reports whether the machine gets everything from the node.
func (m *member) isolated(now time.Time) bool {
	return m.cutOff.active(now) || m.accusations > maxAccusations
}

// serves reports whether others may be sent to the machine.
func (m *member) serves(now time.Time) bool {
	leaving := !m.finished.IsZero() && now.Sub(m.finished) >= linger
	return m.addr.Port() != 0 && !m.dropped && m.net.spared != m && !m.resting.active(now) && !m.isolated(now) && !leaving
}

// markOverdue finds the transfers that have taken too long, and holds it against both ends.
func (s *swarm) markOverdue(now time.Time) {
	for _, t := range s.transfers {
		if t.after != nil && t.after.overdue && !t.after.arrived {
			// The chain has broken further up. If it still counted, it could become its own source.
			t.overdue = true
		}
		if t.overdue && now.Sub(t.to.heard) > forgetAfter {
			t.to.late = max(t.to.late, slowAfter)
		}
		if t.overdue {
			continue
		}
		passed, allowed := now.Sub(t.began), s.allowed(t)
		if passed > allowed/2 && !t.heldUp() { // it can be no faster than this
			t.judgeSender(float64(t.bytes) / passed.Seconds())
		}
		if passed <= allowed {
			continue
		}
		if t.from == nil && s.nodeHasSlowed(t) {
			s.forgetPace(t.to.net)
			continue
		}
		t.overdue = true
		if t.heldUp() {
			continue
		}
		if t.from == nil || !t.from.trails(now) && t.to.direct <= 2*t.from.speed {
			t.to.late++
		}
		if t.from != nil && !t.to.slow() {
			t.from.resting.fail(now, 2, 2*allowed)
		}
	}
}

// nodeHasSlowed reports whether t is the second late transfer from the node to machines that used to keep up.
func (s *swarm) nodeHasSlowed(t *transfer) bool {
	return t.relay && t.to.net.outside.median > 0 && slices.ContainsFunc(s.transfers, func(o *transfer) bool {
		return o.from == nil && o.relay && o.overdue && o.to != t.to && o.to.net == t.to.net
	})
}

// forgetPace has a network timed anew, and forgives its machines.
func (s *swarm) forgetPace(n *network) {
	n.inside, n.outside, n.direct, n.spared = pace{}, pace{}, pace{}, nil
	for _, m := range s.members {
		if m.net == n {
			m.late, m.direct = 0, 0
		}
	}
}

// arrived notes a transfer that has succeeded.
func (s *swarm) arrived(t *transfer, took time.Duration, now time.Time) {
	t.arrived, t.speed = true, float64(t.bytes)/took.Seconds()
	t.to.received++
	switch {
	case t.inside():
		t.to.cutOff = backoff{}
	case t.from != nil:
		t.to.net.cutOff = backoff{}
	}
	if t.bytes < s.image.telling || t.after != nil && t.after.overdue || t.from != nil && t.from.slow() {
		return
	}
	if took <= s.allowed(t)/2 {
		t.to.late = 0
		if t.from != nil {
			t.from.resting.failures = 0
		}
	}
	t.judgeSender(t.speed)
	if t.fromSpared() {
		return
	}
	t.to.noteSource(t.from, t.speed)
	s.measure(t, took)
}

// failed notes a transfer that has broken off. The node's own are counted by the caller of the Tracker.
func (s *swarm) failed(t *transfer, how wire.BadChunk, now time.Time) {
	switch {
	case t.from == nil:
	case t.heldUp():
		t.after.overdue = true
	case !t.from.serves(now): // the cause is known
	case how.Gone: // the way to it is open
		t.from.resting.fail(now, 1, firstRest)
	case t.from.resting.failures > 0 && t.from.heard.Before(t.from.lastFailed): // it is probably dead
		t.from.resting.fail(now, 1, firstRest)
	case !t.inside():
		t.from.lastFailed = now
		t.from.resting.fail(now, 2, firstRest)
		t.to.net.cutOff.fail(now, isolateAfter, 30*time.Second)
	default:
		t.from.lastFailed = now
		t.from.resting.fail(now, 1, firstRest)
		t.to.cutOff.fail(now, isolateAfter, 10*time.Second)
		if t.to.cutOff.failures == isolateAfter {
			s.log.Warn("a machine cannot download from its peers, so this node is sending the image directly; check for port isolation or a firewall between the machines",
				"task", t.to.task, "machine", t.to.addr.Addr(), "neighbour", t.from.addr)
		}
	}
}

// accuse drops the machine at an address as a source.
func (s *swarm) accuse(by *member, at netip.AddrPort, chunk int) {
	source := s.find(func(m *member) bool { return m.addr == at && !m.dropped })
	if source == nil {
		return
	}
	by.accusations++
	if by.accusations > maxAccusations {
		s.log.Warn("a machine reported corrupt data from several peers; check its memory and NIC", "task", by.task, "machine", by.addr.Addr())
		return
	}
	source.dropped = true
	s.log.Warn("a machine sent corrupt data and is no longer used as a download source; check its memory and NIC",
		"task", source.task, "machine", at.Addr(), "chunk", chunk, "reported_by", by.addr.Addr())
}
