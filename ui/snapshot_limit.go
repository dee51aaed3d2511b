package ui

import (
	"context"
	"runtime"
	"sync"

	"golang.org/x/sync/semaphore"
)

// A full snapshot holds memory for each machine until the client has read it. These limits count the
// machines in all snapshots that are being sent: 64 snapshots of 10,000 machines, and 16 for one account.
const (
	snapshotBudget        = 640_000
	accountSnapshotBudget = snapshotBudget / 4
	minSnapshotWeight     = 500 // its buffers take as much as that many machines
)

// snapshotLimit bounds the memory and the CPU time of full snapshots. The list view needs neither limit,
// since its viewers share one snapshot.
type snapshotLimit struct {
	all *semaphore.Weighted
	// encoders leaves half of the cores to live updates. Nobody holds a slot while waiting for a client.
	encoders chan struct{}

	mu       sync.Mutex
	accounts map[string]*accountSnapshots
}

type accountSnapshots struct {
	budget *semaphore.Weighted
	users  int // sending or waiting
}

func newSnapshotLimit() *snapshotLimit {
	return &snapshotLimit{
		all:      semaphore.NewWeighted(snapshotBudget),
		encoders: make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/2)),
		accounts: map[string]*accountSnapshots{},
	}
}

// run calls send once there is room for a snapshot of that many machines.
func (l *snapshotLimit) run(ctx context.Context, account string, machines int, send func() error) error {
	own := l.addUser(account, 1)
	defer l.addUser(account, -1)
	weight := int64(min(max(machines, minSnapshotWeight), accountSnapshotBudget))
	if err := own.Acquire(ctx, weight); err != nil {
		return err
	}
	defer own.Release(weight)
	if err := l.all.Acquire(ctx, weight); err != nil {
		return err
	}
	defer l.all.Release(weight)
	return send()
}

func (l *snapshotLimit) addUser(account string, delta int) *semaphore.Weighted {
	l.mu.Lock()
	defer l.mu.Unlock()
	a := l.accounts[account]
	if a == nil {
		a = &accountSnapshots{budget: semaphore.NewWeighted(accountSnapshotBudget)}
		l.accounts[account] = a
	}
	a.users += delta
	if a.users == 0 {
		delete(l.accounts, account)
	}
	return a.budget
}

func (l *snapshotLimit) beginEncoding() { l.encoders <- struct{}{} }

func (l *snapshotLimit) endEncoding() { <-l.encoders }
