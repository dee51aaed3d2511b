package consensus

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// divergedFile marks a log whose state differed from the majority's. The next start replaces it like a damaged one.
const divergedFile = "diverged"

const checkpointEvery = time.Minute

// checkpoint is the digest of a node's state at a fleet.Checkpoint in the log.
type checkpoint struct {
	Index   uint64 `json:"index"`
	Version string `json:"version"` // other builds may compute other digests
	Digest  string `json:"digest"`
}

func (c checkpoint) contradicts(o checkpoint) bool {
	return c.Index == o.Index && c.Version == o.Version && c.Digest != o.Digest
}

func (n *Node) lastCheckpoint() checkpoint { return *cmp.Or(n.checkpoint.Load(), &checkpoint{}) }

func (n *Node) proposeCheckpoint() {
	if n.Leads() && len(n.servers()) > 1 && n.appliedIndex() > n.lastCheckpoint().Index {
		_, _ = n.Propose(n.ctx, fleet.Checkpoint{}) // refused during an upgrade; otherwise the next one will do
	}
}

// takeCheckpoint computes the digest in the background, unless the node is replaying old entries. n.mu is held.
func (n *Node) takeCheckpoint(index uint64) {
	if last, err := n.disk.logs.LastIndex(); err == nil && last < index+64 {
		snapshot := n.machine().Snapshot()
		go func() { n.checkpoint.Store(&checkpoint{index, n.cfg.Version, snapshot.Digest()}) }()
	}
}

// compareCheckpoints stops this node if most voters agree on another state. The leader may be the one that is wrong.
func (n *Node) compareCheckpoints() {
	own, votes := n.lastCheckpoint(), map[checkpoint]int{}
	for _, s := range n.servers() {
		if theirs := n.peers.get(string(s.ID)).status.Checkpoint; s.Suffrage == raft.Voter && theirs.contradicts(own) {
			if votes[theirs]++; votes[theirs] > n.voters()/2 {
				n.fail(errors.Join(fmt.Errorf("entry %d: %w", own.Index, ErrDiverged), n.dir.write(divergedFile, own.Digest)))
			}
		}
	}
}
