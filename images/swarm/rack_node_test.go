package swarm

import (
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
)

// Cost is what a node spends on dealing. One of its cores is set aside for the tracker's lock, and the others
// share the rest.
type Cost struct {
	Cores int
	// Seconds outside the lock, and bytes on the node's link: for a request, and for each chunk that its answer
	// deals after the first.
	Request, Chunk           float64
	RequestBytes, ChunkBytes float64
	// Locked does what a Tracker does under its lock, and returns the seconds for that. Nil: it takes none.
	Locked func(work func()) float64
}

// dealer is a simulated node's processor.
type dealer struct {
	cores    []float64  // when each is free
	queue    []question // for the lock
	lockFree float64
	ticks    float64 // next
	unsent   float64 // bytes of answers

	requests       int
	shared, locked float64 // seconds in all
}

// question is a request on its way to the tracker.
type question struct {
	h     *host
	state wire.SwarmState
	bad   []wire.BadChunk
	at    float64 // the lock
}

// compute gives work to the core that is free first, and returns when it is done.
func (d *dealer) compute(at, seconds float64) float64 {
	core := slices.Index(d.cores, slices.Min(d.cores))
	d.cores[core] = max(at, d.cores[core]) + seconds
	d.shared += seconds
	return d.cores[core]
}

// send takes a request through the network, TLS, its signature and JSON.
func (r *rack) send(q question) {
	d := &r.dealer
	d.requests++
	q.at = d.compute(r.now+r.roundTrip/2, r.cost.Request)
	d.queue = append(d.queue, q)
}

// work runs the tracker up to now. Like a Tracker, it deals when no request waits for the lock, and at each tick.
func (r *rack) work() {
	d := &r.dealer
	deal := func() { r.swarm.deal(clock(d.lockFree)) }
	for len(d.queue) > 0 && max(d.lockFree, d.queue[0].at) <= r.now+instant {
		q := d.queue[0]
		d.queue = d.queue[1:]
		r.lock(q.at, func() { r.takeIn(q) })
		if len(d.queue) == 0 || d.queue[0].at > d.lockFree {
			r.lock(q.at, deal)
		}
	}
	if r.now >= max(d.ticks, d.lockFree) {
		r.lock(r.now, deal)
		d.ticks = r.now + tick.Seconds()
	}
}

func (r *rack) lock(at float64, work func()) {
	d := &r.dealer
	d.lockFree = max(d.lockFree, at)
	if r.cost.Locked == nil {
		work()
		return
	}
	seconds := r.cost.Locked(work)
	d.lockFree += seconds
	d.locked += seconds
}

func (r *rack) takeIn(q question) {
	h := q.h
	m := r.swarm.byTask[h.task]
	if m == nil {
		m = r.swarm.join(h.task, "key", h.network)
	}
	h.lanes[q.state.Lane].asked = r.swarm.ask(m, h.addr.Addr(), q.state, q.bad, clock(r.dealer.lockFree))
}

// answer returns when a machine has the answer that the tracker has just given, with so many further chunks.
func (r *rack) answer(further int) float64 {
	d := &r.dealer
	at := max(d.lockFree, r.now-r.step)
	if further > 0 {
		// This work joins the cores' queue, but need not wait in it: the scheduler prefers what it has just woken.
		seconds := float64(further) * r.cost.Chunk
		d.compute(at, seconds)
		at += seconds
	}
	d.unsent += r.cost.RequestBytes + float64(further)*r.cost.ChunkBytes
	return at + d.unsent/r.node.up.speed + r.roundTrip/2
}

// sendAnswers returns how much of the room on the node's link goes to answers, which pass before chunks.
func (d *dealer) sendAnswers(room float64) float64 {
	sent := min(room, d.unsent)
	d.unsent -= sent
	return sent
}
