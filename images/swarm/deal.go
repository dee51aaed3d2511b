package swarm

import (
	"iter"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

const (
	// maxUploads limits what a machine sends at once, including the transfers that hold no slot.
	maxUploads = 6
	// maxNodeUploads limits the node's slots in one swarm, however many networks it has.
	maxNodeUploads = 12
	// horizon is how many chunks are compared to find the rarest. Taking them from the front keeps a
	// machine's writes close together, and its requests within what neighbours still have in memory.
	horizon = 64
)

// load counts a machine's uploads. Only the prompt ones hold a slot.
type load struct{ prompt, lagging int }

// stock is what a group of machines can give to others.
type stock struct {
	covered wire.ChunkSet // held by a healthy machine, or on its way to one
	offered wire.ChunkSet // held by a healthy machine with a free slot
	spare   wire.ChunkSet // held by a machine with room for a slow receiver
	inbound int           // prompt transfers from outside the group
}

// deal answers the waiting requests that can be answered now. It takes time linear in the members, and
// that again for each transfer that it starts.
func (s *swarm) deal(now time.Time) {
	s.remove(func(m *member) bool { return now.Sub(m.heard) > forgetAfter })
	s.markOverdue(now)
	all := s.survey(now)
	for _, r := range s.inTurn(now) {
		m := r.by
		switch {
		case !slices.Contains(s.waiting, r):
		case !m.finished.IsZero():
			if !s.needed(m, now) {
				s.remove(func(o *member) bool { return o == m })
				all = s.survey(now)
			}
		case m.wants.Len() == 0 || r.lane >= s.lanes(m):
			s.reply(r, Answer{})
		default:
			if t := s.choose(m, all, now); t != nil {
				s.start(r, t, now)
				all = s.survey(now)
			}
		}
	}
}

// inTurn orders the waiting requests: machines that pass nothing on get what the others leave.
func (s *swarm) inTurn(now time.Time) []*request {
	var first, last []*request
	for _, r := range s.waiting {
		if r.by.trails(now) || !r.by.finished.IsZero() {
			last = append(last, r)
		} else {
			first = append(first, r)
		}
	}
	return append(first, last...)
}

// lanes is how many chunks a machine receives at once. One that stays alone has nobody to pass chunks on
// to, and gets more lanes to hide the round trips.
func (s *swarm) lanes(m *member) int {
	if len(s.members) == 1 {
		return min(s.image.slots+m.received, wire.MaxLanes)
	}
	return s.image.slots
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
			if s.hasRoom(m, false) {
				st.offered.AddAll(m.has)
				for _, t := range m.lanes {
					if t != nil && m.relays(t.chunk) != nil {
						st.offered.Add(t.chunk)
					}
				}
			}
			if s.hasRoom(m, true) {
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
	if !t.inside() {
		t.to.net.stock.inbound++
	}
	t.to.net.stock.covered.Add(t.chunk)
	all.covered.Add(t.chunk)
}

// hasRoom reports whether a machine can start another upload.
func (s *swarm) hasRoom(m *member, toSlow bool) bool {
	switch {
	case m.load.prompt+m.load.lagging >= maxUploads:
		return false
	case toSlow:
		return m.load.lagging < 2
	}
	return !m.slow() && m.load.prompt < U
}

// choose finds a chunk and a source for a machine, or nil.
func (s *swarm) choose(m *member, all stock, now time.Time) *transfer {
	if m.isolated(now) {
		return s.fromNode(m, nil)
	}
	near := m.net.stock
	if m.trails(now) {
		if t := s.fromMachine(m, m.wants.Select(near.spare, nil), true, now); t != nil {
			return t
		}
		return s.fromOutside(m, all, now)
	}
	// What the network lacks comes first: no machine can finish before all of it has come in.
	if t := s.fromOutside(m, all, now); t != nil {
		return t
	}
	return s.fromMachine(m, m.wants.Select(near.offered, nil), true, now)
}

// fromOutside brings in a chunk that the machine's network lacks.
func (s *swarm) fromOutside(m *member, all stock, now time.Time) *transfer {
	near := m.net.stock
	if near.inbound >= s.lanes(m)-K+F {
		return nil
	}
	if m.net.cutOff.active(now) {
		return s.fromNode(m, near.covered)
	}
	if t := s.fromMachine(m, m.wants.Select(all.offered, near.covered), false, now); t != nil || all.inbound >= maxNodeUploads {
		return t
	}
	return s.fromNode(m, all.covered)
}

// fromNode deals a chunk that is not covered.
func (s *swarm) fromNode(m *member, covered wire.ChunkSet) *transfer {
	for _, chunks := range []iter.Seq[int]{m.wants.Select(s.image.probes, covered), m.wants.Select(m.wants, covered)} {
		if c, ok := s.rarest(chunks); ok {
			return &transfer{chunk: c, to: m}
		}
	}
	return nil
}

// fromMachine takes the rarest of the chunks from the least busy machine that has it, inside the
// receiver's network or outside.
func (s *swarm) fromMachine(m *member, chunks iter.Seq[int], inside bool, now time.Time) *transfer {
	c, ok := s.rarest(chunks)
	if !ok {
		return nil
	}
	var best *transfer
	for _, o := range s.members {
		if o == m || (o.net == m.net) != inside || !o.has.Contains(c) && (m.trails(now) || o.relays(c) == nil) || !o.serves(now) || !s.hasRoom(o, m.trails(now)) {
			continue
		}
		t := &transfer{chunk: c, from: o, to: m, after: o.relays(c)}
		if t.after != nil {
			t.hops = t.after.hops + 1
		}
		cost := func(t *transfer) int {
			if MODE&2 != 0 {
				return t.hops*8 + t.from.load.prompt
			}
			return t.hops + 100*(t.from.load.prompt+t.from.load.lagging+t.from.late)
		}
		if best == nil || cost(t) < cost(best) {
			best = t
		}
	}
	return best
}

func (s *swarm) rarest(chunks iter.Seq[int]) (best int, ok bool) {
	seen := 0
	for c := range chunks {
		if seen == 0 || MODE&4 == 0 && s.copies[c] < s.copies[best] || MODE&4 != 0 && s.copies[c] > s.copies[best] {
			best = c
		}
		if seen++; seen == horizon {
			break
		}
	}
	return best, seen > 0
}

// start gives a transfer to a lane.
func (s *swarm) start(r *request, t *transfer, now time.Time) {
	t.began = now
	t.relay = len(s.members) > 1 && t.to.quick() && (t.from == nil || t.after != nil || t.from.quick())
	t.to.lanes[r.lane] = t
	s.transfers = append(s.transfers, t)
	t.to.wants.Remove(t.chunk)
	s.copies[t.chunk]++
	source := wire.ChunkSource{Index: t.chunk}
	if t.from != nil {
		name := s.image.names[t.chunk]
		source.URL = wire.NeighbourURL(t.from.addr, name, wire.Ticket(t.from.key, name, t.to.addr.Addr()))
		source.WithinMS = int(s.deadline(t).Milliseconds())
	}
	s.reply(r, Answer{Source: &source, Relay: t.relay})
}

func exists(chunks iter.Seq[int]) bool {
	for range chunks {
		return true
	}
	return false
}

func (m *member) relays(chunk int) *transfer {
	for _, t := range m.lanes {
		if t != nil && t.chunk == chunk && t.relay && !t.overdue {
			return t
		}
	}
	return nil
}
