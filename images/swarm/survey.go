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
	spare   wire.ChunkSet // held by a machine with room for a receiver that trails
	inbound int           // prompt transfers from outside the group
	extra   int           // those of them that exceed the slots
}

// survey works out each member's load and each network's stock, and returns the stock of the whole swarm.
func (s *swarm) survey(now time.Time) (all stock) {
	for _, m := range s.members {
		m.load, m.net.stock = load{}, stock{}
	}
	for _, t := range s.transfers {
		all.count(t, now)
	}
	for _, m := range s.members {
		if !m.serves(now) {
			continue
		}
		for _, st := range []*stock{&m.net.stock, &all} {
			if !m.slow() && m.load.lagging < maxUploads {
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
	}
	return all
}

// count adds a transfer to a survey.
func (all *stock) count(t *transfer, now time.Time) {
	if t.overdue || t.to.trails(now) {
		if t.from != nil {
			t.from.load.lagging++
		}
		return
	}
	if t.from != nil {
		t.from.load.prompt++
	} else {
		all.inbound++
	}
	if t.extra {
		t.to.net.stock.extra++
	}
	if !t.inside() {
		t.to.net.stock.inbound++
	}
	t.to.net.stock.covered.Add(t.chunk)
	all.covered.Add(t.chunk)
}

// hasRoom reports whether a machine can start another upload.
func (m *member) hasRoom(receiverTrails bool) bool {
	switch {
	case m.load.prompt+m.load.lagging >= maxUploads:
		return false
	case receiverTrails:
		return m.load.lagging < slots
	}
	return !m.slow() && m.load.prompt < slots
}

// relayed reports whether others can follow a lane's transfer, which may be nil.
func (t *transfer) relayed() bool { return t != nil && t.relay && !t.overdue }
