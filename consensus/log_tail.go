package consensus

import "sync"

// tail remembers the sizes of the newest entries. Raft keeps a number of entries after a snapshot for
// followers that lag, but a count does not limit disk use when sizes vary a hundredfold.
type tail struct {
	mu    sync.Mutex
	sizes []int64 // of the newest entries, in a ring
	next  int     // where the following goes
}

func newTail(entries uint64) *tail { return &tail{sizes: make([]int64, 0, entries)} }

func (t *tail) add(size int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.sizes) < cap(t.sizes) {
		t.sizes = append(t.sizes, size)
		return
	}
	t.sizes[t.next] = size
	t.next = (t.next + 1) % len(t.sizes)
}

// within is how many of the newest entries fit into the given size: at least one, and the capacity of
// the ring if all of them fit.
func (t *tail) within(bytes int64) uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	n := len(t.sizes)
	for kept := range n {
		if bytes -= t.sizes[(t.next+n-1-kept)%n]; bytes < 0 {
			return max(1, uint64(kept))
		}
	}
	return uint64(cap(t.sizes))
}
