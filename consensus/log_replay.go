package consensus

import (
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// replayed is a state machine that is filled from a data directory without a leader.
type replayed struct {
	base  *fleet.State // as the snapshot has it
	state *fleet.State
	at    time.Time // when the newest command was proposed
	err   error     // of the first entry that could not be applied
}

// replay applies the log to the newest readable snapshot.
func (k *disk) replay(d *dataDir) (*replayed, error) {
	r := &replayed{base: fleet.NewState(), state: fleet.NewState()}
	if k.base.Index > 0 {
		_, in, err := k.snaps.Open(k.base.ID)
		if err == nil {
			err = r.Restore(in)
		}
		if err != nil {
			return r, d.notUnderstood(err)
		}
	}
	for i := k.base.Index + 1; i <= k.last; i++ {
		var l raft.Log
		if err := k.logs.GetLog(i, &l); err != nil {
			return r, fmt.Errorf("%w: %w", ErrCorrupt, err)
		}
		r.Apply(&l)
	}
	return r, nil
}

// newestTime returns the time of the newest command. A snapshot does not store it, so the audit log and the nodes'
// registrations take its place.
func (r *replayed) newestTime() time.Time {
	if !r.at.IsZero() {
		return r.at
	}
	var newest time.Time
	for _, record := range r.state.Audit(1) {
		newest = record.At
	}
	for _, node := range r.state.Nodes() {
		if node.SeenAt.After(newest) {
			newest = node.SeenAt
		}
	}
	return newest
}

// Apply never skips an entry that it cannot apply: it ignores the rest, and Snapshot fails.
func (r *replayed) Apply(l *raft.Log) any {
	if l.Type != raft.LogCommand || r.err != nil {
		return nil
	}
	defer func() {
		if p := recover(); p != nil { // the state may be half changed
			r.state, r.err = fleet.NewState(), fmt.Errorf("%w (entry %d): panic: %v", ErrApply, l.Index, p)
		}
	}()
	cmds, err := fleet.DecodeEntry(l.Data)
	if err != nil {
		r.err = fmt.Errorf("%w (entry %d): %w", ErrApply, l.Index, err)
		return nil
	}
	r.state.ApplyAll(l.Index, cmds, func(c fleet.Command, _ any, _ error) { r.at = c.At })
	return nil
}

// Restore starts from a snapshot.
func (r *replayed) Restore(in io.ReadCloser) error {
	s, err := unpackState(in)
	if err == nil {
		r.base, r.state = s, s.Clone()
	}
	return errors.Join(err, in.Close())
}

// Snapshot returns the result.
func (r *replayed) Snapshot() (raft.FSMSnapshot, error) {
	return stateSnapshot{r.state.Snapshot()}, r.err
}

// preview shows readers what snapshot and log add up to, until the state machine has caught up.
// It reports whether the state machine has the newest snapshot, so that Raft need not read it again.
//
// Raft applies nothing until a leader says what is committed. Without a majority that may never
// happen, and machines still need addresses and boot scripts. The preview may include uncommitted
// entries. That is harmless: erasing a disk takes a compare-and-set in the log.
func (n *Node) preview() (restored bool, err error) {
	r, err := n.disk.replay(n.dir)
	if err != nil {
		return false, err
	}
	if r.err != nil && len(n.disk.members.Servers) == 1 {
		return false, r.err // in a larger cluster, the entry may never be committed
	}
	if r.state.Index() == 0 {
		return false, nil
	}
	n.state, n.next = r.state, r.base
	n.clocks.noteLog(r.newestTime())
	n.feed.reset(r.state.Index())
	snaps, err := n.disk.snaps.List()
	return len(snaps) > 0 && snaps[0].ID == n.disk.base.ID, err
}

// overtake ends the preview once the state machine has reached it. n.mu is held.
func (n *Node) overtake() {
	if n.next != nil && n.next.Index() >= n.state.Index() {
		n.show()
	}
}

// caughtUp ends the preview: the state machine has all committed entries, so any beyond it were not
// committed.
func (n *Node) caughtUp() {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.next != nil {
		n.show()
	}
}

func (n *Node) show() {
	seen := n.state.Index()
	n.state, n.next = n.next, nil
	n.progress.reset()
	// The preview may have shown entries that were replaced, so its watchers must never resume, even when
	// the index is reached again.
	n.feed.reset(max(n.state.Index(), seen+1))
}
