package swarm

import (
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

// load counts a machine's uploads. Only the prompt ones hold a slot.
type load struct{ prompt, lagging int }

// stock is what a network's machines can give to others.
type stock struct {
	covered wire.ChunkSet // held by a healthy machine, or on its way to one
	offered wire.ChunkSet // held by a healthy machine with a free slot, or relayed by one
	spare   wire.ChunkSet // held by a machine with room for a slow receiver
	inbound int           // prompt transfers from outside the network
	extra   int           // those of them that exceed the slots
}

// overview is the result of a survey.
type overview struct {
	networks    []*network
	free        []*member // healthy, and with a free slot
	nodeUploads int       // the prompt ones
}

// survey works out each member's load and each network's stock.
func (s *swarm) survey(now time.Time) (all overview) {
	for _, m := range s.members {
		m.load, m.net.stock = load{}, stock{}
		if !slices.Contains(all.networks, m.net) {
			all.networks = append(all.networks, m.net)
			m.net.block = blockBytes(m.net.outside.median, len(s.members))
			s.recall(m.net, now)
		}
	}
	for _, t := range s.transfers {
		all.count(t, now)
	}
	for _, m := range s.members {
		if m.serves(now) && !m.slow() {
			m.net.stock.add(m)
			if m.hasRoom(false) {
				all.free = append(all.free, m)
			}
		}
	}
	return all
}

// resurvey adds a transfer that has just started. It looks only at what that can have changed.
func (s *swarm) resurvey(all *overview, t *transfer, now time.Time) {
	if t.from != nil && (t.to.slow() || t.from.load.lagging > 0) {
		*all = s.survey(now)
		return
	}
	all.count(t, now)
	if t.from != nil && !t.from.hasRoom(false) {
		all.free = slices.DeleteFunc(all.free, func(m *member) bool { return m == t.from })
		n := t.from.net
		n.stock.offered = nil
		for _, m := range all.free {
			if m.net == n {
				n.stock.offer(m)
			}
		}
	}
	if t.to.serves(now) && t.to.hasRoom(false) {
		t.to.net.stock.offer(t.to)
	}
}

// within returns what is covered and offered in a network and in those that can feed it.
func (all *overview) within(to *network) (covered, offered wire.ChunkSet) {
	for _, n := range all.networks {
		if n.feeds(to) {
			covered.AddAll(n.stock.covered)
			offered.AddAll(n.stock.offered)
		}
	}
	return covered, offered
}

// feeds reports whether a network is worth fetching from: one behind a much slower line is not.
func (n *network) feeds(to *network) bool { return n.direct.median >= to.direct.median/muchFaster }

// add adds what a healthy machine can give.
func (st *stock) add(m *member) {
	if m.load.lagging < maxUploads {
		st.covered.AddAll(m.has)
	}
	if m.hasRoom(false) {
		st.offer(m)
	}
	if m.hasRoom(true) {
		st.spare.AddAll(m.has)
	}
}

// offer adds what a machine with a free slot can give.
func (st *stock) offer(m *member) {
	st.offered.AddAll(m.has)
	for _, t := range m.lanes {
		if t.relayed() {
			st.offered.AddAll(t.chunks)
		}
	}
}

// available is what a machine can fetch from the network now.
func (st *stock) available(to *member) wire.ChunkSet {
	if to.slow() {
		return st.spare
	}
	return st.offered
}

// count adds a transfer to a survey.
func (all *overview) count(t *transfer, now time.Time) {
	switch {
	case t.from == nil:
	case t.overdue || t.to.slow():
		t.from.load.lagging++
	default:
		t.from.load.prompt++
	}
	if t.overdue || t.to.trails(now) {
		return
	}
	if t.from == nil {
		all.nodeUploads++
	}
	if t.extra {
		t.to.net.stock.extra++
	}
	if !t.inside() {
		t.to.net.stock.inbound++
	}
	t.to.net.stock.covered.AddAll(t.chunks)
}

// hasRoom reports whether a machine can start another upload.
func (m *member) hasRoom(receiverIsSlow bool) bool {
	switch {
	case m.slow(), m.load.prompt+m.load.lagging >= maxUploads:
		return false
	case receiverIsSlow:
		return m.load.lagging < slots
	}
	return m.load.prompt < slots
}

// relayed reports whether others can follow a lane's transfer, which may be nil.
func (t *transfer) relayed() bool { return t != nil && t.relay && !t.overdue }
