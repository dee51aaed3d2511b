package consensus

import "github.com/hashicorp/raft"

// The library tells a follower of a commit with the next entries, or else after one to two CommitTimeouts. A follower
// with a waiting caller is told at once instead, by the same empty AppendEntries that the library would send later.
// Raft tolerates late and repeated requests, so the two need no ordering.

// expediteCommit tells a follower what is committed now, as soon as it has those entries.
func (t transport) expediteCommit(id raft.ServerID) {
	t.told.await(id, t.n.raft.CommitIndex())
	t.announceCommit(id)
}

// announceCommit sends the commit index if the follower waits for it.
func (t transport) announceCommit(id raft.ServerID) {
	// The term is read last, so that the commit index cannot be from a later one.
	now := position{committed: t.n.raft.CommitIndex(), last: t.n.raft.LastIndex()}
	now.term = t.n.raft.CurrentTerm()
	req, isDue := t.told.takeAnnouncement(id, now)
	if !isDue {
		return
	}
	go func() {
		// If this fails, the library's own request follows.
		_ = t.NetworkTransport.AppendEntries(id, raft.ServerAddress(id), &req, new(raft.AppendEntriesResponse))
	}()
}

func (t *told) await(id raft.ServerID, index uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	a := t.byID[id]
	a.awaited = max(a.awaited, index)
	t.byID[id] = a
}

// takeAnnouncement returns the request that ends a follower's wait, if one is due at the leader's position.
func (t *told) takeAnnouncement(id raft.ServerID, leader position) (req raft.AppendEntriesRequest, isDue bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	a := t.byID[id]
	switch {
	case a.awaited <= a.next.LeaderCommitIndex: // it knows
		return req, false
	case a.next.Term != leader.term: // other entries may have been committed in place of those that it has
		return req, false
	case a.next.PrevLogEntry < leader.last: // more entries are on their way, and this is called again after them
		return req, false
	}
	a.next.LeaderCommitIndex = min(leader.committed, a.next.PrevLogEntry)
	t.byID[id] = a
	return a.next, true
}

// emptyAfter returns a request without entries that continues where req ends.
func emptyAfter(req raft.AppendEntriesRequest) raft.AppendEntriesRequest {
	if len(req.Entries) > 0 {
		last := req.Entries[len(req.Entries)-1]
		req.PrevLogEntry = last.Index
		req.PrevLogTerm = last.Term
	}
	req.Entries = nil
	return req
}
