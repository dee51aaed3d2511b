package consensus

import (
	"context"
	"errors"
	"math"
	"net"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lpmos/lpmos/consensus/peernet"
)

// rpcTime bounds one call of Raft to another node; sending a snapshot may take
// longer, by its size.
const rpcTime = 5 * time.Second

// transport is Raft's transport over a Network. It keeps a node that is catching up from
// voting: it may have voted and acknowledged entries before it lost its log.
type transport struct {
	*raft.NetworkTransport
	n    *Node
	rpcs chan raft.RPC
}

func newTransport(n *Node, rc *raft.Config, started <-chan struct{}) transport {
	t := transport{n: n, rpcs: make(chan raft.RPC)}
	t.NetworkTransport = raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream: stream{listener{n.cfg.Network, peernet.KindRaft}, n, started}, MaxPool: 3, Timeout: rpcTime, Logger: rc.Logger, ServerAddressProvider: &n.peers,
		// With pipelining, connection faults can leave a follower behind for good (hashicorp/raft
		// issue 612), and a leader whose disk hangs never steps down (issue 503).
		MaxRPCsInFlight: 1, MsgpackUseNewTimeFormat: true,
	})
	n.wg.Go(func() {
		for n.ctx.Err() == nil {
			select {
			case <-n.ctx.Done():
			case rpc := <-t.NetworkTransport.Consumer():
				if n.outdated.Load() || asksForVote(rpc) && !n.mayVote() {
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
	// Connecting may reveal that this node is outdated, so the check comes last.
	if err := t.NetworkTransport.RequestVote(id, to, req, resp); err != nil || t.n.mayVote() {
		return err
	}
	return errCatchingUp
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
		// A joining node knows no current addresses, and has no vote to protect.
		if at, _ := s.n.server(peer); !s.n.mayTalk(peer) {
			s.n.log.Warn("refused a Raft connection from a node that is not a member", "node", peer, "from", c.RemoteAddr().String())
		} else if s.n.joining.Load() || s.greeted(at) == nil {
			return c, nil
		}
		c.Close()
	}
}

// Dial connects to a member.
func (s stream) Dial(to raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	if !s.running() {
		return nil, net.ErrClosed
	}
	// After a swap of addresses, one node could otherwise be counted for two.
	for _, at := range s.n.servers() {
		if at.Address == to {
			if _, err := s.n.greet(string(at.ID), string(to)); err != nil {
				return nil, err
			}
		}
	}
	ctx, cancel := context.WithTimeout(s.n.ctx, timeout)
	defer cancel()
	return s.network.Dial(ctx, string(to), s.kind)
}

func (s stream) running() bool { return sleep(s.n.ctx, math.MaxInt64, s.started) }

func (s stream) greeted(at raft.Server) (err error) {
	if s.n.peers.get(string(at.ID)).at.IsZero() {
		_, err = s.n.greet(string(at.ID), string(at.Address))
	}
	return err
}
