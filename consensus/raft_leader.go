package consensus

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/roster"
)

// leaderView is the leader as far as this node knows.
type leaderView struct {
	mu      sync.Mutex
	id      raft.ServerID
	address raft.ServerAddress
	lostAt  time.Time // zero while there is a leader
	changed chan struct{}
}

func newLeaderView() *leaderView {
	return &leaderView{lostAt: time.Now(), changed: make(chan struct{})}
}

func (v *leaderView) set(address raft.ServerAddress, id raft.ServerID) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.id == id && v.address == address {
		return
	}
	if id == "" {
		v.lostAt = time.Now()
	} else {
		v.lostAt = time.Time{}
	}
	v.id, v.address = id, address
	close(v.changed)
	v.changed = make(chan struct{})
}

// now returns the leader, if any, and a channel that is closed when it changes.
func (v *leaderView) now() (id raft.ServerID, address raft.ServerAddress, changed <-chan struct{}) {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.id, v.address, v.changed
}

// lost returns when the leader was lost, or zero while there is one.
func (v *leaderView) lost() time.Time {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.lostAt
}

func (n *Node) watchLeader(seen <-chan raft.Observation) {
	defer n.leader.set("", "")
	for n.ctx.Err() == nil {
		n.leader.set(n.raft.LeaderWithID())
		select {
		case <-seen:
		case <-n.ctx.Done():
		}
	}
}

const (
	// retryPause is the pause before the same leader is asked again.
	retryPause = 50 * time.Millisecond
	// leaderlessLimit is how long the cluster may be without a leader before commands are refused at once.
	leaderlessLimit = 3 * time.Second
	// handOverTries is how often a leader tries to hand over. A try takes up to two election timeouts.
	handOverTries = 3
)

// retry repeats try, through elections, until it succeeds, a rule refuses it, or there is no point in waiting.
func (n *Node) retry(ctx context.Context, try func(leader raft.ServerID, address string) error) error {
	for {
		id, address, changed := n.leader.now()
		err := errors.New("there is no leader")
		if id != "" {
			if err = try(id, string(address)); err == nil || fleet.ErrorCode(err) != "" || isClockError(err) {
				return err
			}
		}
		if errors.Is(err, ErrNoSpace) && n.voters() == 1 {
			return err // no other node can take over
		}
		if why := n.unavailable(); why != nil {
			return why
		}
		if plain.SleepUntilWoken(ctx, retryPause, changed) != nil {
			return notReady(fmt.Errorf("%w: %w", err, ctx.Err()))
		}
	}
}

// unavailable returns the reason why there is no point in waiting for a leader, or nil.
func (n *Node) unavailable() error {
	switch {
	case n.ctx.Err() != nil:
		return notReady(n.whyStopped())
	case !n.isLeaderless():
		return nil
	case errors.Is(n.health.state(), ErrNoSpace):
		return ErrNoSpace
	case errors.Is(n.health.state(), errHangs):
		return CutOffError{"The disk that holds this node's data directory is not responding. Look for disk errors with sudo dmesg."}
	}
	return CutOffError{cmp.Or(n.wayOut(), "The voters have not elected a leader yet. "+electionAdvice+" "+roster.StillWorks)}
}

// lead prepares this node for each term in which it is elected.
func (n *Node) lead() {
	for {
		select {
		case <-n.ctx.Done():
			return
		case elected := <-n.raft.LeaderCh():
			if elected {
				n.beginTerm(n.raft.CurrentTerm())
			} else {
				n.setReady(false)
			}
		}
	}
}

// beginTerm makes a new leader ready once it has applied all that its predecessors committed.
func (n *Node) beginTerm(term uint64) {
	if n.await(n.raft.Barrier(0)) != nil || n.failure() != nil {
		return
	}
	// Keep trying: the only voter of a cluster is not elected a second time.
	for err := n.raiseEpoch(); err != nil; err = n.raiseEpoch() {
		n.log.Error("this node cannot act as leader until it starts a new epoch", "error", err)
		if plain.Sleep(n.ctx, time.Second) != nil || n.raft.State() != raft.Leader {
			return
		}
	}
	n.stayFor(n.cfg.SettleAfter) // its predecessor may be shutting down, or opStay may be on its way
	n.leading.Store(term)
	n.caughtUp()
	n.log.Info("this node is now the cluster leader", "term", term)
	n.wg.Go(func() {
		if _, err := n.commit(n.ctx, fleet.NoteLeader{NodeID: n.dir.id, Name: n.cfg.Name, Term: term}); err != nil && n.ctx.Err() == nil {
			n.log.Warn("failed to record the leader change", "error", err)
		}
		if n.Leads() {
			n.setReady(true)
		}
	})
}

// Leads reports whether this node is the leader and has applied all entries of earlier terms.
func (n *Node) Leads() bool {
	return n.raft.State() == raft.Leader && n.raft.CurrentTerm() == n.leading.Load()
}

// handOver transfers leadership to the named node, or to any that has caught up.
// The library allows it one election timeout, which a busy machine may miss. After that it refuses
// further tries until its call to the other node has returned, so those do not count.
func (n *Node) handOver(id string) (err error) {
	n.handingOver.Add(1)
	defer n.handingOver.Add(-1)
	transfer := n.raft.LeadershipTransfer
	if s, ok := n.server(id); ok {
		transfer = func() raft.Future { return n.raft.LeadershipTransferToServer(s.ID, s.Address) }
	}
	// The limit keeps a dead node from holding up a shutdown, or writes for one call after another.
	ctx, cancel := context.WithTimeout(n.ctx, 2*handOverTries*n.cfg.Heartbeat)
	defer cancel()
	for tries := 0; tries < handOverTries; {
		if err = n.await(transfer()); err == nil || n.raft.State() != raft.Leader {
			return nil
		}
		if !errors.Is(err, raft.ErrLeadershipTransferInProgress) {
			tries++
		} else if plain.Sleep(ctx, retryPause) != nil {
			return fmt.Errorf("timed out waiting for the other node: %w", err)
		}
	}
	return err
}
