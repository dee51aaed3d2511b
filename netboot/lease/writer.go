package lease

import (
	"errors"
	"fmt"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/lpmos/lpmos/consensus/boltspace"
)

// commitEvery is the minimum time between writes. Batching saves most of the CPU under load, and
// clients do not notice it. A single lease is written at once.
const commitEvery = 5 * time.Millisecond

// fileReserve is kept allocated at the end of the file. It holds about 10,000 new clients, and a renewal needs none.
const fileReserve = 4 << 20

// upkeepEvery is how often the writer saves the progress of a hold, or tries the disk again after a failed write.
const upkeepEvery = 20 * time.Second

// hungAfter is how long a write may take before the disk counts as hung. Most clients have given up by then.
const hungAfter = 10 * time.Second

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

	path      string
	holdLeft  func() time.Duration
	savedHold uint8 // in minutes

	// unwritten maps the machines of failed writes to their address in memory, if any. A different address
	// on disk must be deleted, or after a restart two machines could hold it.
	unwritten map[string]netip.Addr

	writingSince atomic.Pointer[time.Time] // nil between writes

	mu     sync.Mutex
	queue  []entry
	closed bool
	failed error // of the last write
}

func newWriter(db *bolt.DB, holdLeft func() time.Duration) *writer {
	w := &writer{
		update: db.Update, wake: make(chan struct{}, 1), ended: make(chan struct{}),
		path: db.Path(), holdLeft: holdLeft, unwritten: map[string]netip.Addr{},
	}
	// This stamps the file of an older release. If it fails, known machines can still be served.
	_ = w.write(nil)
	_ = syncFiles(w.path) // see mark
	go w.run()
	return w
}

// failure is the error of the last write, or nil.
func (w *writer) failure() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.failed
}

func (w *writer) isHung() bool {
	since := w.writingSince.Load()
	return since != nil && time.Since(*since) > hungAfter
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
	upkeep := time.NewTicker(upkeepEvery)
	defer upkeep.Stop()
	for {
		select {
		case <-upkeep.C:
			w.keepUp()
		case _, isOpen := <-w.wake:
			if !isOpen {
				w.keepUp()
				return
			}
			<-interval.C
			interval.Reset(commitEvery)
			w.writeQueue()
		}
	}
}

func (w *writer) keepUp() {
	if w.failure() != nil || minutesOf(w.holdLeft()) != w.savedHold {
		_ = w.write(nil) // failure reports it
	}
}

func (w *writer) writeQueue() {
	w.mu.Lock()
	batch := w.queue
	w.queue = nil
	w.mu.Unlock()
	err := w.write(batch)
	for _, e := range batch {
		e.done(err)
	}
}

// write writes all of them or none.
func (w *writer) write(batch []entry) error {
	w.writingSince.Store(new(time.Now()))
	defer w.writingSince.Store(nil)
	boltspace.Reserve(w.path, fileReserve) // on a full disk, the write uses what was reserved earlier
	holdMinutes := minutesOf(w.holdLeft())
	var written mark
	err := w.update(func(tx *bolt.Tx) error {
		b := beginStamp(tx.Bucket(leaseBucket))
		b.stamp.holdMinutes = holdMinutes
		written = mark{txID: uint64(tx.ID()), generation: b.stamp.generation}
		if err := w.apply(b, batch); err != nil {
			return err
		}
		return b.finish()
	})
	w.mu.Lock()
	w.failed = err
	w.mu.Unlock()
	if err == nil {
		_ = written.write(w.path) // see mark
		w.savedHold = holdMinutes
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

func (w *writer) apply(b *stampedBucket, batch []entry) error {
	for mac, addr := range w.unwritten {
		if there, err := readLease([]byte(mac), b.Get([]byte(mac))); err == nil && there.Addr == addr {
			continue // a failed renewal: the old record is still valid
		}
		if err := b.delete(mac); err != nil {
			return err
		}
	}
	for _, e := range batch {
		if e.previous != "" {
			if err := b.delete(e.previous); err != nil {
				return err
			}
		}
		if err := b.put(e.lease.MAC, e.value); err != nil {
			return err
		}
	}
	return nil
}
