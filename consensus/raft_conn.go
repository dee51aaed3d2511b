package consensus

import (
	"cmp"
	"net"
	"time"

	"github.com/hashicorp/raft"
)

const (
	// rpcTime is how long a peer may take to connect, or to answer a short call of Raft.
	rpcTime = 5 * time.Second
	// writeStep is how much is written under one deadline.
	writeStep = 16 << 10
	// slowestLink, in bytes a second, is the rate that still counts as progress.
	slowestLink = 8 << 10
	// longestAnswer bounds the wait for the answer to a large call.
	longestAnswer = 10 * time.Minute
)

// raftConn carries nothing before the peer was greeted, or while this node is outdated.
type raftConn struct {
	net.Conn
	n     *Node
	greet func() error
}

func (c raftConn) Read(b []byte) (int, error) {
	if err := c.greet(); err != nil || c.n.outdated.Load() {
		return 0, cmp.Or(err, errCatchingUp)
	}
	read, err := c.Conn.Read(b)
	c.n.transfers.note(read)
	return read, err
}

func (c raftConn) Write(b []byte) (int, error) {
	if c.n.outdated.Load() {
		return 0, errCatchingUp
	}
	written, err := c.Conn.Write(b)
	c.n.transfers.note(written)
	return written, err
}

// callerConn is the calling end of a Raft connection. It times out on lack of progress. The library's own
// timeout is for a whole call, which on a thin link would start over for ever.
type callerConn struct {
	net.Conn
	raft *raft.Raft

	answering bool   // the last operation was a read
	request   int    // bytes of the current call
	term      uint64 // in which it began
}

func (c *callerConn) Write(b []byte) (written int, err error) {
	if c.answering {
		c.answering = false
		c.request = 0
	}
	if c.request == 0 {
		c.term = c.raft.CurrentTerm()
	}
	for written < len(b) {
		// The library lets the call of a former leader run to its end, where it would share the link with its
		// successor's, only to be rejected.
		if c.request >= writeStep && (c.raft.State() != raft.Leader || c.raft.CurrentTerm() != c.term) {
			return written, raft.ErrLeadershipLost
		}
		step := b[written:min(len(b), written+writeStep)]
		if err := c.SetWriteDeadline(time.Now().Add(timeoutFor(len(step)))); err != nil {
			return written, err
		}
		n, err := c.Conn.Write(step)
		written += n
		c.request += n
		if err != nil {
			return written, err
		}
	}
	return written, nil
}

// Read waits longer for the answer to a large request, because progress cannot be seen any more: the request may
// still be in the buffer of a proxy, and the peer has to store and load it. TCP keepalive notices a dead peer.
func (c *callerConn) Read(b []byte) (int, error) {
	c.answering = true
	if err := c.SetReadDeadline(time.Now().Add(timeoutFor(c.request))); err != nil {
		return 0, err
	}
	return c.Conn.Read(b)
}

func timeoutFor(bytes int) time.Duration {
	return min(rpcTime+time.Duration(bytes/slowestLink)*time.Second, longestAnswer)
}
