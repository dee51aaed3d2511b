package consensus

import (
	"context"
	"errors"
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
	rpcs chan raft.RPC
}

func newTransport(n *Node, rc *raft.Config, started <-chan struct{}) transport {
	t := transport{rpcs: make(chan raft.RPC)}
	t.NetworkTransport = raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream: stream{listener{n.cfg.Network, peernet.KindRaft}, n, started}, MaxPool: 3, Timeout: rpcTime, Logger: rc.Logger,
		// With pipelining, connection faults can leave a follower behind for good (hashicorp/raft
		// issue 612), and a leader whose disk hangs never steps down (issue 503).
		MaxRPCsInFlight: 1, MsgpackUseNewTimeFormat: true,
	})
	n.wg.Go(func() {
		for n.ctx.Err() == nil {
			select {
			case <-n.ctx.Done():
			case rpc := <-t.NetworkTransport.Consumer():
				if asksForVote(rpc) && n.joining.Load() {
					rpc.Respond(nil, errors.New("this node is catching up and does not vote"))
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
	select {
	case <-s.started:
	case <-s.n.ctx.Done():
		return nil, net.ErrClosed
	}
	for {
		c, peer, err := s.network.Accept(s.kind)
		if err != nil || s.n.mayTalk(peer) {
			return c, err
		}
		s.n.log.Warn("refused a Raft connection from a node that is not a member", "node", peer, "from", c.RemoteAddr().String())
		c.Close()
	}
}

// Dial connects to another node.
func (s stream) Dial(to raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(s.n.ctx, timeout)
	defer cancel()
	return s.network.Dial(ctx, string(to), s.kind)
}
