package consensus

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/lpmos/lpmos/agent/plain"
)

func (n *Node) startRaft() error {
	rc := n.cfg.raftConfig(n.dir.id)
	logs, err := raft.NewLogCache(512, &fallbackLog{LogStore: n.disk.logs, snaps: n.disk.snaps})
	if err != nil {
		return fmt.Errorf("start raft: %w", err)
	}
	alone := votesAlone(n.disk.members, rc.LocalID)
	if alone {
		rc.HeartbeatTimeout, rc.ElectionTimeout = 2*rc.HeartbeatTimeout, 2*rc.ElectionTimeout // see below
	}
	// Even the only voter needs the preview: on a slow host, it would otherwise serve a half-replayed log.
	rc.NoSnapshotRestoreOnStart, err = n.preview()
	if err != nil {
		return err
	}
	var trans raft.Transport
	started := make(chan struct{})
	if n.cfg.Network != nil {
		n.transport = newTransport(n, rc, started)
		trans = n.transport
	} else {
		_, trans = raft.NewInmemTransport(raft.ServerAddress(n.dir.id))
	}
	n.raft, err = raft.NewRaft(rc, fsm{n}, logs, stableStore{n.disk.bolt, n.health}, n.disk.snaps, trans)
	if n.restoreErr != nil {
		// The library falls back to an older snapshot when it cannot read one. The
		// checksum was right, so this is one that we do not understand.
		if err == nil {
			err = n.raft.Shutdown().Error()
		}
		err = errors.Join(n.dir.notUnderstood(n.restoreErr), err)
	}
	if err != nil {
		return errors.Join(err, trans.(raft.WithClose).Close())
	}
	close(started)
	seen := make(chan raft.Observation, 1) // only wakes watchLeader, so more may be dropped
	n.raft.RegisterObserver(raft.NewObserver(seen, false, func(o *raft.Observation) bool {
		_, is := o.Data.(raft.LeaderObservation)
		return is
	}))
	n.wg.Go(func() { n.watchLeader(seen) })
	n.wg.Go(n.lead)
	if alone {
		// The only voter has no leader to wait for, and Raft stops waiting when its timeout is lowered.
		n.reconfigure(func(c *raft.ReloadableConfig) {
			c.HeartbeatTimeout, c.ElectionTimeout = n.cfg.Heartbeat, n.cfg.Heartbeat
		})
	}
	return nil
}

func votesAlone(c raft.Configuration, id raft.ServerID) bool {
	return len(c.Servers) > 0 && !slices.ContainsFunc(c.Servers, func(s raft.Server) bool { return s.Suffrage == raft.Voter && s.ID != id })
}

func (n *Node) isOnlyVoter() bool {
	return votesAlone(raft.Configuration{Servers: n.servers()}, raft.ServerID(n.dir.id))
}

func (n *Node) reconfigure(change func(*raft.ReloadableConfig)) {
	c := n.raft.ReloadableConfig()
	change(&c)
	if err := n.raft.ReloadConfig(c); err != nil {
		n.log.Error("failed to update the Raft configuration", "error", err)
	}
}

func (n *Node) stopRaft() {
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		_ = n.raft.Shutdown().Error() // it only waits, and is always nil
	}()
	select {
	case <-stopped:
	case <-n.brokenDown: // part of Raft may be blocked for good, see corrupted
		_ = plain.SleepUntilWoken(context.Background(), closeTimeout, stopped)
	}
}

// await waits for Raft's answer. A request that reaches Raft while it shuts down may never get one.
func (n *Node) await(f raft.Future) error {
	done := make(chan error, 1)
	go func() { done <- f.Error() }()
	select {
	case err := <-done:
		return err
	case <-n.ctx.Done():
		return cmp.Or(n.failure(), raft.ErrRaftShutdown)
	}
}
