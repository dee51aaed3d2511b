package swarm

import "time"

const (
	// fairShare is the share of the expected speed that a sender has to reach.
	fairShare = 0.85
	// usualShare is the share of the pace that a receiver must have had from another source to be a witness. It is
	// below a half, because a slow machine at the head of the chains holds all others to its speed.
	usualShare = 0.45
)

// sending is what tells a slow upload from a slow download, which look alike in any one transfer.
type sending struct {
	share float64 // of the expected speed, that its last upload reached; 0 until known

	// As a receiver: where its last transfer came from and how fast, and the same for the source before.
	source                  *member
	fromSource, fromAnother float64
}

// noteSource records the speed of a download. The source is nil for the node.
func (s *sending) noteSource(source *member, speed float64) {
	if source != s.source {
		s.source, s.fromAnother = source, s.fromSource
	}
	s.fromSource = speed
}

// fromOtherThan is how fast the machine last received from anyone else, or 0.
func (s *sending) fromOtherThan(source *member) float64 {
	if source == s.source {
		return s.fromAnother
	}
	return s.fromSource
}

// judgeSender compares a transfer's speed with the network's, if its receiver keeps up with other sources. A
// machine that falls short twice in a row sends no more, unless a slower one is known.
//
// The last machine of a chain sends nothing anyway. So a network can spare one sender at no cost, even if the
// judgment is wrong, but not two.
func (t *transfer) judgeSender(speed float64) {
	if t.judged || !t.inside() || t.from.dropped {
		return
	}
	t.judged = true
	n := t.from.net
	expected := n.outside.median
	if t.after != nil {
		expected = min(expected, t.after.speed)
	}
	usual := t.to.fromOtherThan(t.from)
	if expected <= n.outside.median*quickShare || usual < n.outside.median*usualShare { // the source had no chance to show more
		return
	}
	if t.after == nil || t.after.from != nil { // only behind the head of the chains does nobody know better
		expected = min(expected, usual)
	}
	before := t.from.share
	t.from.share = speed / expected
	share := max(before, t.from.share)
	if before == 0 || share >= fairShare || n.spared != nil && share >= n.sparedShare {
		return
	}
	if share > 1/muchFaster && len(n.outside.recent) < machineWindow { // the first transfers have the links to themselves
		return
	}
	n.spared, n.sparedShare = t.from, share
	t.to.late, t.to.speed = 0, usual
}

// givesWay reports whether a machine should let others fetch the chunks that its network lacks, because it does not
// forward what it receives. At the head of the chains it would limit everyone to its speed, and no receiver would have
// a faster source to compare it with.
func (s *swarm) givesWay(m *member, now time.Time) bool {
	if m.load.prompt < slots || !exists(m.wants.Select(m.wants, m.net.stock.covered)) {
		return false
	}
	for c := range m.has.All() {
		if s.copies[c] == 1 {
			return s.find(func(o *member) bool {
				return o != m && o.net == m.net && o.wants.Contains(c) && o.quick() && !o.trails(now)
			}) != nil
		}
	}
	return false
}

// fromSpared reports whether the transfer's source has been found slow, so that its speed says nothing of the receiver.
func (t *transfer) fromSpared() bool { return t.from != nil && t.from.net.spared == t.from }

// recall lets the spared machine send again if its network has no sender to spare after all: because others
// do not send either, or because other networks fetch here. A very slow one returns only if they are many.
func (s *swarm) recall(n *network, now time.Time) {
	if n.spared == nil {
		return
	}
	takers := 0
	for _, m := range s.members {
		if m != n.spared && (m.net != n || m.trails(now)) {
			takers++
		}
	}
	if takers > 0 && n.sparedShare > 1/muchFaster || takers > len(s.members)/2 {
		n.spared = nil
	}
}
