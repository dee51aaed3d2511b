package consensus

import (
	"encoding/json"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lpmos/lpmos/consensus/history"
)

const historyFile = "history"

// past is what a node remembers about its own starts and those of its peers. Package history says why.
type past struct {
	mu       sync.Mutex
	Own      history.Lineage         `json:"own"`
	Peers    map[string]history.Mark `json:"peers"`
	LogFile  string                  `json:"log_file"` // see fileIdentity
	Outdated bool                    `json:"outdated,omitempty"`
	LogEnd   logEnd                  `json:"log_end,omitzero"`
	saved    string
	started  time.Time
}

// startedAt is never in the future, or every reading after a clock went back would seem to precede it.
func (p *past) startedAt(now time.Time) time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.started.After(now) {
		p.started = now.UTC()
	}
	return p.started
}

// openHistory records this start, and notices a directory that was copied.
func (n *Node) openHistory() {
	p := &n.past
	// Without a readable history the peers find this node outdated, which is the safe side.
	if b, err := os.ReadFile(n.dir.file(historyFile)); err != nil || json.Unmarshal(b, p) != nil || p.Peers == nil {
		*p = past{Peers: map[string]history.Mark{}, LogFile: fileIdentity(n.disk.path)}
	}
	n.copied.Store(p.LogFile != fileIdentity(n.disk.path))
	n.outdated.Store(p.Outdated)
	p.LogEnd = newLogEnd(min(n.dir.logEnd().Index, max(n.disk.last, n.disk.base.Index)), false)
	p.started = n.cfg.Now().UTC()
	before := p.Own
	if p.Own = before.Started(); n.saveHistory() != nil {
		p.Own = before // a node with a full disk still starts, but must not claim a run that it will forget
	}
}

// saveProgress adds the end of the log to the history. stopped means that Raft has stopped cleanly.
func (n *Node) saveProgress(stopped bool) error {
	final := stopped && n.isOnlyVoter() // otherwise, a leader may still replace the last entries
	n.past.mu.Lock()
	index := max(n.past.LogEnd.Index, n.raft.CommitIndex())
	if final {
		index = n.raft.LastIndex()
	}
	n.past.LogEnd = newLogEnd(index, final)
	n.past.mu.Unlock()
	return n.saveHistory()
}

// saveHistory writes the history if it has changed. Only one goroutine calls it at a time.
func (n *Node) saveHistory() error {
	p, logFile := &n.past, fileIdentity(n.disk.path)
	p.mu.Lock()
	if p.Outdated = n.outdated.Load(); !n.copied.Load() {
		p.LogFile = logFile
	}
	b, err := json.Marshal(p)
	p.mu.Unlock()
	if err != nil || string(b) == p.saved {
		return err
	}
	if err = n.dir.write(historyFile, string(b)); err == nil {
		p.saved = string(b)
	}
	return err
}

func (n *Node) claim() history.Claim {
	n.past.mu.Lock()
	defer n.past.mu.Unlock()
	return history.Claim{Lineage: n.past.Own, Committed: n.raft.CommitIndex(), LastLog: n.raft.LastIndex(),
		Found: max(n.disk.last, n.disk.base.Index), Joining: n.joining.Load()}
}

// note records the claim of a peer, unless that falls short, and returns how far the peer has been.
func (p *past) note(id string, c history.Claim) (_ history.Mark, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.Peers[id], ok = p.Peers[id].Advance(c)
	return p.Peers[id], ok
}

// mayVote is false while this node may have forgotten a vote or an acknowledged entry.
func (n *Node) mayVote() bool { return !n.joining.Load() && !n.copied.Load() && !n.outdated.Load() }

// regainVote takes the next step for a node that is outdated or copied.
func (n *Node) regainVote() {
	others := n.others(n.servers())
	if n.outdated.Load() {
		// Its log is old but valid, so once it is demoted it catches up like a new node.
		if n.askForRefill(others, pollTimeout) == nil && n.dir.write(joiningFile, "put back from a copy") == nil {
			n.joining.Store(true)
			n.setReady(false)
			n.outdated.Store(false)
		}
	} else if !slices.ContainsFunc(others, func(s raft.Server) bool { return s.Suffrage == raft.Voter && n.peers.get(string(s.ID)).at.IsZero() }) {
		n.copied.Store(false) // every voter has heard its claim, and none remembers more
	}
}
