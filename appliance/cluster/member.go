// Package cluster makes a node a member of its cluster. It creates or joins the cluster, admits
// other nodes, renews the node's certificate, and shares address pools with its peers.
package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/appliance/host/datadir"
	"github.com/lpmos/lpmos/appliance/trust"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/peernet"
	"github.com/lpmos/lpmos/consensus/roster"
)

const (
	// replayTime is how long a log of one node may take to be replayed.
	replayTime = time.Minute
	// majorityTime is how long a node waits for a majority before it serves what
	// was agreed on when it last ran.
	majorityTime = 5 * time.Second
	// stillWaiting is how often a node that has nothing to serve yet says so.
	stillWaiting = 30 * time.Second
	// retryTime is the pause between attempts to commit a command.
	retryTime = 2 * time.Second
)

// Member is this node in its cluster.
type Member struct {
	*consensus.Node
	Identity *trust.Identity
	Name     string // as configured, unless this process joined and was given another
	Founded  bool   // this process created the cluster

	network *peernet.TLS
	port    net.Listener // for other nodes
	listens net.Addr     // its address
	log     *slog.Logger

	opened   chan struct{} // closed once Node is set
	stop     context.CancelFunc
	watching sync.WaitGroup
	renewing sync.Mutex
}

// Open establishes the node's identity, opens its log, and waits until there is a state to serve.
// It takes over the listener, at which peers connect, and sets Dir, NodeID, Network and Join in c.
func Open(ctx context.Context, cfg config.Config, inv Invitation, listener net.Listener, c consensus.Config) (m *Member, err error) {
	m = &Member{port: listener, listens: listener.Addr(), log: c.Logger, opened: make(chan struct{})}
	_, err = trust.Load(cfg.DataDir)
	joinsAgain := err == nil && inv != Invitation{}
	if m.Identity, err = identify(ctx, &cfg, inv, listener, c); err != nil {
		return nil, errors.Join(err, listener.Close())
	}
	m.Name = cfg.Name
	if inv.AnyName {
		c.Name = cfg.Name
	}
	m.network = peernet.NewTLS(peernet.TLSConfig{Listener: listener, Address: cmp.Or(cfg.ClusterAddress, listener.Addr().String()), Cluster: m.Identity.Cluster, CA: m.Identity.CA,
		Certificate: m.Identity.Certificate, NodeOf: trust.NodeOf, Now: time.Now, Logger: c.Logger, QueueDelay: c.Heartbeat / 4})
	c.Dir, c.NodeID, c.Network = datadir.Raft(cfg.DataDir), m.Identity.Node, m.network
	// Only a cluster's founder starts a new log. Any other node without one waits for the cluster's: a
	// second log would split the cluster.
	c.Join = m.Identity.Founding() == nil
	c.Describe, c.Calls = m.withExpiry(c.Describe), m.withRenewal(c.Calls)
	if m.Node, err = consensus.Open(c); err != nil {
		if _, lostEntries := errors.AsType[*consensus.LostEntriesError](err); lostEntries {
			err = fmt.Errorf("%w; %s", err, datadir.RecoverAdvice(cfg.DataDir))
		}
		return nil, errors.Join(err, m.network.Close())
	}
	close(m.opened)
	// Older peers refuse a certificate that is out of date. KeepCertificate reports a failure.
	_ = m.renewIfDue(m.Now())
	var running context.Context
	running, m.stop = context.WithCancel(context.WithoutCancel(ctx))
	m.watching.Go(func() { m.watch(running) })
	if joinsAgain {
		err = m.joinAgain(ctx, cfg, inv)
	} else {
		err = m.awaitState(ctx)
	}
	if err != nil {
		return nil, errors.Join(err, m.Close())
	}
	return m, nil
}

// Close stops this node's part in the cluster.
func (m *Member) Close() error {
	m.stop()
	defer m.watching.Wait()
	return m.Node.Close()
}

// awaitState waits until this node has a state to serve, and finishes creating a new cluster.
func (m *Member) awaitState(ctx context.Context) error {
	if m.Identity.Founding() != nil {
		if err := m.readyWithin(ctx, replayTime); err != nil {
			return fmt.Errorf("failed to load the Raft log: %w", err)
		}
		if err := m.checkCluster(); err != nil {
			return err
		}
		record := fleet.Cluster{ID: m.Identity.Cluster, CACert: m.Identity.CA.Raw, Sealed: m.Identity.Founding()}
		if _, err := m.Propose(ctx, fleet.PutCluster{Cluster: record}); err != nil {
			return fmt.Errorf("failed to initialize the new cluster: %w", err)
		}
		if _, err := m.Propose(ctx, fleet.RaiseLevel{Level: fleet.Level}); err != nil { // there is no older node yet
			return fmt.Errorf("failed to enable the latest features in the new cluster: %w", err)
		}
		m.Founded = true
		return m.Identity.Founded()
	}
	for wait := majorityTime; ; wait = stillWaiting {
		err := m.readyWithin(ctx, wait)
		known := Record(m.Node).ID
		if err := m.checkCluster(); err != nil {
			return err
		}
		switch {
		case err == nil && known == "":
			return fmt.Errorf("this node's keys belong to cluster %s, but its Raft log does not belong to any cluster; restore the matching log, or also remove the trust directory to create a new cluster", m.Identity.Cluster)
		case err == nil:
			return nil
		case ctx.Err() != nil || !errors.Is(err, consensus.ErrNotReady):
			return fmt.Errorf("failed to load the Raft log: %w", err)
		case known != "" && m.Status().Removed: // watch logs it
			return nil
		case m.AwaitsEpoch():
			m.log.Info("waiting for the restore or recovery to revoke the old tokens and approvals", "problem", m.Status().Problem)
			continue
		case m.Status().Quorum && !m.HasCaughtUp():
			m.log.Info("receiving the cluster state; this can take a while over a slow link", "entries", m.Status().Applied)
			continue
		case !m.HasCaughtUp():
			// The beginning of the log is no state to serve: it has users and leases that have ended since.
		case known != "" && m.Status().Problem != "":
			m.log.Warn("serving the last known cluster state", "problem", m.Status().Problem)
			return nil
		case known != "" && m.Status().Quorum:
			m.log.Info("serving the last known cluster state while catching up")
			return nil
		case known != "":
			m.log.Warn(roster.Disconnected + "; serving the last known cluster state. " + roster.StillWorks)
			return nil
		}
		m.log.Info("waiting to receive the cluster state; this will not finish if this node was removed or the other nodes are permanently offline", "cluster", m.Identity.Cluster, "node", m.Identity.Node)
	}
}

// checkCluster refuses keys of one cluster with the log of another.
func (m *Member) checkCluster() error {
	if known := Record(m.Node).ID; known != "" && known != m.Identity.Cluster {
		return fmt.Errorf("this node's Raft log belongs to cluster %s, but its keys belong to cluster %s; restore the matching trust directory", known, m.Identity.Cluster)
	}
	return nil
}

func (m *Member) readyWithin(ctx context.Context, wait time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	return m.Ready(ctx)
}

// Record returns the cluster's id and keys as the log has them; zero if it has none yet.
func Record(n *consensus.Node) (record fleet.Cluster) {
	n.View(func(s *fleet.State) {
		if c := s.Cluster(); c != nil {
			record = *c
		}
	})
	return record
}

// Address is where peers reach this node.
func (m *Member) Address() string { return m.network.Address() }

// Joins returns the connections of nodes that ask to join, and the handler that answers them.
func (m *Member) Joins() (net.Listener, http.Handler) {
	server := newJoinServer(m, m.Identity, m.listens, m.log)
	server.port = m.port
	server.now = m.Now
	return m.network.Joins(), server
}

// Register records this node in the log, and raises the log's level once all nodes support it.
// It announces the record again whenever changed signals that its networks or addresses are different, until ctx ends.
func (m *Member) Register(ctx context.Context, record func() fleet.Node, changed <-chan struct{}) error {
	self := record()
	if err := announce(ctx, m.Node, self, m.log); err != nil {
		return err
	}
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return raiseLevel(ctx, m.Node, record, m.log) })
	group.Go(func() error { return m.announceChanges(ctx, self, record, changed) })
	return group.Wait()
}

func (m *Member) announceChanges(ctx context.Context, self fleet.Node, record func() fleet.Node, changed <-chan struct{}) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		}
		next := record()
		sameNetworks := slices.Equal(next.Networks, self.Networks) && slices.Equal(next.Unprobed, self.Unprobed)
		if sameNetworks && sameLeveledFields(next, self) && slices.Equal(next.BootURLs, self.BootURLs) && next.Address == self.Address {
			continue
		}
		self = next
		if err := announce(ctx, m.Node, self, m.log); err != nil {
			return err
		}
	}
}

// sameLeveledFields compares the fields that lower log levels do not store.
func sameLeveledFields(a, b fleet.Node) bool {
	return maps.EqualFunc(a.DHCPOptions, b.DHCPOptions, maps.Equal) && slices.Equal(a.Networks6, b.Networks6)
}

// announce commits this node's record, and retries until there is a majority.
func announce(ctx context.Context, cluster *consensus.Node, self fleet.Node, log *slog.Logger) error {
	logged := false
	for {
		_, err := cluster.Propose(ctx, fleet.PutNode{Node: self})
		switch {
		case err == nil || ctx.Err() != nil:
			return nil
		case fleet.ErrorCode(err) != "":
			return fmt.Errorf("failed to register this node: %w", err)
		case !logged:
			log.Warn("this node is not registered in the cluster yet", "err", err)
			logged = true
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(retryTime):
		}
	}
}

// raiseLevel switches the cluster to the newest rules once all nodes support them, after the last old
// one is upgraded or removed. A snapshot from an older node drops the nodes' levels, so this node then
// announces its own again.
func raiseLevel(ctx context.Context, cluster *consensus.Node, record func() fleet.Node, log *slog.Logger) error {
	logged := ""
	for {
		self := record()
		var at int
		var behind string
		var known *fleet.Node
		cluster.View(func(s *fleet.State) {
			at, behind, known = s.Level(), strings.Join(s.Behind(fleet.Level), ", "), s.Node(self.ID)
		})
		switch {
		case at >= fleet.Level && known != nil && !sameLeveledFields(*known, self): // the lower level has dropped them
			return announce(ctx, cluster, self, log)
		case at >= fleet.Level:
			return nil
		case known != nil && known.Level < fleet.Level:
			if err := announce(ctx, cluster, self, log); err != nil {
				return err
			}
		case behind == "":
			if _, err := cluster.Propose(ctx, fleet.RaiseLevel{Level: fleet.Level}); err == nil {
				log.Info("all nodes are upgraded; new features are now enabled", "level", fleet.Level)
				continue
			}
		case behind != logged:
			log.Info("some features are disabled until every node runs this version; upgrade these nodes, or remove any that are permanently offline", "nodes", behind)
			logged = behind
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(retryTime):
		}
	}
}
