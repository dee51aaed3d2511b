package agent

import (
	"cmp"
	"context"
	"encoding/json"
	"sync"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

const (
	readEvery = 5 * time.Second
	// failedRounds is the longest wait after a failure, or after a node has had too many changes.
	failedRounds = 12
	// refusedRounds follow a refusal. A node that is too old for readings may be upgraded while the
	// machine waits.
	refusedRounds = 60
)

// readings keeps the node informed of health and cables. It works beside the main loop, which never
// waits for it, and says nothing on the console: an install needs no readings.
type readings struct {
	read  func(context.Context, wire.Inventory) wire.Readings // nil: there are none
	every time.Duration
	node  *client
	woken chan struct{}

	mu        sync.Mutex
	inventory wire.Inventory     // the latest
	busy      bool               // a task has the disks
	interrupt context.CancelFunc // ends the call of read that is under way

	rounds   sync.Mutex        // one round at a time; guards the rest
	disks    []wire.DiskHealth // as last read
	sent     string            // the gist that the node has
	reports  int               // how many reports it had taken by then
	failures int               // in a row
	skip     int               // rounds until something may be sent again
}

func newReadings(cfg Config, node *client) *readings {
	return &readings{read: cfg.Read, every: cmp.Or(cfg.ReadEvery, readEvery), node: node, woken: make(chan struct{}, 1), interrupt: func() {}}
}

// saw records the latest inventory, because disk and NIC names can change without a new report.
func (r *readings) saw(inv wire.Inventory) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.inventory = inv
}

func (r *readings) latestInventory() wire.Inventory {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.inventory
}

// wake starts a round now.
func (r *readings) wake() {
	select {
	case r.woken <- struct{}{}:
	default:
	}
}

// spareDisks keeps new commands from the disks until resume is called. Before a plain install, a
// reading that is under way may finish: otherwise a machine that was approved in advance would never
// have one.
func (r *readings) spareDisks(plan *wire.Plan) (resume func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.busy = true
	if plan.Erasure != nil || len(plan.Cleared()) > 0 {
		r.interrupt()
	}
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.busy = false
	}
}

// watch runs until ctx ends.
func (r *readings) watch(ctx context.Context) {
	if r.read == nil {
		return
	}
	tick := time.NewTicker(r.every)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-r.woken:
		case <-tick.C:
		}
		r.round(ctx, false)
	}
}

// round takes readings, and sends them if they are news or if always is set.
func (r *readings) round(ctx context.Context, always bool) {
	if r.read == nil {
		return
	}
	r.rounds.Lock()
	defer r.rounds.Unlock()
	reports := r.node.reportsTaken()
	now, complete := r.take(ctx)
	if !complete {
		return
	}
	if always || reports != r.reports {
		r.reports, r.sent, r.skip = reports, "", 0
	}
	if r.skip > 0 {
		r.skip--
		return
	}
	if gist(now) != r.sent {
		r.send(ctx, now)
	}
}

// take reads the machine. While a task has the disks, their last readings stand.
func (r *readings) take(ctx context.Context) (now wire.Readings, complete bool) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r.mu.Lock()
	inv, busy := r.inventory, r.busy
	r.interrupt = cancel
	r.mu.Unlock()
	if busy {
		inv.Disks = nil
	}
	now = r.read(ctx, inv)
	if ctx.Err() != nil {
		return now, false
	}
	if !busy {
		r.disks = now.Disks
	}
	now.Disks = r.disks
	return now, true
}

// send tries once, at the node in use. Finding a node that works is left to the main loop.
func (r *readings) send(ctx context.Context, now wire.Readings) {
	err := r.node.once(ctx, r.node.base(), query{method: "POST", path: "/api/v1/agent/readings", body: now, limit: requestTime})
	switch {
	case err == nil:
		r.sent, r.failures = gist(now), 0
	case isRefusal(err):
		r.skip = refusedRounds
	default:
		r.skip = min(r.failures*r.failures, failedRounds)
		r.failures++
	}
}

// gist is the part of readings whose change is worth telling: no temperatures, hours or counts, and
// no reasons, which may quote them.
func gist(r wire.Readings) string {
	bare := wire.Readings{Memory: wire.MemoryHealth{Grade: r.Memory.Grade}}
	for _, d := range r.Disks {
		bare.Disks = append(bare.Disks, wire.DiskHealth{Disk: d.Disk, Grade: d.Grade, Place: d.Place})
	}
	for _, p := range r.Ports {
		p.Reason = ""
		bare.Ports = append(bare.Ports, p)
	}
	text, _ := json.Marshal(bare) // holds nothing that can be refused
	return string(text)
}
