package consensus

import (
	"context"
	"errors"
	"math"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/peernet"
)

// transport is Raft's transport over a Network. It keeps a node that is catching up from
// voting: it may have voted and acknowledged entries before it lost its log.
type transport struct {
	*raft.NetworkTransport
	n    *Node
	rpcs chan raft.RPC
	told *told
}

func newTransport(n *Node, rc *raft.Config, started <-chan struct{}) transport {
	t := transport{n: n, rpcs: make(chan raft.RPC), told: &told{byID: map[raft.ServerID]accepted{}}}
	s := stream{listener{n.cfg.Network, peernet.KindRaft}, n, started}
	t.NetworkTransport = raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		// There is no Timeout, because callerConn sets the deadlines.
		Stream: s, MaxPool: 3, Logger: rc.Logger, ServerAddressProvider: s,
		// With pipelining, connection faults can leave a follower behind for good (hashicorp/raft
		// issue 612), and a leader whose disk hangs never steps down (issue 503).
		MaxRPCsInFlight: 1, MsgpackUseNewTimeFormat: true,
	})
	n.wg.Go(func() {
		for n.ctx.Err() == nil {
			select {
			case <-n.ctx.Done():
			case rpc := <-t.NetworkTransport.Consumer():
				if asksForVote(rpc) && !n.mayVote() {
					rpc.Respond(nil, errCatchingUp)
					continue
				}
				select {
				case t.rpcs <- rpc:
				case <-n.ctx.Done():
				}
			}
		}
	})
	return t
}

func asksForVote(rpc raft.RPC) bool {
	switch rpc.Command.(type) {
	case *raft.RequestVoteRequest, *raft.RequestPreVoteRequest, *raft.TimeoutNowRequest:
		return true
	}
	return false
}

var errCatchingUp = errors.New("this node is catching up and does not vote")

// RequestVote does not let a node count its own vote that may not vote for others.
func (t transport) RequestVote(id raft.ServerID, to raft.ServerAddress, req *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	if !t.n.mayVote() {
		return errCatchingUp
	}
	return t.NetworkTransport.RequestVote(id, to, req, resp)
}

// RequestPreVote keeps such a node from raising the term.
func (t transport) RequestPreVote(id raft.ServerID, to raft.ServerAddress, req *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	if !t.n.mayVote() {
		return errCatchingUp
	}
	return t.NetworkTransport.RequestPreVote(id, to, req, resp)
}

// Consumer returns the requests that Raft may see.
func (t transport) Consumer() <-chan raft.RPC { return t.rpcs }

// stream adapts the Network to Raft's transport.
type stream struct {
	listener
	n       *Node
	started <-chan struct{} // closed once Raft can say who the members are
}

// Accept returns the next connection of a member. A node that has a certificate of the cluster
// but is not a member is refused here, so removing a node needs no revocation list.
func (s stream) Accept() (net.Conn, error) {
	for {
		c, peer, err := s.network.Accept(s.kind)
		if err != nil || !s.running() {
			return nil, net.ErrClosed
		}
		if s.n.mayTalk(peer) {
			return raftConn{c, s.n, sync.OnceValue(func() (err error) {
				// A joining node knows no current addresses, and has no vote to protect.
				if !s.n.joining.Load() && s.n.peers.get(peer).at.IsZero() {
					_, err = s.n.greet(peer, s.n.addressOf(peer))
				}
				return err
			})}, nil
		}
		s.n.log.Warn("refused a Raft connection from a node that is not a member", "node", peer, "from", c.RemoteAddr().String())
		c.Close()
	}
}

// ServerAddr makes Raft dial and pool connections by node id. Addresses change before
// the log can record it, and a node that took over another's must not be counted twice.
func (s stream) ServerAddr(id raft.ServerID) (raft.ServerAddress, error) {
	if string(id) == s.n.dir.id {
		return raft.ServerAddress(s.network.Address()), nil // followers forward to it
	}
	return raft.ServerAddress(id), nil
}

// Dial connects to a member.
func (s stream) Dial(pool raft.ServerAddress, _ time.Duration) (net.Conn, error) {
	id := strings.TrimSuffix(string(pool), bulkPool)
	if !s.running() || !s.n.mayTalk(id) {
		return nil, net.ErrClosed
	}
	address := s.n.addressOf(id)
	if _, err := s.n.greet(id, address); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(s.n.ctx, rpcTime)
	defer cancel()
	c, err := s.network.Dial(ctx, address, s.kind)
	if err != nil {
		return nil, err
	}
	return &callerConn{Conn: raftConn{c, s.n, func() error { return nil }}, raft: s.n.raft}, nil
}

func (s stream) running() bool {
	return plain.SleepUntilWoken(s.n.ctx, math.MaxInt64, s.started) == nil
}
