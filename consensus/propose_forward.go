package consensus

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"syscall"

	"github.com/hashicorp/raft"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// forward hands an entry to the leader and returns when a majority has it.
// Any error but ErrUncertain means that it was not taken.
func (n *Node) forward(entry []byte) error {
	id, address, changed := n.leader.now()
	switch {
	case id == "":
		return ErrNotReady
	case string(id) == n.dir.id:
		return n.append(entry)
	}
	ctx, cancel := n.untilStalled(n.ctx)
	defer cancel()
	go func() { // do not wait for a leader that has been replaced
		_ = plain.SleepUntilWoken(ctx, longestPropose, changed)
		cancel()
	}()
	err := n.ask(ctx, http.MethodPost, string(address), "/propose", entry, nil)
	switch status := statusOf(err); {
	case err == nil:
		return nil
	case status == http.StatusInsufficientStorage:
		return ErrNoSpace
	case status == http.StatusPreconditionFailed:
		return ClockError{err.Error()}
	case status/100 == 4, errors.As(err, new(dialError)):
		return notReady(err)
	}
	return uncertain(err)
}

func (n *Node) answerPropose(w http.ResponseWriter, r *http.Request) {
	entry, err := io.ReadAll(r.Body)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	if status, reason := n.appendForPeer(peerOf(r), entry); status != http.StatusOK {
		http.Error(w, reason, status)
	}
}

// appendForPeer appends the entry of another node and returns the outcome as an HTTP status.
func (n *Node) appendForPeer(peer string, entry []byte) (status int, reason string) {
	// An entry that cannot be decoded would stop every node that applies it.
	commands, err := fleet.DecodeEntry(entry)
	if err != nil {
		return http.StatusConflict, err.Error()
	}
	if err := n.checkEntryTime(peer, commands); err != nil {
		return http.StatusPreconditionFailed, err.Error()
	}
	switch err := n.append(entry); {
	case err == nil:
		n.transport.expediteCommit(raft.ServerID(peer))
		return http.StatusOK, ""
	case errors.Is(err, ErrUncertain):
		return http.StatusGatewayTimeout, err.Error()
	case errors.Is(err, ErrNoSpace):
		return http.StatusInsufficientStorage, err.Error()
	default:
		return http.StatusConflict, err.Error()
	}
}

// append commits an entry on the leader.
func (n *Node) append(entry []byte) error {
	if n.epochDue.Load() || n.outdated.Load() {
		return ErrNotReady
	}
	if err := n.admit(entry); err != nil {
		return err
	}
	return appendOutcome(n.await(n.raft.Apply(entry, proposeTimeout)))
}

// appendOutcome tells from Raft's error whether the entry may be in the log. Raft's log cache passes
// the disk's errors on as text.
func appendOutcome(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrEnqueueTimeout), errors.Is(err, raft.ErrLeadershipTransferInProgress):
		return notReady(err)
	case strings.Contains(err.Error(), errNotSynced.Error()):
		return uncertain(err) // a restart may find it
	case full(err), strings.Contains(err.Error(), syscall.ENOSPC.Error()):
		return ErrNoSpace // no follower has seen it
	}
	return uncertain(err)
}
