package consensus

import (
	"context"
	"errors"
	"time"

	"github.com/hashicorp/raft"
)

// DisconnectedSince returns when this node lost its leader, if that is so long ago that commands are refused with
// ErrCutOff. Otherwise it returns zero, as it does for a node that knows that it was removed. The value stays the
// same throughout one outage, so it also tells outages apart. Do not call it inside View.
func (n *Node) DisconnectedSince() time.Time {
	lost := n.leader.lost()
	if lost.IsZero() || !errors.Is(n.unavailable(), ErrCutOff) || n.removed() {
		return time.Time{}
	}
	return lost
}

// AwaitLeader waits out an election. It returns nil once there is a leader, or the error that Propose would return.
func (n *Node) AwaitLeader(ctx context.Context) error {
	return n.retry(ctx, func(raft.ServerID, string) error { return nil })
}
