package consensus

import (
	"context"
	"net/http"

	"github.com/hashicorp/raft"
)

// readIndex is the leader's answer to POST /verify.
type readIndex struct {
	Index uint64 `json:"index"`
}

// Verify returns when this node's state holds everything that was acknowledged
// anywhere before the call. It needs a majority, and returns ErrNotReady without one.
func (n *Node) Verify(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	var at readIndex
	err := n.retry(ctx, func(leader raft.ServerID, address string) (err error) {
		if string(leader) != n.dir.id {
			return n.ask(ctx, http.MethodPost, address, "/verify", nil, &at)
		}
		at, err = n.verifyHere()
		return err
	})
	for err == nil {
		n.mu.RLock()
		have, moved := n.machine().Index(), n.moved
		n.mu.RUnlock()
		if have >= at.Index {
			n.caughtUp()
			break
		}
		select {
		case <-moved:
		case <-n.ctx.Done():
			err = n.whyStopped()
		case <-ctx.Done():
			err = notReady(ctx.Err())
		}
	}
	return err
}

// verifyHere finds the newest committed command, and confirms that this node still leads.
func (n *Node) verifyHere() (readIndex, error) {
	term := n.raft.CurrentTerm()
	if !n.Leads() { // a new leader does not know yet what its predecessors acknowledged
		return readIndex{}, ErrNotReady
	}
	newest := n.raft.CommitIndex()
	if err := n.confirmLead(term); err != nil {
		return readIndex{}, err
	}
	// The state counts only commands, so skip the entries that Raft writes for itself.
	var e raft.Log
	for ; newest > n.appliedIndex() && n.disk.logs.GetLog(newest, &e) == nil; newest-- {
		if e.Type == raft.LogCommand {
			return readIndex{newest}, nil
		}
	}
	return readIndex{n.appliedIndex()}, nil
}

func (n *Node) answerVerify(w http.ResponseWriter, r *http.Request) {
	at, err := n.verifyHere()
	if err != nil {
		http.Error(w, err.Error(), http.StatusConflict)
		return
	}
	n.transport.expediteCommit(raft.ServerID(peerOf(r)))
	reply(w, at)
}
