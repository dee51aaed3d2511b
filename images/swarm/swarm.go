package swarm

import (
	"log/slog"
	"net/netip"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

const (
	// maxMembers bounds the work of a deal. More machines form another swarm, to which the node sends the
	// image again.
	maxMembers = 1024
	// forgetAfter is how long a silent machine stays a member. If it was only slow, it joins again.
	forgetAfter = time.Minute
	// longestTransfer is the same while it receives a chunk.
	longestTransfer = 5 * time.Minute
	// linger is how long a machine is given new uploads after its own install.
	linger = 15 * time.Second
)

// swarm is the machines that install one image.
type swarm struct {
	image     image
	log       *slog.Logger
	members   []*member
	byTask    map[string]*member
	asked     bool        // since the last deal
	waiting   []*request  // oldest first; tidy drops those that are answered
	transfers []*transfer // oldest first; tidy drops those that are closed
	copies    []int       // by chunk: the members that have it or are receiving it
}

// member is one machine's attempt to install.
type member struct {
	task string
	key  string
	addr netip.AddrPort // port 0: it serves nobody
	net  *network

	seq       uint64
	has       wire.ChunkSet
	repacked  wire.ChunkSet
	wants     wire.ChunkSet // without what it is receiving
	lanes     [wire.MaxLanes]*transfer
	asking    [wire.MaxLanes]*request
	received  int // transfers
	longest   int // the most chunks that a lane takes at once
	lastDealt time.Time
	starved   bool // it has been told its place in the queue
	heard     time.Time
	finished  time.Time // zero while it installs

	health
	timing
	sending
	load load // set by survey
}

// idle reports whether the machine is receiving nothing.
func (m *member) idle() bool { return m.lanes == [wire.MaxLanes]*transfer{} }

// silent reports whether it is time to forget the machine.
func (m *member) silent(now time.Time) bool {
	return now.Sub(m.heard) > longestTransfer || now.Sub(m.heard) > forgetAfter && m.idle()
}

// network is the members that reach each other without crossing an uplink.
type network struct {
	name            string
	inside, outside pace    // of transfers from members, and of those from the node or other networks
	direct          pace    // of those from the node alone
	cutOff          backoff // from the machines of other networks
	spared          *member // the slowest sender, if one is slow
	sparedShare     float64 // of the expected speed, that it reached
	block           int     // bytes, or 0 for single chunks; set by survey
	stock           stock   // set by survey
}

// transfer is a run of chunks on its way. They are sent in the order of their numbers.
type transfer struct {
	chunk, last  int
	chunks       wire.ChunkSet
	bytes        int
	from, to     *member // from is nil for the node
	asked, began time.Time
	relay        bool      // to may pass the chunks on while they arrive
	after        *transfer // that was still bringing the chunk to from when this one began
	hops         int       // the length of that chain
	overdue      bool      // or broken off
	extra        bool      // from the node, beyond its slots
	partial      bool      // the source lacks some of the block
	arrived      bool
	speed        float64 // once it has arrived
	judged       bool    // by judgeSender
	closed       bool
}

// inside reports whether the transfer stays within one network.
func (t *transfer) inside() bool { return t.from != nil && t.from.net == t.to.net }

// request is a lane that waits for a source, or a finished machine that waits for leave to go.
type request struct {
	by       *member
	lane     int
	asked    time.Time
	answer   chan Answer // holds one
	answered bool
}

func newSwarm(img image, log *slog.Logger) *swarm {
	return &swarm{image: img, log: log, byTask: map[string]*member{}, copies: make([]int, len(img.names))}
}

// join adds a machine, in place of any earlier attempt of its task.
func (s *swarm) join(task, key, networkName string) *member {
	s.forget(task)
	m := &member{task: task, key: key, net: &network{name: networkName}}
	if i := slices.IndexFunc(s.members, func(o *member) bool { return o.net.name == networkName }); i >= 0 {
		m.net = s.members[i].net
		m.latecomer = len(m.net.outside.recent) >= machineWindow
	}
	s.members = append(s.members, m)
	s.byTask[task] = m
	return m
}

// forget removes a task's machine, if it is a member.
func (s *swarm) forget(task string) {
	if s.byTask[task] != nil {
		s.remove(func(m *member) bool { return m.task == task })
	}
}

// find returns the first member that matches, or nil.
func (s *swarm) find(match func(*member) bool) *member {
	if i := slices.IndexFunc(s.members, match); i >= 0 {
		return s.members[i]
	}
	return nil
}

// remove forgets the members that match.
func (s *swarm) remove(match func(*member) bool) {
	s.members = slices.DeleteFunc(s.members, func(m *member) bool {
		if !match(m) {
			return false
		}
		m.dropped = true
		delete(s.byTask, m.task)
		if m.net.spared == m {
			m.net.spared = nil
		}
		s.setHas(m, nil)
		s.closeLanes(m)
		return true
	})
}

// ask takes in what a machine reports and queues its request. The caller runs deal next.
func (s *swarm) ask(m *member, from netip.Addr, state wire.SwarmState, bad []wire.BadChunk, now time.Time) *request {
	m.heard, m.longest, s.asked = now, min(state.Run, wire.MaxRun), true
	if t := m.lanes[state.Lane]; t != nil {
		failure := slices.IndexFunc(bad, func(b wire.BadChunk) bool { return t.chunks.Contains(b.Index) })
		switch {
		case failure < 0 && state.Has.Contains(t.last):
			s.arrived(t, t.took(state.TookUS, now), now)
		case failure >= 0:
			s.failed(t, bad[failure], now)
		}
	}
	s.closeLane(m, state.Lane)
	for _, b := range bad {
		if at, ok := wire.NeighbourOf(b.URL); ok && b.Wrong {
			s.accuse(m, at, b.Index)
		}
	}
	if state.Seq >= m.seq {
		m.seq, m.wants, m.repacked = state.Seq, state.Wants, state.Repacked
		s.setAddr(m, netip.AddrPortFrom(from, state.Port))
		s.setHas(m, state.Has)
		for lane, t := range m.lanes {
			switch {
			case t == nil || !exists(m.wants.Select(t.chunks, nil)):
			case now.Sub(t.began) > hold: // the lane has turned to another node
				s.closeLane(m, lane)
			default: // the answer is still on its way
				m.wants.RemoveAll(t.chunks)
			}
		}
	}
	if state.Done && m.finished.IsZero() {
		m.finished = now
		for _, t := range m.lanes {
			if t != nil { // its own report was overtaken
				t.arrived = true
			}
		}
		s.closeLanes(m)
	}
	r := &request{by: m, lane: state.Lane, asked: now, answer: make(chan Answer, 1)}
	s.waiting, m.asking[state.Lane] = append(s.waiting, r), r
	if state.Closing {
		s.reply(r, Answer{})
	}
	return r
}

// setAddr gives an address to a member. Another that had it has restarted, or is behind the same NAT.
func (s *swarm) setAddr(m *member, addr netip.AddrPort) {
	if m.addr == addr {
		return
	}
	for _, o := range s.members {
		o.dropped = o.dropped || o.addr == addr
	}
	m.addr = addr
}

func (s *swarm) setHas(m *member, has wire.ChunkSet) {
	for c := range has.Select(has, m.has) {
		s.copies[c]++
	}
	for c := range m.has.Select(m.has, has) {
		s.copies[c]--
	}
	m.has = has
}

// closeLane ends whatever a lane was doing.
func (s *swarm) closeLane(m *member, lane int) {
	if t := m.lanes[lane]; t != nil {
		for c := range t.chunks.All() {
			s.copies[c]--
		}
		m.lanes[lane] = nil
		t.overdue = t.overdue || !t.arrived
		t.closed = true
	}
	if r := m.asking[lane]; r != nil {
		s.reply(r, Answer{})
	}
}

func (s *swarm) closeLanes(m *member) {
	for lane := range m.lanes {
		s.closeLane(m, lane)
	}
}

// reply answers a request, unless that has been done.
func (s *swarm) reply(r *request, a Answer) {
	if !r.answered {
		a.Lanes = s.lanes(r.by)
		r.answer <- a
		r.answered, r.by.asking[r.lane] = true, nil
	}
}

// tidy drops what has ended. Doing that once for each deal spares each request a search.
func (s *swarm) tidy() {
	s.waiting = slices.DeleteFunc(s.waiting, func(r *request) bool { return r.answered })
	s.transfers = slices.DeleteFunc(s.transfers, func(t *transfer) bool { return t.closed })
}

// timeOut answers a request that has been held for long enough.
func (s *swarm) timeOut(r *request) {
	var queue []*member // that wait with every lane, the longest first
	for _, m := range s.members {
		if m.wants.Len() > 0 && m.idle() {
			queue = append(queue, m)
		}
	}
	slices.SortStableFunc(queue, func(a, b *member) int { return a.lastDealt.Compare(b.lastDealt) })
	place := slices.Index(queue, r.by) + 1
	r.by.starved = place > 0
	s.reply(r, Answer{Stay: !r.by.finished.IsZero(), Queue: place})
}

// dismiss lets the finished machines go that need not put off their restart. They do not wait for slow
// machines, and one stays for each that is still downloading. It follows a survey.
func (s *swarm) dismiss(now time.Time) {
	if !slices.ContainsFunc(s.waiting, func(r *request) bool { return !r.by.finished.IsZero() }) {
		return
	}
	var wanted wire.ChunkSet
	takers, staying := 0, 0
	for _, m := range s.members {
		switch {
		case !m.finished.IsZero() && m.serves(now):
			staying++
		case !m.slow() && !m.isolated(now) && exists(m.wants.All()):
			takers++
			wanted.AddAll(m.wants)
		}
	}
	s.remove(func(m *member) bool {
		switch {
		case m.finished.IsZero() || m.asking == [wire.MaxLanes]*request{} || m.load.prompt > 0:
			return false
		case !m.serves(now):
			return true
		case staying <= takers && exists(wanted.Select(m.has, nil)):
			return false
		}
		staying--
		return true
	})
}
