package agents

import (
	"context"
	"errors"
	"time"

	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// cutOff is what machines are told by a node without a majority.
const cutOff = "this node cannot reach the rest of the cluster, so new installs cannot start until it reconnects; installs in progress continue"

const (
	maxChecking = 32              // concurrent leader checks: any client can trigger one
	checkTime   = 5 * time.Second // for the answer
)

// notReady reports whether err means that there is no majority, or that the leader's disk is full. The
// command may have been applied anyway.
func notReady(err error) bool {
	return errors.Is(err, consensus.ErrNotReady) || errors.Is(err, consensus.ErrUncertain) || errors.Is(err, consensus.ErrNoSpace)
}

// verify waits until this node has applied everything committed so far.
func (s *Server) verify(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, checkTime)
	defer cancel()
	select {
	case s.checking <- struct{}{}:
		defer func() { <-s.checking }()
	case <-ctx.Done():
		return consensus.ErrNotReady
	}
	if err := s.cfg.Cluster.Verify(ctx); err != nil {
		return errors.Join(consensus.ErrNotReady, err)
	}
	return nil
}

// lookUp looks up something that a machine refers to: a session, a task, a running install. A hit is
// trusted. After a miss it catches up with the leader and looks again, because the machine may have
// heard it from another node. An error means that it could not catch up.
func (s *Server) lookUp(ctx context.Context, look func(*fleet.State) bool) error {
	found := false
	s.cfg.Cluster.View(func(st *fleet.State) { found = look(st) })
	if found {
		return nil
	}
	if err := s.verify(ctx); err != nil {
		return err
	}
	s.cfg.Cluster.View(func(st *fleet.State) { look(st) })
	return nil
}

// isCutOff reports whether this node cannot reach a majority. It waits out an election.
func (s *Server) isCutOff(ctx context.Context) bool {
	return !s.cfg.Cluster.Status().Quorum && s.verify(ctx) != nil
}
