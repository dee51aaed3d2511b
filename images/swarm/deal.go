package swarm

import (
	"cmp"
	"iter"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

const (
	// slots is how many transfers a host sends at once, and how many it receives. The second fills the link
	// while the first waits for the node's answer. More would only compete for the switch's buffers.
	slots = 2
	// maxUploads limits what a machine sends at once, including the transfers that hold no slot.
	maxUploads = 6
	// maxNodeUploads limits the node's slots in one swarm, however many networks it has.
	maxNodeUploads = 12
	// horizon is how many chunks are compared to find the rarest. Taking them from the front keeps a
	// machine's writes close together, and its requests within what neighbours still have in memory.
	horizon = 64
)

// deal answers the waiting requests that can be answered now. It takes time linear in the members, and
// that again for each transfer that it starts.
func (s *swarm) deal(now time.Time) {
	s.remove(func(m *member) bool { return m.silent(now) })
	s.markOverdue(now)
	all := s.survey(now)
	for _, r := range s.inTurn(now) {
		m := r.by
		switch {
		case r.answered:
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

// lanes is how many chunks a machine receives at once. One that has nobody to pass them on to may use more
// lanes, to hide the round trips.
func (s *swarm) lanes(m *member) int {
	if s.find(func(o *member) bool { return o != m && o.finished.IsZero() && !o.slow() }) == nil {
		return min(slots+2*max(0, m.received-1), wire.MaxLanes)
	}
	return slots
}

// choose finds a chunk and a source for a machine, or nil.
func (s *swarm) choose(m *member, all overview, now time.Time) *transfer {
	if m.isolated(now) {
		return s.fromNode(m, nil)
	}
	near := m.net.stock
	if m.trails(now) {
		if t := s.fromMachine(m, m.wants.Select(near.available(m), nil), true, now); t != nil {
			return t
		}
		if m.starved && near.inbound < slots {
			return s.fromNode(m, nil)
		}
		return s.fromOutside(m, all, now)
	}
	// What the network lacks comes first: no machine can finish before all of it has come in.
	if t := s.fromOutside(m, all, now); t != nil {
		return t
	}
	if near.extra < slots && (m.heldBack() || s.shouldTryNode(m, now)) {
		t := cmp.Or(s.fromNode(m, near.covered), s.fromNode(m, nil))
		t.extra = true
		return t
	}
	return s.fromMachine(m, m.wants.Select(near.offered, nil), true, now)
}

// fromOutside brings in a chunk that the machine's network lacks.
func (s *swarm) fromOutside(m *member, all overview, now time.Time) *transfer {
	near := m.net.stock
	if near.inbound >= s.lanes(m) {
		return nil
	}
	if m.net.cutOff.active(now) {
		return s.fromNode(m, near.covered)
	}
	covered, offered := near.covered, wire.ChunkSet(nil)
	if m.net.direct.median > 0 { // other networks are judged by it
		covered, offered = all.within(m.net)
	}
	if t := s.fromMachine(m, m.wants.Select(offered, near.covered), false, now); t != nil || all.nodeUploads >= maxNodeUploads {
		return t
	}
	return s.fromNode(m, covered)
}

// fromNode deals a chunk that is not covered.
func (s *swarm) fromNode(m *member, covered wire.ChunkSet) *transfer {
	for _, c := range s.image.probes {
		if m.wants.Contains(c) && s.copies[c] == 0 {
			return &transfer{chunk: c, to: m}
		}
	}
	if c, ok := s.rarest(m.wants.Select(m.wants, covered)); ok {
		return &transfer{chunk: c, to: m}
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
		if o == m || (o.net == m.net) != inside || !o.net.feeds(m.net) || !o.serves(now) || !o.hasRoom(m.slow()) {
			continue
		}
		t := &transfer{chunk: c, from: o, to: m}
		if !o.has.Contains(c) {
			lane := slices.IndexFunc(o.lanes[:], func(in *transfer) bool { return in.relayed() && in.chunk == c })
			if lane < 0 || m.slow() {
				continue
			}
			t.after, t.hops = o.lanes[lane], o.lanes[lane].hops+1
		}
		if best == nil || cmp.Or(t.burden()-best.burden(), t.hops-best.hops) < 0 {
			best = t
		}
	}
	return best
}

// burden ranks the sources of a chunk.
func (t *transfer) burden() int {
	n := t.from.load.prompt + t.from.load.lagging + t.from.late
	if t.repacked() {
		n += slots
	}
	return n
}

// repacked reports whether a machine sends other bytes for the chunk than the node would.
func (t *transfer) repacked() bool { return t.from.repacked.Contains(t.chunk) }

// rarest returns the first of the chunks with the fewest copies.
func (s *swarm) rarest(chunks iter.Seq[int]) (best int, ok bool) {
	seen := 0
	for c := range chunks {
		if seen == 0 || s.copies[c] < s.copies[best] {
			best = c
		}
		seen++
		if seen == horizon {
			break
		}
	}
	return best, seen > 0
}

// start gives a transfer to a lane.
func (s *swarm) start(r *request, t *transfer, now time.Time) {
	t.asked, t.began = r.asked, now
	if t.from == nil && s.image.sizes[t.chunk] >= s.image.telling {
		t.to.triedNode = now
	}
	shared := len(s.members) > 1 && s.image.here(t.chunk)
	t.relay = shared && t.to.quick() && (t.from == nil || t.after != nil || t.from.quick() && !t.repacked())
	t.to.lanes[r.lane], t.to.lastDealt, t.to.starved = t, now, false
	s.transfers = append(s.transfers, t)
	t.to.wants.Remove(t.chunk)
	s.copies[t.chunk]++
	source := wire.ChunkSource{Index: t.chunk}
	if t.from != nil {
		name := s.image.names[t.chunk]
		source.URL = wire.NeighbourURL(t.from.addr, name, wire.Ticket(t.from.key, name, t.to.addr.Addr()))
		source.WithinMS = int(s.deadline(t).Milliseconds())
	}
	s.reply(r, Answer{Source: &source})
}

func exists(chunks iter.Seq[int]) bool {
	for range chunks {
		return true
	}
	return false
}
