package swarm

import (
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

// load counts a machine's uploads. Only the prompt ones hold a slot.
type load struct{ prompt, lagging int }

// stock is what a group of machines can give to others.
type stock struct {
	covered wire.ChunkSet // held by a healthy machine, or on its way to one
	offered wire.ChunkSet // held by a healthy machine with a free slot, or relayed by one
	spare   wire.ChunkSet // held by a machine with room for a slow receiver
	inbound int           // prompt transfers from outside the group
	extra   int           // those of them that exceed the slots
}

// survey works out each member's load and each network's stock, and returns the stock of the whole swarm.
func (s *swarm) survey(now time.Time) (all stock) {
	var fastest float64
	for _, m := range s.members {
		fastest = max(fastest, m.net.direct.median)
	}
	for _, m := range s.members {
		m.load, m.net.stock = load{}, stock{}
		m.net.remote = m.net.direct.median < fastest/muchFaster
	}
	for _, t := range s.transfers {
		t.count(&all, now)
	}
	for _, m := range s.members {
		if !m.serves(now) || m.slow() {
			continue
		}
		if m.net.stock.add(m); !m.net.remote {
			all.add(m)
		}
	}
	return all
}

// add adds what a healthy machine can give.
func (st *stock) add(m *member) {
	if m.load.lagging < maxUploads {
		st.covered.AddAll(m.has)
	}
	if m.hasRoom(false) {
		st.offered.AddAll(m.has)
		for _, t := range m.lanes {
			if t.relayed() {
				st.offered.Add(t.chunk)
			}
		}
	}
	if m.hasRoom(true) {
		st.spare.AddAll(m.has)
	}
}

// available is what a machine can fetch from the group now.
func (st *stock) available(to *member) wire.ChunkSet {
	if to.slow() {
		return st.spare
	}
	return st.offered
}

// count adds a transfer to a survey.
func (t *transfer) count(all *stock, now time.Time) {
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
		all.inbound++
	}
	if t.extra {
		t.to.net.stock.extra++
	}
	if !t.inside() {
		t.to.net.stock.inbound++
	}
	t.to.net.stock.covered.Add(t.chunk)
	if !t.to.net.remote {
		all.covered.Add(t.chunk)
	}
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
