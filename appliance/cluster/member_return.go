package cluster

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/peernet"
)

const (
	// callTime is how long a new node listens for calls of a cluster. Members call twice a second, and
	// TCP repeats a lost attempt after one.
	callTime = 1500 * time.Millisecond
	// watchEvery is how often a node checks whether it was removed or misses a peer.
	watchEvery = time.Second
)

// ErrMustJoin means that starting the node again will not help: a person has to join it to its cluster.
var ErrMustJoin = errors.New("this node must rejoin its cluster")

// checkNotExpected refuses to create a cluster at an address where another one looks for a member,
// as it does after the member's disk was replaced.
func checkNotExpected(ctx context.Context, cfg config.Config, listener net.Listener) error {
	isDefault := slices.ContainsFunc(config.Keys, func(k config.Key) bool { return k.Name == "cluster_listen" && k.Default() == cfg.ClusterListen })
	tcp, ok := listener.(*net.TCPListener)
	if !ok || cfg.ClusterAddress == "" && (isDefault || strings.HasSuffix(cfg.ClusterListen, ":0")) {
		return nil // no other host knows this address
	}
	if err := tcp.SetDeadline(time.Now().Add(callTime)); err != nil {
		return fmt.Errorf("cluster_listen: %w", err)
	}
	for {
		conn, err := tcp.AcceptTCP()
		if errors.Is(err, os.ErrDeadlineExceeded) {
			return cmp.Or(ctx.Err(), tcp.SetDeadline(time.Time{}))
		}
		if err != nil {
			return fmt.Errorf("cluster_listen: %w", err)
		}
		if isMemberCall(ctx, conn) {
			// The service has to stop first: it would create a cluster as soon as the calls end.
			return fmt.Errorf("%w: %s is empty, but the node at %s expects a member at %s, so no new cluster was created. "+
				"If the disk was replaced, stop the service on this host (systemctl stop lpmos), run lpmos node remove %s and lpmos node token on the other node, "+
				"then run the printed lpmos up --join command on this host. To create a separate cluster, use a different cluster_listen address",
				ErrMustJoin, cfg.DataDir, conn.RemoteAddr().(*net.TCPAddr).IP, conn.LocalAddr(), cfg.Name)
		}
	}
}

// isMemberCall reports whether the caller asks for a protocol of members, and hangs up.
func isMemberCall(ctx context.Context, conn net.Conn) (is bool) {
	defer conn.Close()
	ctx, cancel := context.WithTimeout(ctx, callTime/3)
	defer cancel()
	server := tls.Server(conn, &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		is = slices.Contains(hello.SupportedProtos, string(peernet.KindCall)) || slices.Contains(hello.SupportedProtos, string(peernet.KindRaft))
		return nil, errors.ErrUnsupported
	}})
	_ = server.HandshakeContext(ctx) // it cannot succeed without keys
	return is
}

// joinAgain starts a node that was invited although it has the cluster's keys. Only the others
// know whether it is still a member.
func (m *Member) joinAgain(ctx context.Context, cfg config.Config, inv Invitation) error {
	// The node that refuses may be behind the others, so give a leader time to call.
	refused := consensus.NotMember(m.Introduce(inv.Address)) && m.readyWithin(ctx, majorityTime) != nil
	if !refused {
		if err := m.awaitState(ctx); err != nil {
			return err
		}
	}
	switch st := m.Status(); {
	case refused || st.Removed:
		return fmt.Errorf("%w: %s was removed, and its old data cannot be reused. Delete the contents of %s and run this command again; the join token was not used", ErrMustJoin, cfg.Name, cfg.DataDir)
	case st.Quorum:
		m.log.Info("this node is already a cluster member; ignoring the join token", "cluster", m.Identity.Cluster, "node", m.ID())
	default:
		m.log.Warn("cannot confirm this node's membership with a leader; starting without the join token. See lpmos node status", "asked", inv.Address)
	}
	return nil
}

// watch logs this node's removal, and searches for peers while some are missing.
func (m *Member) watch(ctx context.Context) {
	var told, warned bool
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(watchEvery):
		}
		st := m.Status()
		if st.Removed && !told {
			m.log.Error(st.Problem)
		}
		told = st.Removed
		if !missesPeer(st) {
			continue
		}
		if err := m.search(ctx); err != nil && ctx.Err() == nil && !warned {
			m.log.Info("cannot search the network for missing nodes; if all nodes have new addresses, run lpmos node introduce ADDRESS", "reason", err)
			warned = true
		}
	}
}
