// Package history detects a node whose data directory was put back from an older copy.
//
// Raft trusts a node never to forget what it has acknowledged. One that has forgotten can help to
// elect a leader that lacks committed entries. So each start of a node gets a random id, peers
// remember the newest run and log index that they have seen, and a node that cannot show both is outdated.
package history

import (
	"crypto/rand"
	"slices"
)

// keptRuns is how many of its starts a node can name.
const keptRuns = 16

// Lineage is what a data directory has been through.
type Lineage struct {
	Starts int      `json:"starts"`
	Runs   []string `json:"runs"` // ids of the last starts, the newest first
	// Synced is the commit index at which the node last caught up without a vote.
	// Whatever it had lost before, it has had again since.
	Synced uint64 `json:"synced,omitempty"`
}

// Started returns the lineage after one more start.
func (l Lineage) Started() Lineage {
	l.Starts++
	l.Runs = append([]string{rand.Text()[:12]}, l.Runs[:min(len(l.Runs), keptRuns-1)]...)
	return l
}

// Claim is what a node tells a peer about itself.
type Claim struct {
	Lineage
	LastLog   uint64 `json:"last_log"`
	Found     uint64 `json:"found"` // LastLog at the start; an only voter adds entries by itself
	Committed uint64 `json:"committed"`
	Joining   bool   `json:"joining,omitempty"` // it knows that it lacks entries, and does not vote
}

// SameRun reports whether two lineages are those of one process.
func (l Lineage) SameRun(other Lineage) bool { return slices.Equal(l.Runs, other.Runs) }

// Mark is how far a peer was when it was last seen.
type Mark struct {
	Starts    int    `json:"starts"`
	Run       string `json:"run"`
	Committed uint64 `json:"committed"`
}

// Advance returns the mark after a claim. If the claim falls short of it, the mark stays and ok is false.
func (m Mark) Advance(c Claim) (next Mark, ok bool) {
	if len(c.Runs) == 0 {
		return m, true
	}
	if ago := c.Starts - m.Starts; !c.Joining && m.Committed > c.Synced {
		if c.LastLog < m.Committed || ago > 0 && c.Found < m.Committed || ago < 0 || ago < len(c.Runs) && c.Runs[ago] != m.Run {
			return m, false
		}
		c.Committed = max(c.Committed, m.Committed) // it is zero after a start
	}
	return Mark{c.Starts, c.Runs[0], c.Committed}, true
}
