package consensus

import (
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// fallbackLog is the log as Raft sees it. Compaction keeps every entry after the older snapshot on disk, so that a
// damaged newer snapshot loses nothing. Raft does not see those entries, because a follower that is far behind catches
// up faster from a compressed snapshot.
type fallbackLog struct {
	raft.LogStore
	snaps     *snapshots
	compacted atomic.Uint64 // the last entry that Raft has asked to compact
}

// GetLog reads an entry that has not been compacted.
func (l *fallbackLog) GetLog(index uint64, entry *raft.Log) error {
	if index <= l.compacted.Load() {
		return raft.ErrLogNotFound
	}
	return l.LogStore.GetLog(index, entry)
}

// DeleteRange deletes entries, except those that the older snapshot needs.
func (l *fallbackLog) DeleteRange(from, to uint64) error {
	list, err := l.snaps.List()
	if err != nil {
		return err
	}
	if len(list) == 0 || to > list[0].Index { // a leader is replacing uncommitted entries
		return l.LogStore.DeleteRange(from, to)
	}
	l.compacted.Store(to)
	if len(list) < keepSnapshots || list[1].Index < from {
		return nil
	}
	return l.LogStore.DeleteRange(from, min(to, list[1].Index))
}
