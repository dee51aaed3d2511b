package regions

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
)

const (
	requestTimeout = 30 * time.Second
	// jump is less than half of a lease, so every client gets to renew in time.
	jump = 40 * time.Minute
	// helloTime is how long nodes on one LAN take to hear each other again, since a jump looks like silence to them.
	helloTime = 1100 * time.Millisecond
)

var errNotYet = errors.New("not yet")

// world is one run: three sites, and the story of what happens to them.
type world struct {
	t               *testing.T
	ctx             context.Context
	tempDir         func() string
	began           time.Time
	skipped         atomic.Int64 // the sum of all jumps
	twinRemoved     atomic.Bool  // a node of site a or b, and the cluster has yet to report their overlap again
	layout          layout
	sites           []*site
	machines        []*machine
	imagePartitions []wire.Partition

	// These belong to the story's goroutine.
	random      *rand.Rand
	disturbedAt time.Time // when a node or a WAN link last changed
	emergencies map[emergency]int

	// mu guards the rest, and parts of the sites, nodes and clients. Nobody waits while holding it.
	mu         sync.Mutex
	nodes      []*node
	conns      map[*conn][]*process
	lastPort   uint16
	lastMAC    int
	exchanges  int           // of DHCP packets, under way
	quietUntil time.Time     // clients send nothing before
	jumped     chan struct{} // closed and replaced at each jump

	record
}

// record is what has happened.
type record struct {
	recording sync.Mutex // no other lock is taken inside it
	story     []string
	failure   string
	counts    map[milestone]int
}

func (w *world) locked(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

// now is the true time.
func (w *world) now() time.Time { return time.Now().Add(time.Duration(w.skipped.Load())) }

func (w *world) clock(t time.Time) string {
	return fmt.Sprintf("day %d %s", t.Sub(w.began)/(24*time.Hour), t.UTC().Format("15:04:05.0"))
}

func (w *world) say(format string, args ...any) {
	line := w.clock(w.now()) + "  " + fmt.Sprintf(format, args...)
	w.recording.Lock()
	defer w.recording.Unlock()
	if w.failure == "" {
		w.story = append(w.story, line)
	}
}

// fail ends the story with the first failure. Any goroutine may call it.
func (w *world) fail(format string, args ...any) {
	w.say("FAILED: "+format, args...)
	w.recording.Lock()
	defer w.recording.Unlock()
	if w.failure == "" && w.ctx.Err() == nil {
		w.failure = fmt.Sprintf(format, args...)
	}
}

func (w *world) hasFailed() bool {
	w.recording.Lock()
	defer w.recording.Unlock()
	return w.failure != ""
}

// storyEnded unwinds the story's goroutine.
type storyEnded struct{}

// abort is fail for the story's goroutine, and does not return.
func (w *world) abort(format string, args ...any) {
	w.fail(format, args...)
	panic(storyEnded{})
}

func (w *world) count(m milestone) {
	w.recording.Lock()
	defer w.recording.Unlock()
	w.counts[m]++
}

// wait lets the world run, and ends the story if anything has failed.
func (w *world) wait(d time.Duration) {
	time.Sleep(d)
	if w.hasFailed() {
		panic(storyEnded{})
	}
}

// await ends the story unless check returns nil in time.
func (w *world) await(what string, limit time.Duration, check func() error) {
	end := time.Now().Add(limit)
	for pause := 100 * time.Millisecond; ; pause = min(2*pause, time.Second) {
		err := check()
		if err == nil {
			return
		}
		if time.Now().After(end) {
			w.abort("waited %s for %s: %v", limit, what, err)
		}
		w.wait(pause)
	}
}

// skip lets a long time pass, in jumps. Between them, the timers run long enough for clients to renew their leases.
func (w *world) skip(d time.Duration) {
	w.say("%s pass", d)
	for ; d > 0; d -= jump {
		w.await("DHCP to pause", time.Minute, w.tryJump)
		w.wait(w.quietTime() + 600*time.Millisecond)
	}
	w.disturbedAt = time.Now()
	w.count(timePassed)
}

// quietTime is how long clients wait after a jump. Only the story's goroutine may call it.
func (w *world) quietTime() time.Duration {
	if len(w.nodes) > len(w.sites) {
		return helloTime
	}
	return 0
}

// tryJump makes a jump, unless a DHCP packet is under way: real packets do not take 40 minutes.
func (w *world) tryJump() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.exchanges > 0 {
		return errNotYet
	}
	w.skipped.Add(int64(jump))
	w.quietUntil = time.Now().Add(w.quietTime())
	close(w.jumped)
	w.jumped = make(chan struct{})
	return nil
}

// betweenJumps waits until clients may send, and holds off the next jump until done is called.
func (w *world) betweenJumps(ctx context.Context) (done func()) {
	var quietUntil time.Time
	w.locked(func() {
		w.exchanges++
		quietUntil = w.quietUntil
	})
	_ = plain.Sleep(ctx, time.Until(quietUntil)) // the caller notices
	return func() { w.locked(func() { w.exchanges-- }) }
}

// awaitTime returns at a true time, or when ctx ends.
func (w *world) awaitTime(ctx context.Context, t time.Time) {
	for ctx.Err() == nil {
		var jumped chan struct{}
		w.locked(func() { jumped = w.jumped })
		left := t.Sub(w.now())
		if left <= 0 {
			return
		}
		timer := time.NewTimer(left)
		select {
		case <-timer.C:
		case <-jumped:
		case <-ctx.Done():
		}
		timer.Stop()
	}
}

func (w *world) chance(percent int) bool { return w.random.IntN(100) < percent }

func (w *world) between(least, most time.Duration) time.Duration {
	return least + time.Duration(w.random.Int64N(int64(most-least)))
}

func pick[T any](w *world, from []T) T { return from[w.random.IntN(len(from))] }

func shuffled[T any](w *world, items ...T) []T {
	w.random.Shuffle(len(items), func(i, j int) { items[i], items[j] = items[j], items[i] })
	return items
}
