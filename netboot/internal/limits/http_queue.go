package limits

import (
	"context"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// When a rack boots, every machine wants the same 20 MB at once. Served together, all would finish
// late, DHCP replies would be delayed, and a thousand send buffers would take gigabytes. So a limited
// number of transfers run at full speed and the rest wait in order.
const (
	// TurnPlaces is enough to fill a 25 Gb/s link with 1 Gb/s machines.
	TurnPlaces = 48
	// turnsOfOne is the number of slots that one address may hold.
	turnsOfOne = 2
	// turnLength is when a slow transfer gives up its slot. It continues without one.
	turnLength = 10 * time.Second
	// turnPatience is the longest wait. No firmware is known to give up sooner.
	turnPatience = time.Minute
	// TurnBytes is the size from which files are queued. Loaders are smaller, because HTTP boot firmware
	// waits only five seconds (EDK2, HTTP_BOOT_RESPONSE_TIMEOUT).
	TurnBytes = 1 << 20
)

// TransferQueue hands out slots for downloads.
type TransferQueue struct {
	Places   int
	Overtime func() // called when a slow transfer gives up its slot

	mu      sync.Mutex
	busy    int
	of      map[netip.Addr]int // slots by address
	waiting []*queuedTransfer  // oldest first
}

type queuedTransfer struct {
	from  netip.Addr
	ready chan struct{} // closed when it has a slot
	has   bool
}

// Take waits for a slot; done releases it. Before waiting, it calls told with the queue position.
func (t *TransferQueue) Take(ctx context.Context, from netip.Addr, told func(before int)) (done func(), err error) {
	t.mu.Lock()
	if t.of == nil {
		t.of = map[netip.Addr]int{}
	}
	mine := &queuedTransfer{from: from, ready: make(chan struct{})}
	t.waiting = append(t.waiting, mine)
	t.next()
	before := slices.Index(t.waiting, mine)
	t.mu.Unlock()
	if before < 0 {
		return t.begin(mine), nil
	}
	told(before)
	select {
	case <-mine.ready:
		return t.begin(mine), nil
	case <-time.After(turnPatience):
	case <-ctx.Done():
		err = ctx.Err()
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if mine.has { // it got a slot at the same moment
		if err != nil {
			t.free(mine)
			return nil, err
		}
		return t.begin(mine), nil
	}
	t.waiting = slices.DeleteFunc(t.waiting, func(w *queuedTransfer) bool { return w == mine })
	return func() {}, err
}

// begin starts a turn, which ends by itself after turnLength.
func (t *TransferQueue) begin(mine *queuedTransfer) (done func()) {
	end := sync.OnceFunc(func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.free(mine)
	})
	timer := time.AfterFunc(turnLength, func() {
		if t.Overtime != nil {
			t.Overtime()
		}
		end()
	})
	return func() { timer.Stop(); end() }
}

// free releases a slot. The lock is held.
func (t *TransferQueue) free(mine *queuedTransfer) {
	t.busy--
	if t.of[mine.from]--; t.of[mine.from] <= 0 {
		delete(t.of, mine.from)
	}
	t.next()
}

// next assigns free slots in order, skipping addresses at their limit. The lock is held.
func (t *TransferQueue) next() {
	for i := 0; i < len(t.waiting) && t.busy < t.Places; {
		w := t.waiting[i]
		if t.of[w.from] >= turnsOfOne {
			i++
			continue
		}
		t.busy++
		t.of[w.from]++
		w.has = true
		close(w.ready)
		t.waiting = slices.Delete(t.waiting, i, i+1)
	}
}

// Transfers is the state of the HTTP download queue.
type Transfers struct {
	Places  int // how many may run at once
	Running int
	Waiting int // for their turn
}

func (t *TransferQueue) Now() Transfers {
	t.mu.Lock()
	defer t.mu.Unlock()
	return Transfers{Places: t.Places, Running: t.busy, Waiting: len(t.waiting)}
}
