package live

import (
	"context"
	"runtime"
	"sync"

	"golang.org/x/sync/semaphore"
)

// A full snapshot holds memory for each machine until the client has read it. These limits count the
// machines in all snapshots that are being sent: 64 snapshots of 10,000 machines, and 16 for one owner.
const (
	snapshotBudget      = 640_000
	ownerSnapshotBudget = snapshotBudget / 4
	minSnapshotWeight   = 500 // its buffers take as much as that many machines
)

// snapshotLimit bounds the memory and the CPU time of full snapshots. The list view needs neither limit,
// since its viewers share one snapshot.
type snapshotLimit struct {
	all *semaphore.Weighted
	// encoders leaves half of the cores to live updates. Nobody holds a slot while waiting for a client.
	encoders chan struct{}

	mu     sync.Mutex
	owners map[owner]*ownerSnapshots
}

type ownerSnapshots struct {
	budget *semaphore.Weighted
	users  int // sending or waiting
}

func newSnapshotLimit() *snapshotLimit {
	return &snapshotLimit{
		all:      semaphore.NewWeighted(snapshotBudget),
		encoders: make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/2)),
		owners:   map[owner]*ownerSnapshots{},
	}
}

// run calls send once there is room for a snapshot of that many machines. The wait has no timeout, because a
// healthy node can take minutes to encode the snapshots ahead. Limits.Viewers bounds the queue.
func (l *snapshotLimit) run(ctx context.Context, who owner, machines int, send func() error) error {
	own := l.addUser(who, 1)
	defer l.addUser(who, -1)
	weight := int64(min(max(machines, minSnapshotWeight), ownerSnapshotBudget))
	if err := own.Acquire(ctx, weight); err != nil {
		return context.Cause(ctx)
	}
	defer own.Release(weight)
	if err := l.all.Acquire(ctx, weight); err != nil {
		return context.Cause(ctx)
	}
	defer l.all.Release(weight)
	return send()
}

func (l *snapshotLimit) addUser(who owner, delta int) *semaphore.Weighted {
	l.mu.Lock()
	defer l.mu.Unlock()
	a := l.owners[who]
	if a == nil {
		a = &ownerSnapshots{budget: semaphore.NewWeighted(ownerSnapshotBudget)}
		l.owners[who] = a
	}
	a.users += delta
	if a.users == 0 {
		delete(l.owners, who)
	}
	return a.budget
}

func (l *snapshotLimit) beginEncoding() { l.encoders <- struct{}{} }

func (l *snapshotLimit) endEncoding() { <-l.encoders }
