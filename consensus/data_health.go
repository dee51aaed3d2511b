package consensus

import (
	"errors"
	"fmt"
	"io/fs"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// diskHealth stands between Raft and a disk that is full, hung or gone. Raft steps down when a log
// write fails, which is right, but panics when it cannot write its term or vote.
type diskHealth struct {
	dir      string
	deadline time.Duration // of one write of the log
	free     func(dir string) (uint64, error)
	failed   func(error) // called when the disk has failed for good
	stop     <-chan struct{}

	lacks atomic.Int64              // the bytes that could not be reserved for the last entry, or 0 (data_reserve.go)
	space atomic.Pointer[diskSpace] // as last measured

	mu      sync.Mutex
	problem error     // of the last write; nil when it went well
	at      time.Time // when that was
	writing chan struct{}
	undo    func() error // removes what an abandoned write may have left behind
}

const (
	// writeDeadline is how long a write of the log may take before the disk counts as hung.
	writeDeadline = 2 * time.Second
	// roomAgain is how much has to be free before a node whose disk was full takes
	// part again at once, in bytes: bbolt grows its file by 16 MiB at a time.
	roomAgain = 32 << 20
	// With someRoom it tries again after a while: a small disk may never have more,
	// and the file need not grow. A leader that finds out that it does steps down
	// again, so it is not tried often.
	someRoom = 4 << 20
	tryAgain = 10 * time.Second
)

// errHangs says that the disk has not answered within the deadline.
var errHangs = errors.New("the disk has not responded")

// errNotSynced says that a write may be on the disk although it failed: bbolt makes a transaction
// visible before its last sync, and some storage reports only then that it is full.
var errNotSynced = errors.New("the log could not be synced")

// failedAtSync reports whether a full disk was noticed by a sync. bbolt returns the error of a sync
// bare, and that of a write with the file's path.
func failedAtSync(err error) bool {
	var atWrite *fs.PathError
	return full(err) && !errors.As(err, &atWrite)
}

// full reports whether an error says that there is no room.
func full(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

// write performs one log write. If it hangs or its sync fails, its entries count as unwritten.
// If they land after all, undo removes them before the next write: Raft may replace them with fewer,
// and a log must not end with entries of an older leader.
func (g *diskHealth) write(f, undo func() error) error {
	timer := time.NewTimer(g.deadline)
	defer timer.Stop()
	g.mu.Lock()
	before := g.writing
	g.mu.Unlock()
	if before != nil {
		select {
		case <-before:
		case <-timer.C:
			return g.note(fmt.Errorf("%w for %v (an earlier write is still pending)", errHangs, g.deadline))
		}
	}
	done := make(chan struct{})
	var err error
	g.mu.Lock()
	g.writing = done
	left := g.undo
	g.mu.Unlock()
	go func() {
		defer close(done)
		if left != nil {
			if err = left(); err != nil {
				return
			}
		}
		err = f()
	}()
	select {
	case <-done:
		if failedAtSync(err) {
			g.undoLater(left, undo)
			return g.note(fmt.Errorf("%w: %w", errNotSynced, err))
		}
		if err == nil && left != nil {
			g.mu.Lock()
			g.undo = nil
			g.mu.Unlock()
		}
		return g.note(err)
	case <-timer.C:
		g.undoLater(left, undo)
		return g.note(fmt.Errorf("%w for %v", errHangs, g.deadline))
	}
}

// undoLater has the next write begin with what earlier ones left to undo, if anything, and with undo.
func (g *diskHealth) undoLater(left, undo func() error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.undo = func() error {
		if left != nil {
			if err := left(); err != nil {
				return err
			}
		}
		return undo()
	}
}

// note records the result of a write. Any failure but a full or slow disk is permanent.
func (g *diskHealth) note(err error) error {
	g.mu.Lock()
	g.problem, g.at = err, time.Now()
	g.mu.Unlock()
	if err != nil && !full(err) && !errors.Is(err, errHangs) && g.failed != nil {
		g.failed(err)
	}
	return err
}

// state is what is wrong with the disk now, nil if nothing is.
func (g *diskHealth) state() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if full(g.problem) || (g.problem == nil && g.lacks.Load() > 0) {
		return ErrNoSpace
	}
	return g.problem
}

// lastWriteFull reports whether the last write failed for lack of space.
func (g *diskHealth) lastWriteFull() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return full(g.problem)
}

// nearlyFull reports whether the next write may find no room.
func (g *diskHealth) nearlyFull() bool {
	n, err := g.free(g.dir)
	return err == nil && n < roomAgain
}

// room waits while the disk is full, because the node would win and lose elections endlessly. It
// returns false if the node stops.
func (g *diskHealth) room() bool {
	for g.lastWriteFull() {
		g.mu.Lock()
		waited := time.Since(g.at)
		g.mu.Unlock()
		if n, err := g.free(g.dir); err == nil && (n >= roomAgain || n >= someRoom && waited >= tryAgain) {
			g.mu.Lock()
			g.problem = nil
			g.mu.Unlock()
			return true
		}
		select {
		case <-g.stop:
			return false
		case <-time.After(500 * time.Millisecond):
		}
	}
	return true
}
