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

// deal answers the waiting requests that can be answered now. Most of its time goes into one survey, however
// many those are.
func (s *swarm) deal(now time.Time) {
	s.asked = false
	s.remove(func(m *member) bool { return m.silent(now) })
	s.tidy()
	s.markOverdue(now)
	all := s.survey(now)
	// A transfer that is passed on can be a source for a request that had none.
	for again := true; again; {
		again = false
		passedOver := false
		for _, r := range s.inTurn(now) {
			m := r.by
			if !exists(m.wants.All()) || r.lane >= s.lanes(m) {
				s.reply(r, Answer{})
				continue
			}
			t := s.choose(m, all, now)
			if t == nil {
				passedOver = true
				continue
			}
			s.start(r, t, now)
			s.resurvey(&all, t, now)
			again = again || passedOver && t.relay
		}
	}
	s.dismiss(now)
}

// inTurn orders the requests that wait for a source: machines that pass nothing on get what the
// others leave.
func (s *swarm) inTurn(now time.Time) []*request {
	var first, busy, last []*request
	for _, r := range s.waiting {
		switch {
		case r.answered || !r.by.finished.IsZero():
		case r.by.trails(now):
			last = append(last, r)
		case r.by.speed > 0 && r.by.endsRuns():
			busy = append(busy, r)
		default:
			first = append(first, r)
		}
	}
	return slices.Concat(first, busy, last)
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
		if t := s.fromMachine(m, all, near.available(m), nil, true, now); t != nil {
			return t
		}
		if m.starved && near.inbound < slots {
			return s.fromNode(m, nil)
		}
		return s.fromOutside(m, all, now)
	}
	if m.needsGauge() && !m.idle() {
		return nil
	}
	if m.needsGauge() && m.wants.Contains(s.image.gauge) {
		return s.gauge(m, all, now)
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
	return s.fromMachine(m, all, near.offered, nil, true, now)
}

// fromOutside brings in a chunk that the machine's network lacks.
func (s *swarm) fromOutside(m *member, all overview, now time.Time) *transfer {
	near := m.net.stock
	if near.inbound >= s.lanes(m) || len(s.members) > 1 && m.endsRuns() && m.patient(now) || s.givesWay(m, now) {
		return nil
	}
	if m.net.cutOff.active(now) {
		return s.fromNode(m, near.covered)
	}
	covered, offered := near.covered, wire.ChunkSet(nil)
	if m.net.direct.median > 0 { // other networks are judged by it
		covered, offered = all.within(m.net)
	}
	if t := s.fromMachine(m, all, offered, near.covered, false, now); t != nil || all.nodeUploads >= maxNodeUploads {
		return t
	}
	return s.fromNode(m, covered)
}

// fromNode deals a chunk that is not covered.
func (s *swarm) fromNode(m *member, covered wire.ChunkSet) *transfer {
	for _, c := range s.image.probes {
		if m.wants.Contains(c) && s.copies[c] == 0 && m.net.block == 0 {
			return &transfer{chunk: c, to: m}
		}
	}
	if c, ok := s.rarest(m.wants.Select(m.wants, covered)); ok {
		return &transfer{chunk: c, to: m}
	}
	return nil
}

// fromMachine takes the rarest chunk that is offered and not covered from the least busy machine that has
// it, inside the receiver's network or outside.
func (s *swarm) fromMachine(m *member, all overview, offered, covered wire.ChunkSet, inside bool, now time.Time) *transfer {
	for {
		c, ok := s.rarest(m.wants.Select(offered, covered))
		if !ok {
			return nil
		}
		t := s.sourceOf(c, m, all, inside, now)
		if t == nil || !t.partial || !m.patient(now) {
			return t
		}
		// Some machine is about to have the whole block. Until the next survey, nobody looks for it again.
		first, last := s.block(m, c)
		for c := first; c <= last; c++ {
			offered.Remove(c)
		}
	}
}

// sourceOf finds the best machine to send a chunk, or nil.
func (s *swarm) sourceOf(c int, m *member, all overview, inside bool, now time.Time) *transfer {
	first, last := s.block(m, c)
	sources, slow := all.free, m.slow()
	if slow {
		sources = s.members
	}
	var best transfer
	for _, o := range sources {
		in, whole := o.relaying(c), o.has.Contains(c)
		if !whole && (in == nil || slow) {
			continue
		}
		if o == m || (o.net == m.net) != inside || !o.net.feeds(m.net) || !o.serves(now) || !o.hasRoom(slow) {
			continue
		}
		if in == nil && last != c {
			in = o.relaying(last)
		}
		t := transfer{chunk: c, from: o, to: m}
		if in != nil && !slow && !o.has.Contains(in.last) {
			t.after, t.hops = in, in.hops+1
		}
		t.partial = !o.canSend(first) || !o.canSend(last)
		if best.from == nil || t.better(&best) {
			best = t
		}
	}
	if best.from == nil {
		return nil
	}
	return new(best)
}

// relaying returns the transfer whose chunk the machine passes on while it arrives, or nil.
func (m *member) relaying(chunk int) *transfer {
	for _, t := range m.lanes {
		if t.relayed() && t.chunks.Contains(chunk) {
			return t
		}
	}
	return nil
}

func (m *member) canSend(chunk int) bool { return m.has.Contains(chunk) || m.relaying(chunk) != nil }

// better compares two ways to get a chunk.
func (t *transfer) better(than *transfer) bool {
	if t.partial != than.partial {
		return than.partial
	}
	if t.after != nil && than.after != nil && t.after.last != t.after.chunk {
		// Runs spread in trees: each machine of a chain adds a round trip, and there may be a thousand.
		return cmp.Or(t.hops-than.hops, t.burden()-than.burden()) < 0
	}
	return cmp.Or(t.burden()-than.burden(), t.hops-than.hops) < 0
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
	run := s.fill(t)
	t.to.lanes[r.lane], t.to.lastDealt, t.to.starved = t, now, false
	s.transfers = append(s.transfers, t)
	t.to.wants.RemoveAll(t.chunks)
	for _, c := range run {
		s.copies[c]++
	}
	a := Answer{Source: &wire.ChunkSource{Index: t.chunk}, Then: run[1:]}
	if t.from != nil {
		a.neighbour, a.key = t.from.addr, t.from.key
		a.Source.WithinMS = int(s.deadline(t).Milliseconds())
	}
	s.reply(r, a)
}

func exists(chunks iter.Seq[int]) bool {
	for range chunks {
		return true
	}
	return false
}
