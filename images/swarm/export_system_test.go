//go:build system

package swarm

import (
	"runtime"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// threadTime is the processor time of this thread, which other programs on the host hardly move.
func threadTime() time.Duration {
	var now unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &now) // Linux has this clock
	return time.Duration(now.Nano())
}

// TimedLock adds up the processor time that is spent under it.
type TimedLock struct {
	mu          sync.Mutex
	since, held time.Duration
}

func (l *TimedLock) Lock() {
	l.mu.Lock()
	runtime.LockOSThread()
	l.since = threadTime()
}

func (l *TimedLock) Unlock() {
	l.held += threadTime() - l.since
	runtime.UnlockOSThread()
	l.mu.Unlock()
}

// Held is the sum so far.
func (l *TimedLock) Held() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.held
}

// TimeLock replaces the lock of a tracker that is not yet in use.
func (t *Tracker) TimeLock() *TimedLock {
	l := new(TimedLock)
	t.mu = l
	return l
}

// Simulated is the result of Simulate. Times are in seconds.
type Simulated struct {
	Bytes, Limit, Took float64
	Sent               float64 // by the node, in images
	Requests           int
	Shared, Locked     float64 // the node's processor time
}

// Simulate installs so many copies of Debian as one image, on machines that start together. The tracker's own
// code runs, and the processor time that it takes passes in the simulation.
func Simulate(t testing.TB, machines int, gbit float64, copies int, cost Cost, seed uint64) Simulated {
	var lock TimedLock
	cost.Locked = func(work func()) float64 {
		before := lock.held
		lock.Lock()
		work()
		lock.Unlock()
		return (lock.held - before).Seconds()
	}
	r := newRack(t, fastLinks(gbit, copies, cost), machines, seed)
	took, sent := r.run(r.hosts)
	return Simulated{Bytes: r.bytes, Limit: r.limit() / tcpHeaders, Took: took * r.limit(), Sent: sent,
		Requests: r.dealer.requests, Shared: r.dealer.shared, Locked: r.dealer.locked}
}
