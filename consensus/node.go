package consensus

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// Node is one member of the cluster.
type Node struct {
	cfg Config
	log *slog.Logger

	dir    *dataDir
	disk   *disk
	health *diskHealth
	raft   *raft.Raft

	// mu guards the state and lets readers in between entries. The locks of
	// progress and feed are taken inside it, in this order.
	mu         sync.RWMutex
	state      *fleet.State  // what readers see
	next       *fleet.State  // the state machine's, while readers see a preview (log_replay.go); otherwise nil
	moved      chan struct{} // closed and replaced whenever the state machine advances
	ready      chan struct{} // closed while the state holds every committed command
	broken     error
	restoreErr error
	progress   *progress
	feed       *feed

	unsaved     atomic.Int64 // bytes applied since the last snapshot
	lastSaved   atomic.Int64 // size of that snapshot
	snapshotDue chan struct{}
	tail        *tail

	snapshotFailure atomic.Pointer[error] // of the last attempt

	gate     sync.Mutex // guards closing and additions to inFlight
	closing  bool
	inFlight sync.WaitGroup
	queue    chan proposal
	waiters  waiters
	deferred *deferred
	clocks   *clocks

	transport   transport    // unset without a network
	followers   followers    // who accepts this node as leader (verify_voters.go)
	handingOver atomic.Int32 // transfers of the leadership that are under way

	staysUntil atomic.Pointer[time.Time] // see stayFor; set whenever this node begins to lead

	leader   *leaderView
	joining  atomic.Bool   // the node is still catching up and must not vote
	copied   atomic.Bool   // its directory is a copy, of unknown age so far (data_history.go)
	outdated atomic.Bool   // a peer has seen it further; it stays out of Raft until it is demoted
	epochDue atomic.Bool   // the next entry has to raise the epoch (restore_epoch.go)
	leading  atomic.Uint64 // the term in which this node leads and has applied all earlier entries

	caller     *http.Client // nil without a network
	callServer http.Server
	peers      peers
	transfers  transfers
	splits     splits
	past       past
	checkpoint atomic.Pointer[checkpoint]
	changing   chan struct{} // full while the leader changes the members
	news       news
	metrics    metrics

	ctx        context.Context // ends when the node closes or fails
	stop       context.CancelFunc
	failed     chan error
	brokenDown chan struct{} // closed when broken is set
	wg         sync.WaitGroup
	closeOnce  func() error
}

// Open opens the data directory, makes it a cluster of one if it is new and
// Config.Join does not say otherwise, and starts the node. The state is complete
// once Ready returns; until then readers see the newest that this node has.
//
// ErrInUse, ErrNewer and ErrCorrupt say why a directory cannot be opened; it is then left unchanged. A
// cluster member with a damaged log gets a new copy from the others (see data_quarantine.go), and a cluster's only node
// repairs damage that has cost no entry (see data_repair.go).
func Open(cfg Config) (*Node, error) {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return nil, err
	}
	// The directory first: nobody else may write what we are about to read.
	dir, err := openDir(cfg.Dir, cfg.NodeID)
	if err != nil {
		return nil, err
	}
	n := &Node{
		cfg: cfg, log: cfg.Logger, dir: dir,
		state: fleet.NewState(), moved: make(chan struct{}), ready: make(chan struct{}),
		progress: newProgress(), feed: newFeed(cfg.RingEvents),
		snapshotDue: make(chan struct{}, 1), tail: newTail(cfg.TrailingEntries),
		queue: make(chan proposal, maxBatch), leader: newLeaderView(), changing: make(chan struct{}, 1),
		failed: make(chan error, 1), brokenDown: make(chan struct{}),
	}
	n.ctx, n.stop = context.WithCancel(context.Background())
	n.clocks = newClocks(cfg.Monotonic)
	n.closeOnce = sync.OnceValue(n.close)
	n.health = &diskHealth{dir: dir.path, deadline: writeDeadline, free: freeBytes, failed: n.cannotStore, stop: n.ctx.Done()}
	if cfg.Network != nil {
		n.caller = newCaller(cfg.Network)
	}
	if err := n.start(); err != nil {
		n.stop()
		if n.disk != nil {
			err = errors.Join(err, n.disk.bolt.Close())
		}
		return nil, errors.Join(err, dir.close())
	}
	return n, nil
}

func (n *Node) start() (err error) {
	if n.disk, err = n.openOrRefill(); err != nil {
		return err
	}
	n.disk.logs = logStore{n.disk.bolt, n.health, &n.metrics.fsync, n.corrupted}
	n.joining.Store(n.disk.joining)
	n.epochDue.Store(n.dir.has(epochFile))
	if n.deferred, err = openDeferred(n.dir); err != nil {
		return err
	}
	if n.cfg.Network != nil {
		n.openHistory()
	}
	if err := n.startRaft(); err != nil {
		return err
	}
	n.noteSnapshot()
	n.wg.Go(n.maintain)
	n.wg.Go(n.sendProposals)
	n.watchSpace()
	n.every(watchSpaceEvery, n.watchSpace)
	n.every(n.cfg.ProgressInterval, n.flushProgress)
	n.every(time.Second, n.proposeDeferred)
	if n.cfg.Network != nil {
		n.serveCalls()
		n.every(time.Second, n.watchClock)
		n.every(pollEvery, n.pollPeers)
		n.every(pollEvery, func() { // apart from the polls, which must not wait for a node to catch up
			n.regainVote()
			n.becomeReady()
		})
		n.every(splitCheckEvery, n.lookForSplit)
		n.every(time.Second, func() { _ = n.saveProgress(false) }) // a failing disk is reported by the log's own writes
		n.every(checkpointEvery, n.proposeCheckpoint)
		n.every(liveEvery, n.sendLive)
		n.every(min(time.Second, n.cfg.SettleAfter/2+time.Millisecond), n.reconcileMembers)
	}
	return nil
}

// every calls f in the background, with a pause before each call, until the node stops.
func (n *Node) every(pause time.Duration, f func()) {
	n.wg.Go(func() {
		for plain.Sleep(n.ctx, pause) == nil {
			f()
		}
	})
}

// maintain takes snapshots when they are due, and stops Raft when the node stops.
func (n *Node) maintain() {
	timer := time.NewTimer(n.untilFirstSnapshot())
	defer timer.Stop()
	for {
		select {
		case <-n.snapshotDue:
			timer.Reset(n.saveAndSchedule())
		case <-timer.C:
			timer.Reset(n.saveAndSchedule())
		case <-n.ctx.Done():
			n.feed.close()
			n.stopRaft()
			return
		}
	}
}

func (n *Node) setReady(ready bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if was := isClosed(n.ready); ready && !was {
		close(n.ready)
	} else if was && !ready {
		n.ready = make(chan struct{})
	}
}

func (n *Node) whenReady() <-chan struct{} {
	n.mu.RLock()
	defer n.mu.RUnlock()
	return n.ready
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// Ready waits until the node can take commands and its state holds every
// command that was ever acknowledged.
func (n *Node) Ready(ctx context.Context) error {
	select {
	case <-n.whenReady():
	case <-n.ctx.Done():
	case <-ctx.Done():
		return fmt.Errorf("%w: %w", ErrNotReady, ctx.Err())
	}
	if n.ctx.Err() != nil {
		return n.whyStopped()
	}
	return nil
}

// cannotStore stops the node when its log cannot be written. The library would
// stand for election on the same disk and panic over it.
func (n *Node) cannotStore(err error) { n.fail(fmt.Errorf("%w: %w", ErrStorage, err)) }

func (n *Node) fail(err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.breakdown(err)
}

// corrupted stops the node over a damaged entry and never returns, because Raft would panic over an
// error. At its next start the node gets a new copy of the log from the others.
func (n *Node) corrupted(err error) {
	n.fail(err)
	select {}
}

// Failed gives the reason if the node has to stop: an entry of a kind it does
// not know, a rule that panicked, a log that cannot be written. The program
// should end then.
func (n *Node) Failed() <-chan error { return n.failed }

func (n *Node) failure() error {
	n.mu.RLock()
	defer n.mu.RUnlock()
	return n.broken
}

// View lets f read the state. It blocks changes, so f must be quick and must not call the node. Values
// may be kept but not modified.
func (n *Node) View(f func(s *fleet.State)) {
	n.mu.RLock()
	defer n.mu.RUnlock()
	f(n.state)
}

// Watch resumes after index since. After ErrTooOld, use SnapshotAndWatch.
func (n *Node) Watch(since uint64) (*Watcher, error) {
	n.mu.RLock()
	defer n.mu.RUnlock()
	return n.feed.watch(since, n.state.Index())
}

// SnapshotAndWatch lets f read the state like View, and follows everything that
// happens after it.
func (n *Node) SnapshotAndWatch(f func(s *fleet.State)) *Watcher {
	n.mu.RLock()
	defer n.mu.RUnlock()
	// Watch first, so that live progress that arrives while f reads is not lost.
	w := n.feed.follow()
	f(n.state)
	return w
}

// ID is the node's id, the same at every start.
func (n *Node) ID() string { return n.dir.id }

// Stats are figures for the health page and for tests of tuning.
func (n *Node) Stats() map[string]any {
	n.mu.RLock()
	index := n.state.Index()
	n.mu.RUnlock()
	events, watchers := n.feed.count()
	stats := map[string]any{
		"node_id": n.dir.id, "role": n.raft.State().String(), "term": n.raft.CurrentTerm(),
		"index": index, "log_index": n.raft.LastIndex(), "ring_events": events, "watchers": watchers,
	}
	if fi, err := os.Stat(n.disk.path); err == nil {
		stats["log_bytes"] = fi.Size()
	}
	if list, err := n.disk.snaps.List(); err == nil && len(list) > 0 {
		stats["snapshot_index"], stats["snapshot_bytes"] = list[0].Index, list[0].Size
	}
	return stats
}

// Close stops the node. Everything acknowledged is on disk already. It saves the last second of progress,
// takes a snapshot and unlocks the directory. It may be called again.
func (n *Node) Close() error {
	return n.closeOnce()
}

// closeTimeout bounds each step of closing that depends on other nodes or on a broken disk.
const closeTimeout = 3 * time.Second

func (n *Node) close() error {
	// Commands in flight finish, each within its own timeout. New ones are refused.
	n.gate.Lock()
	n.closing = true
	n.gate.Unlock()
	n.inFlight.Wait()
	if n.unavailable() == nil {
		ctx, cancel := context.WithTimeout(n.ctx, closeTimeout)
		defer cancel()
		if err := n.flush(ctx); err != nil {
			n.log.Warn("could not record the latest progress", "error", err)
		}
		if n.raft.State() == raft.Leader && n.voters() > 1 {
			if err := n.handOver(""); err != nil {
				n.log.Info("could not transfer leadership", "reason", err)
			}
		}
	}
	n.saveAtStop()
	n.stop()
	var err error
	if n.cfg.Network != nil {
		err = n.cfg.Network.Close() // first, because the server waits for its listener
		n.callServer.Close()
		defer n.caller.CloseIdleConnections()
	}
	n.wg.Wait()
	if n.cfg.Network != nil {
		_ = n.saveProgress(n.failure() == nil) // as in start
	}
	// The lock goes last, so that the next process finds everything at rest.
	if err := errors.Join(err, n.disk.bolt.Close(), n.dir.close()); err != nil {
		return fmt.Errorf("close node: %w", err)
	}
	return nil
}
