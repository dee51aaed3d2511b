package consensus

import (
	"errors"
	"time"

	"github.com/hashicorp/raft"
)

// logLimit is how many bytes of log make a snapshot due. It grows with the state, or a large one would be
// written all the time. A start takes about twice as long over a byte of log as over one of a snapshot.
func (n *Node) logLimit() int64 { return max(n.cfg.SnapshotBytes, n.lastSaved.Load()/3) }

// grown counts what was applied since the last snapshot. Entries may be large
// (a report, the progress of all installs), so their number alone does not
// bound the disk.
func (n *Node) grown(size int64) {
	n.tail.add(size)
	if n.unsaved.Add(size) < n.logLimit() {
		return
	}
	select {
	case n.snapshotDue <- struct{}{}:
	default:
	}
}

// snapshotRetry is the pause after a snapshot has failed.
const snapshotRetry = time.Minute

// untilFirstSnapshot is short after a restore or a repair, which leave a snapshot that nothing could replace.
func (n *Node) untilFirstSnapshot() time.Duration {
	if n.disk.last == 0 && n.disk.base.Index > 0 {
		return min(n.cfg.SnapshotInterval, time.Minute)
	}
	return n.cfg.SnapshotInterval
}

// saveAndSchedule takes a snapshot, and returns the time until the next one.
func (n *Node) saveAndSchedule() time.Duration {
	err := n.save()
	n.snapshotFailure.Store(nil)
	if err == nil {
		return n.cfg.SnapshotInterval
	}
	if !n.health.nearlyFull() { // a full disk has its own alarm
		n.snapshotFailure.Store(&err)
	}
	return snapshotRetry
}

// save takes a snapshot and compacts the log. Without new commands it does nothing, because a copy of the newest
// snapshot would only push out the older one.
func (n *Node) save() error {
	if list, err := n.disk.snaps.List(); err == nil && len(list) > 0 && list[0].Index >= n.appliedIndex() {
		return nil
	}
	// These entries are for followers that lag.
	n.reconfigure(func(c *raft.ReloadableConfig) {
		c.TrailingLogs = n.tail.within(2 * n.logLimit())
	})
	err := n.await(n.raft.Snapshot())
	if err != nil && n.ctx.Err() == nil && !errors.Is(err, raft.ErrNothingNewToSnapshot) {
		n.log.Error("could not compact the log", "error", err)
		return err
	}
	n.noteSnapshot()
	return nil
}

// noteSnapshot remembers how large the newest snapshot is: the log may always
// grow to as much, or a large fleet would do nothing but write snapshots.
func (n *Node) noteSnapshot() {
	if list, err := n.disk.snaps.List(); err == nil && len(list) > 0 {
		n.lastSaved.Store(list[0].Size)
	}
}

// stopSnapshotTimeout leaves room for the rest of a stop within the 30 seconds that the systemd unit allows.
const stopSnapshotTimeout = 10 * time.Second

// saveAtStop takes a final snapshot, so that the next version does not replay this version's commands. The log has
// everything, so nothing is lost if the snapshot is skipped or abandoned.
func (n *Node) saveAtStop() {
	if n.ctx.Err() != nil || n.health.state() != nil {
		return
	}
	abandon := time.AfterFunc(stopSnapshotTimeout, func() {
		n.log.Warn("stopping without a snapshot, because it takes too long", "timeout", stopSnapshotTimeout)
		n.stop()
	})
	defer abandon.Stop()
	_ = n.save() // it has logged the error
}
