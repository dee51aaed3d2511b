package cluster

import (
	"bytes"
	"crypto/tls"
	"io"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/appliance/trust"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/peernet"
)

// foreignTerm is a term that no cluster reaches by itself.
const foreignTerm = 1 << 40

// sendRaftCalls sends what an open Raft port acts on: calls 0 to 4, as Raft itself writes
// them. The caller checks their effect at the other end.
func sendRaftCalls(t *testing.T, through raft.StreamLayer, to string) {
	t.Helper()
	from := raft.NewNetworkTransport(through, 1, 2*time.Second, io.Discard)
	defer from.Close()
	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("evil"), Addr: []byte("127.0.0.1:1")}
	target := raft.ServerAddress(to)
	members := raft.Configuration{Servers: []raft.Server{{ID: "evil", Address: "127.0.0.1:1"}}}
	var failed int
	count := func(err error) {
		if err != nil {
			failed++
		}
	}
	count(from.RequestVote("x", target, &raft.RequestVoteRequest{RPCHeader: header, Term: foreignTerm, LastLogIndex: foreignTerm, LastLogTerm: foreignTerm, LeadershipTransfer: true}, &raft.RequestVoteResponse{}))
	count(from.RequestPreVote("x", target, &raft.RequestPreVoteRequest{RPCHeader: header, Term: foreignTerm}, &raft.RequestPreVoteResponse{}))
	count(from.AppendEntries("x", target, &raft.AppendEntriesRequest{RPCHeader: header, Term: foreignTerm, LeaderCommitIndex: foreignTerm}, &raft.AppendEntriesResponse{}))
	count(from.TimeoutNow("x", target, &raft.TimeoutNowRequest{RPCHeader: header}, &raft.TimeoutNowResponse{}))
	count(from.InstallSnapshot("x", target, &raft.InstallSnapshotRequest{RPCHeader: header, SnapshotVersion: 1, Term: foreignTerm, Leader: []byte("127.0.0.1:1"),
		LastLogIndex: foreignTerm, LastLogTerm: foreignTerm, Configuration: raft.EncodeConfiguration(members), ConfigurationIndex: 1, Size: 2}, &raft.InstallSnapshotResponse{}, bytes.NewReader([]byte("{}"))))
	t.Logf("%d of 5 calls failed for the stranger", failed)
}

// plainLayer is Raft over TCP, tlsLayer the same over TLS with any certificate.
type plainLayer struct{ net.Listener }

func (plainLayer) Dial(to raft.ServerAddress, limit time.Duration) (net.Conn, error) {
	return net.DialTimeout("tcp", string(to), limit)
}

type tlsLayer struct {
	net.Listener
	config *tls.Config
}

func (l tlsLayer) Dial(to raft.ServerAddress, limit time.Duration) (net.Conn, error) {
	return tls.DialWithDialer(&net.Dialer{Timeout: limit}, "tcp", string(to), l.config)
}

func loopback(t *testing.T) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// An open port does act on it, so the other tests are meaningful.
func TestAnOpenPortIsTakenOver(t *testing.T) {
	t.Parallel()
	port, err := raft.NewTCPTransport("127.0.0.1:0", nil, 1, 3*time.Second, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	defer port.Close()
	c := raft.DefaultConfig()
	c.LocalID, c.LogOutput = "n1", io.Discard
	store := raft.NewInmemStore()
	node, err := raft.NewRaft(c, &raft.MockFSM{}, store, store, raft.NewInmemSnapshotStore(), port)
	if err != nil {
		t.Fatal(err)
	}
	defer node.Shutdown()
	node.BootstrapCluster(raft.Configuration{Servers: []raft.Server{{ID: "n1", Address: port.LocalAddr()}}})
	testkit.Until(t, "it leads", func() bool { return node.State() == raft.Leader })
	sendRaftCalls(t, plainLayer{loopback(t)}, string(port.LocalAddr()))
	if term := node.CurrentTerm(); term < foreignTerm {
		t.Errorf("the term is %d: what is sent has no effect even on an open port", term)
	}
}

// The same, sent to the port of real nodes, plain and over TLS with every
// certificate an unknown client can have: nothing changes.
func TestNakedRaftRPC(t *testing.T) {
	t.Parallel()
	testkit.Slow(t)
	n1 := mustEnter(t, memberConfig(t.TempDir(), "n1"), Invitation{})
	n2 := mustEnter(t, memberConfig(t.TempDir(), "n2"), n1.invite(t))
	n1.sees(t, "n1", "n2")
	other, err := trust.Found(t.TempDir(), "", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	type at struct {
		term   uint64
		leader string
		nodes  int
	}
	look := func(m *testMember) at {
		st := m.Status()
		a := at{term: st.Term, leader: st.Leader}
		m.View(func(s *fleet.State) { a.nodes = len(s.Nodes()) })
		return a
	}
	var sent sync.WaitGroup // together, since most calls wait for a timeout
	for _, m := range []*testMember{n1, n2} {
		before := look(m)
		address := m.network.Address()
		raftOnly := []string{string(peernet.KindRaft)}
		for name, through := range map[string]func(net.Listener) raft.StreamLayer{
			"plain": func(l net.Listener) raft.StreamLayer { return plainLayer{l} },
			"TLS": func(l net.Listener) raft.StreamLayer {
				return tlsLayer{l, &tls.Config{InsecureSkipVerify: true, NextProtos: raftOnly}}
			},
			"another cluster's": func(l net.Listener) raft.StreamLayer {
				return tlsLayer{l, &tls.Config{InsecureSkipVerify: true, NextProtos: raftOnly, Certificates: []tls.Certificate{*other.Certificate()}}}
			},
			"as one that may join": func(l net.Listener) raft.StreamLayer {
				return tlsLayer{l, &tls.Config{InsecureSkipVerify: true, NextProtos: []string{string(peernet.KindJoin)}}}
			},
		} {
			layer := through(loopback(t))
			sent.Go(func() {
				sendRaftCalls(t, layer, address)
				if after := look(m); after != before {
					t.Errorf("%s, %s: it was %+v and is %+v", m.cfg.Name, name, before, after)
				}
			})
		}
	}
	sent.Wait()
	// Both still commit.
	inv := n2.invite(t)
	if inv.Token == "" {
		t.Error("no token is given any more")
	}
	n1.sees(t, "n1", "n2")
}
