package consensus

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Histogram counts how long something took.
type Histogram struct {
	Bounds []float64 // seconds, rising
	Counts []uint64  // as many as Bounds: how many took at most that long
	Count  uint64
	Sum    float64 // seconds
}

// Figures are what a node measures of itself.
type Figures struct {
	Commit  Histogram // from a proposal on this node to its outcome
	Fsync   Histogram // of one write of the log
	Flushes uint64    // entries of progress that this node has written
}

type metrics struct {
	commit, fsync histogram
	flushes       atomic.Uint64
}

// Figures are the measurements so far.
func (n *Node) Figures() Figures {
	return Figures{Commit: n.metrics.commit.read(), Fsync: n.metrics.fsync.read(), Flushes: n.metrics.flushes.Load()}
}

var bounds = [...]float64{.00025, .0005, .001, .002, .004, .008, .016, .032, .064, .128, .256, .512, 1.024, 2.048, 4.096, 8.192}

type histogram struct {
	mu     sync.Mutex
	counts [len(bounds)]uint64
	count  uint64
	sum    float64
}

func (h *histogram) observe(d time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.count++
	h.sum += d.Seconds()
	for i, bound := range bounds {
		if d.Seconds() <= bound {
			h.counts[i]++
		}
	}
}

func (h *histogram) read() Histogram {
	h.mu.Lock()
	defer h.mu.Unlock()
	return Histogram{Bounds: bounds[:], Counts: slices.Clone(h.counts[:]), Count: h.count, Sum: h.sum}
}
