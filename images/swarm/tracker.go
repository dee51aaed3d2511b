package swarm

import (
	"context"
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

const (
	// hold is how long a request waits for a source before the machine is told its place in the queue.
	hold = 5 * time.Second
	// tick is how often a quiet swarm is checked for overdue transfers.
	tick   = 50 * time.Millisecond
	maxKey = 64
)

// Place is where a machine is.
type Place struct {
	Network string // machines of one network serve each other first
	// Limited says that the network's uplink has a limit. Only the node can keep to it, so no chunks are
	// exchanged with other networks.
	Limited bool
}

// Answer is what a lane is to do. Lanes, Queue and Stay are as in wire.NextResponse.
type Answer struct {
	Source *wire.ChunkSource // nil: nothing to fetch now; without a URL: from the node
	// Then is further chunks from the same source, and Tickets is theirs if that is a neighbour.
	Then    []int
	Tickets []byte
	Lanes   int
	Queue   int
	Stay    bool

	neighbour netip.AddrPort
	key       string // the neighbour's
}

// withTickets completes an answer for the machine at an address. It needs no lock.
func (a Answer) withTickets(names []string, to netip.Addr) Answer {
	if !a.neighbour.IsValid() {
		return a
	}
	first := names[a.Source.Index]
	a.Source.URL = wire.NeighbourURL(a.neighbour, first, wire.Ticket(a.key, first, to))
	if len(a.Then) > 0 {
		then := make([]string, len(a.Then))
		for i, c := range a.Then {
			then[i] = names[c]
		}
		a.Tickets = wire.Tickets(a.key, then, to)
	}
	return a
}

// Tracker runs the swarms of a node. It is safe for concurrent use.
type Tracker struct {
	locate func(netip.Addr) Place
	store  Store
	log    *slog.Logger

	arriving atomic.Int64 // requests that hold the lock or wait for it

	mu     sync.Locker // a mutex, which the benchmark replaces to time it
	swarms map[swarmID]*swarm

	imagesMu sync.Mutex              // apart from mu, or requests would wait here and not be counted as arriving
	images   map[string]func() image // of the swarms, by digest
}

type swarmID struct {
	image, limitedNetwork string
	n                     int // counts up as swarms fill
}

// NewTracker returns a tracker.
func NewTracker(locate func(netip.Addr) Place, store Store, log *slog.Logger) *Tracker {
	return &Tracker{locate: locate, store: store, log: log, mu: new(sync.Mutex), swarms: map[swarmID]*swarm{}, images: map[string]func() image{}}
}

// Next answers a request with a Swarm field from the machine at an address, and may hold it for some
// seconds. An error means that the request is invalid.
func (t *Tracker) Next(ctx context.Context, from netip.Addr, man wire.Manifest, req wire.NextRequest) (Answer, error) {
	s, r, err := t.ask(from, t.image(req.Image, man), req)
	if err != nil {
		return Answer{}, err
	}
	return t.await(ctx, s, r).withTickets(man.Chunks, from), nil
}

func (t *Tracker) await(ctx context.Context, s *swarm, r *request) Answer {
	ctx, cancel := context.WithTimeout(ctx, hold)
	defer cancel()
	select {
	case a := <-r.answer:
		return a
	case <-ctx.Done():
		t.mu.Lock()
		defer t.mu.Unlock()
		s.timeOut(r)
		return <-r.answer
	}
}

// image looks an image's chunks up once, and without the lock: a slow disk must not hold up other swarms.
func (t *Tracker) image(digest string, man wire.Manifest) image {
	t.imagesMu.Lock()
	if t.images[digest] == nil {
		t.images[digest] = sync.OnceValue(func() image { return newImage(man, t.store) })
	}
	load := t.images[digest]
	t.imagesMu.Unlock()
	return load()
}

func (t *Tracker) ask(from netip.Addr, img image, req wire.NextRequest) (*swarm, *request, error) {
	t.arriving.Add(1)
	t.mu.Lock()
	defer t.mu.Unlock()
	defer t.dealIfLast()
	state := *req.Swarm
	s, m := t.find(req)
	var place Place
	if m == nil {
		place = t.locate(from)
		s = t.swarmFor(req.Image, img, place)
	}
	if err := s.image.check(state); err != nil {
		return nil, nil, err
	}
	if m == nil {
		m = s.join(req.TaskID, state.Key, place.Network)
	}
	state.Wants = slices.Clone(state.Wants)
	return s, s.ask(m, from, state, req.Bad, time.Now()), nil
}

// dealIfLast leaves the deal to the last of the requests that wait for the lock. So the busier the node is,
// the more requests share one.
func (t *Tracker) dealIfLast() {
	if t.arriving.Add(-1) > 0 {
		return
	}
	for _, s := range t.swarms {
		if s.asked {
			s.deal(time.Now())
		}
	}
}

// find returns the member that a request comes from, if it has joined.
func (t *Tracker) find(req wire.NextRequest) (*swarm, *member) {
	for id, s := range t.swarms {
		if m := s.byTask[req.TaskID]; m != nil && id.image == req.Image && m.key == req.Swarm.Key {
			return s, m
		}
	}
	return nil, nil
}

// swarmFor returns the swarm for machines at a place, and starts it if there is none.
func (t *Tracker) swarmFor(digest string, img image, place Place) *swarm {
	id := swarmID{image: digest}
	if place.Limited {
		id.limitedNetwork = place.Network
	}
	for t.swarms[id] != nil && len(t.swarms[id].members) >= maxMembers {
		id.n++
	}
	if t.swarms[id] == nil {
		t.swarms[id] = newSwarm(img, t.log)
		t.watch(id)
	}
	return t.swarms[id]
}

// watch keeps a swarm moving between requests, until its last member is gone.
func (t *Tracker) watch(id swarmID) {
	time.AfterFunc(tick, func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		s := t.swarms[id]
		if s.deal(time.Now()); len(s.members) == 0 {
			delete(t.swarms, id)
			t.imagesMu.Lock()
			defer t.imagesMu.Unlock()
			delete(t.images, id.image)
			return
		}
		t.watch(id)
	})
}

// Forget removes a task's machine from its swarm.
func (t *Tracker) Forget(taskID string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, s := range t.swarms {
		s.forget(taskID)
	}
}
