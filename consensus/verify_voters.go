package consensus

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lpmos/lpmos/agent/plain"
)

// followers records which nodes have lately accepted this one as their leader. Raft's VerifyLeader is
// not enough for a read: it counts standbys as if they voted, and answers to calls that were sent before
// the read began. The zero value is ready.
type followers struct {
	mu      sync.Mutex
	newest  map[raft.ServerID]acceptance
	changed chan struct{} // closed at the next answer; nil while nobody waits
}

// acceptance says that a node was still in a term at some time after a call was sent.
type acceptance struct {
	term uint64
	sent time.Time
}

func (f *followers) note(id raft.ServerID, a acceptance) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.newest == nil {
		f.newest = map[raft.ServerID]acceptance{}
	}
	if a.sent.After(f.newest[id].sent) {
		f.newest[id] = a
	}
	if f.changed != nil {
		close(f.changed)
		f.changed = nil
	}
}

// confirm reports whether most voters have accepted the leader of a term since a time. If not, it
// returns a channel that is closed at the next answer.
func (f *followers) confirm(servers []raft.Server, leader raft.ServerID, term uint64, since time.Time) (bool, <-chan struct{}) {
	f.mu.Lock()
	defer f.mu.Unlock()
	voters, agree := 0, 0
	for _, s := range servers {
		if s.Suffrage != raft.Voter {
			continue
		}
		voters++
		a := f.newest[s.ID]
		accepts := a.term == term && a.sent.After(since)
		if accepts || s.ID == leader {
			agree++
		}
	}
	if agree > voters/2 {
		return true, nil
	}
	if f.changed == nil {
		f.changed = make(chan struct{})
	}
	return false, f.changed
}

// confirmLead returns nil once most voters have shown that this node led the term when it was called.
// It takes one round of heartbeats and writes nothing, so it works on a full disk.
func (n *Node) confirmLead(term uint64) error {
	began := time.Now()
	if err := n.await(n.raft.VerifyLeader()); err != nil { // this sends the heartbeats at once
		return notReady(err)
	}
	// A leader that hears from too few voters steps down, which ends the wait.
	for n.Leads() && n.raft.CurrentTerm() == term {
		confirmed, answered := n.followers.confirm(n.servers(), raft.ServerID(n.dir.id), term, began)
		if confirmed {
			return nil
		}
		if plain.SleepUntilWoken(n.ctx, retryPause, answered) != nil {
			break
		}
	}
	return ErrNotReady
}
