package consensustest

import (
	"context"
	"sync"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
)

// fault names something that holds up connections. Their data waits meanwhile, as it does with TCP.
type fault string

func isolated(id string) fault { return fault("isolated " + id) }
func blocked(id string) fault  { return fault("blocked " + id) }
func cut(a, b string) fault    { return fault("cut " + min(a, b) + " " + max(a, b)) }

// Isolate cuts a node off from all others.
func (w *Network) Isolate(id string) { w.begin(isolated(id)) }

// Reconnect undoes Isolate for one node.
func (w *Network) Reconnect(id string) { w.end(isolated(id)) }

// Cut separates two nodes. Both still reach all others.
func (w *Network) Cut(a, b string) { w.begin(cut(a, b)) }

// Block stops the connections to a node's port, as a firewall would. The node's own calls work.
func (w *Network) Block(id string) { w.begin(blocked(id)) }

// Heal undoes every Isolate, Cut and Block.
func (w *Network) Heal() {
	for f := range w.faults.Range {
		w.end(f.(fault))
	}
}

func (w *Network) begin(f fault) { w.faults.LoadOrStore(f, make(chan struct{})) }

func (w *Network) end(f fault) {
	if ended, ok := w.faults.LoadAndDelete(f); ok {
		close(ended.(chan struct{}))
	}
}

// wait blocks while one of the faults lasts.
func (w *Network) wait(ctx context.Context, faults ...fault) error {
	for _, f := range faults {
		if ended, ok := w.faults.Load(f); ok {
			select {
			case <-ended.(chan struct{}):
			case <-ctx.Done():
			}
		}
	}
	return ctx.Err()
}

// Throttle limits a node's link in each direction; 0 lifts the limit. Its connections take turns.
func (w *Network) Throttle(id string, bytesPerSecond int) {
	l := w.link(id)
	for _, d := range []*direction{&l.up, &l.down} {
		d.mu.Lock()
		d.rate = bytesPerSecond
		d.mu.Unlock()
	}
}

// Traffic is how many bytes a node has sent and received.
func (w *Network) Traffic(id string) (total int64) {
	l := w.link(id)
	for _, d := range []*direction{&l.up, &l.down} {
		d.mu.Lock()
		total += d.carried
		d.mu.Unlock()
	}
	return total
}

// link is a node's connection to the network.
type link struct{ up, down direction }

type direction struct {
	mu        sync.Mutex
	rate      int // bytes a second; 0 is unlimited
	busyUntil time.Time
	carried   int64
}

func (w *Network) link(id string) *link {
	l, _ := w.links.LoadOrStore(id, &link{})
	return l.(*link)
}

// packetBytes is what a connection may send in one turn on a throttled link.
const packetBytes = 1500

// carry takes up to size bytes along a path, and returns how many have arrived.
func carry(ctx context.Context, size int, path ...*direction) int {
	for _, d := range path {
		d.mu.Lock()
		if d.rate > 0 {
			size = min(size, packetBytes)
		}
		d.mu.Unlock()
	}
	for _, d := range path {
		if wait := d.reserve(size); wait > 0 {
			_ = plain.Sleep(ctx, wait) // the connection is closed with the context
		}
	}
	return size
}

// reserve queues bytes, and returns how long they take to pass.
func (d *direction) reserve(size int) time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.carried += int64(size)
	if d.rate == 0 {
		return 0
	}
	wait := max(0, time.Until(d.busyUntil)) + time.Duration(size)*time.Second/time.Duration(d.rate)
	d.busyUntil = time.Now().Add(wait)
	return wait
}
