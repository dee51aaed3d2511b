package consensus

import (
	"context"
	"errors"
	"fmt"
	"io"
	"runtime/debug"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// fsm is the Node as the Raft library sees it. Committed entries arrive here in order, from one
// goroutine.
type fsm struct{ n *Node }

// Apply applies one entry. What its rules answer goes to the waiters.
func (f fsm) Apply(l *raft.Log) any {
	cmds, err := fleet.DecodeEntry(l.Data)
	n := f.n
	n.mu.Lock()
	defer n.mu.Unlock()
	if err != nil {
		n.breakdown(fmt.Errorf("%w (entry %d): %w", ErrApply, l.Index, err))
	} else if n.broken == nil && l.Index > n.machine().Index() {
		n.apply(l.Index, cmds)
		n.clocks.noteLog(cmds[len(cmds)-1].At)
	}
	n.overtake()
	n.move()
	n.grown(int64(len(l.Data)))
	return nil
}

// StoreConfiguration has nothing to store. Without it the library would not count a change
// of the members as applied, and refuse to take a snapshot until the next command.
func (fsm) StoreConfiguration(uint64, raft.Configuration) {}

// apply changes the state by the commands of one entry and tells the feed. The
// state's lock is held.
func (n *Node) apply(index uint64, cmds []fleet.Command) {
	defer func() {
		if r := recover(); r != nil {
			n.log.Error("panic while applying a log entry", "index", index, "panic", r, "stack", string(debug.Stack()))
			n.breakdown(fmt.Errorf("%w (entry %d): panic: %v", ErrApply, index, r))
		}
	}()
	s := n.machine()
	answered := false
	wasRestored := !Continues(s.Index(), index)
	all := s.ApplyAll(index, cmds, func(c fleet.Command, result any, err error) {
		answered = n.waiters.tell(c.ID, outcome{result, err}) || answered
	})
	if slices.ContainsFunc(cmds, func(c fleet.Command) bool { return c.Body == fleet.Checkpoint{} }) {
		n.takeCheckpoint(index)
	}
	switch {
	case n.next == nil && wasRestored:
		n.progress.reset()
		n.feed.reset(index) // a watcher may have seen changes that are lost
	case n.next == nil:
		n.feed.publish(all, n.progress.applied(all))
	case answered:
		n.show() // the caller has to be able to read its write
	}
	// Else readers see an older state, to which these events do not belong.
}

// machine is the state of the state machine. n.mu is held.
func (n *Node) machine() *fleet.State {
	if n.next != nil {
		return n.next
	}
	return n.state
}

// appliedIndex is the index of the state machine, which may be behind the preview that readers see.
func (n *Node) appliedIndex() uint64 {
	n.mu.RLock()
	defer n.mu.RUnlock()
	return n.machine().Index()
}

// move wakes everything that waits for the state machine. n.mu is held.
func (n *Node) move() {
	close(n.moved)
	n.moved = make(chan struct{})
}

// breakdown stops the node, which must neither serve nor snapshot a state that has diverged. n.mu is
// held.
func (n *Node) breakdown(err error) {
	if n.broken == nil {
		n.broken = err
		n.failed <- err
		close(n.brokenDown)
		n.stop()
		n.log.Error("the node is stopping", "error", err)
	}
}

// Snapshot captures the state, which can then be written without blocking changes.
func (f fsm) Snapshot() (raft.FSMSnapshot, error) {
	f.n.mu.RLock()
	defer f.n.mu.RUnlock()
	if f.n.broken != nil {
		return nil, f.n.broken
	}
	f.n.unsaved.Store(0)
	return stoppableSnapshot{stateSnapshot{f.n.machine().Snapshot()}, f.n.ctx}, nil
}

// Restore puts the state of a snapshot in place of the present one.
func (f fsm) Restore(r io.ReadCloser) (err error) {
	defer r.Close()
	s, err := unpackState(r)
	n := f.n
	n.mu.Lock()
	defer n.mu.Unlock()
	if err != nil {
		n.restoreErr = err
		return err
	}
	if n.next != nil {
		n.next = s
		n.overtake()
	} else {
		n.state = s
		n.progress.reset()
		n.feed.reset(s.Index())
	}
	n.waiters.restored(s)
	n.move()
	return nil
}

type stateSnapshot struct{ *fleet.Snapshot }

// Persist writes the snapshot; the sink syncs it.
func (p stateSnapshot) Persist(sink raft.SnapshotSink) error {
	if err := packState(sink, p.Snapshot); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

// Release has nothing to free.
func (stateSnapshot) Release() {}

// stoppableSnapshot gives up when the node stops, because Raft's shutdown waits for it.
type stoppableSnapshot struct {
	stateSnapshot
	running context.Context
}

// Persist writes the snapshot while the node runs.
func (p stoppableSnapshot) Persist(sink raft.SnapshotSink) error {
	return p.stateSnapshot.Persist(stoppableSink{sink, p.running})
}

type stoppableSink struct {
	raft.SnapshotSink
	running context.Context
}

func (s stoppableSink) Write(b []byte) (int, error) {
	if err := s.running.Err(); err != nil {
		return 0, err
	}
	return s.SnapshotSink.Write(b)
}
