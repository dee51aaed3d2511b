package lease

import (
	"errors"
	"fmt"
	"net/netip"
	"sync"
	"time"

	bolt "go.etcd.io/bbolt"
)

// commitEvery is the minimum time between writes. Batching saves most of the CPU under load, and
// clients do not notice it. A single lease is written at once.
const commitEvery = 5 * time.Millisecond

var errLeasesClosed = errors.New("the lease database is closed")

// entry is a lease on its way to the disk.
type entry struct {
	lease    Lease
	value    []byte      // encoded
	previous string      // the MAC whose lease it replaces
	done     func(error) // called after the write
}

// writer writes leases to the disk, in the order in which they came.
type writer struct {
	update func(func(*bolt.Tx) error) error // runs a transaction
	wake   chan struct{}
	ended  chan struct{}

	// unwritten maps the machines of failed writes to their address in memory, if any. A different address
	// on disk must be deleted, or after a restart two machines could hold it.
	unwritten map[string]netip.Addr

	mu     sync.Mutex
	queue  []entry
	closed bool
}

func newWriter(db *bolt.DB) *writer {
	w := &writer{update: db.Update, wake: make(chan struct{}, 1), ended: make(chan struct{}), unwritten: map[string]netip.Addr{}}
	go w.run()
	return w
}

// put queues a lease and calls done after the write.
func (w *writer) put(lease Lease, previous string, done func(error)) {
	value, err := writeLease(lease)
	if err != nil { // fail here, not in the batch
		done(fmt.Errorf("lease %s to %s: %w", lease.Addr, lease.MAC, err))
		return
	}
	w.mu.Lock()
	closed := w.closed
	if !closed {
		w.queue = append(w.queue, entry{lease, value, previous, done})
		if len(w.queue) == 1 {
			w.wake <- struct{}{} // never blocks: run took the last signal before it emptied the queue
		}
	}
	w.mu.Unlock()
	if closed {
		done(errLeasesClosed)
	}
}

// close flushes the queue and stops.
func (w *writer) close() {
	w.mu.Lock()
	if !w.closed {
		w.closed = true
		close(w.wake)
	}
	w.mu.Unlock()
	<-w.ended
}

func (w *writer) run() {
	defer close(w.ended)
	interval := time.NewTimer(0)
	for range w.wake {
		<-interval.C
		interval.Reset(commitEvery)
		w.mu.Lock()
		batch := w.queue
		w.queue = nil
		w.mu.Unlock()
		err := w.write(batch)
		for _, e := range batch {
			e.done(err)
		}
	}
}

// write writes all of them or none.
func (w *writer) write(batch []entry) error {
	err := w.update(func(tx *bolt.Tx) error {
		b := tx.Bucket(leaseBucket)
		for mac, addr := range w.unwritten {
			if there, err := readLease([]byte(mac), b.Get([]byte(mac))); err == nil && there.Addr == addr {
				continue // a failed renewal: the old record is still valid
			}
			if err := b.Delete([]byte(mac)); err != nil {
				return err
			}
		}
		for _, e := range batch {
			if e.previous != "" {
				if err := b.Delete([]byte(e.previous)); err != nil {
					return err
				}
			}
			if err := b.Put([]byte(e.lease.MAC), e.value); err != nil {
				return err
			}
		}
		return nil
	})
	if err == nil {
		clear(w.unwritten)
		return nil
	}
	for _, e := range batch {
		w.unwritten[e.lease.MAC] = e.lease.Addr
		if e.previous != "" {
			w.unwritten[e.previous] = netip.Addr{}
		}
	}
	return err
}
