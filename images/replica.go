package images

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"golang.org/x/time/rate"
)

// Limits for replication.
const (
	DefaultBytesPerSecond = 100_000_000 // of copying in the background

	maxThrough = 32               // chunks fetched at once for machines that wait for them
	idlePause  = 10 * time.Minute // between scans when nothing is missing
)

// Peer is another node of the cluster, as far as images go.
type Peer struct {
	ID        string
	Region    string
	Reachable bool         // it answered recently; the others are not asked
	Client    *http.Client // speaks to this node and no other
	Base      string       // what its PeerHandler's paths, /x/chunk/… and /x/manifest/…, are appended to
	// Holds is how much of an image the peer last reported to have; nil if it has not reported.
	Holds func(digest string) Holding
}

// Want is an image that is to be on every node.
type Want struct {
	Digest      string
	Name        string // for people
	StoredBytes uint64 // of its chunks as they are stored; 0 when not known
}

// Priority orders the copying of images.
type Priority int

// The priorities, lowest first.
const (
	Background Priority = iota
	Planned             // a machine of this node has a task for the image
	Awaited             // that task is approved, so the copy is not throttled
)

// Fleet is what replication needs from the cluster.
type Fleet interface {
	// Peers are all other nodes, including unreachable ones.
	Peers() []Peer
	// Wanted are the images of the fleet's state, and those its open tasks
	// install. Whatever else a store holds is deleted, unless it is unregistered.
	Wanted() []Want
	// Priorities returns, by digest, the images to copy ahead of the rest. It is separate from Wanted because it
	// scans every machine, and health checks call Wanted every second while an image is missing.
	Priorities() map[string]Priority
	// Confirm returns nil when Wanted reflects everything the cluster had agreed on when Confirm was
	// called. A node that has just started, or is cut off, may have an old state in which new images
	// are not wanted yet.
	Confirm(ctx context.Context) error
}

// Limiter throttles copying in the background, in bytes; *rate.Limiter is one. It has to let 64
// KiB pass at once.
type Limiter interface {
	WaitN(ctx context.Context, n int) error
}

// ReplicatorOptions tune a Replicator. Store and Fleet are required.
type ReplicatorOptions struct {
	Store *Store
	Fleet Fleet
	// Self is the id of this node. Nodes that begin to copy together begin at
	// different places, so that they have something for each other.
	Self string
	// Region is this node's. Peers in other regions are asked last, and over more connections (replica_parts.go).
	Region string
	// BytesPerSecond bounds copying in the background; 0 means
	// DefaultBytesPerSecond, less than 0 no bound. What a machine waits for is
	// never slowed down.
	BytesPerSecond int
	// Limiter is used in place of BytesPerSecond if it is set.
	Limiter Limiter
	// Parallel is how many chunks are copied at once in the background; 0 means 4. A fast WAN link gets more.
	Parallel int
	// Stall is how long a peer may send nothing before the next is asked; 0 means 5 s.
	Stall time.Duration
	// Retry is the pause after a scan that left something missing; it doubles up to thirty times that.
	// 0 means 2 s.
	Retry time.Duration
	Now   func() time.Time // nil means time.Now
	Log   *slog.Logger     // nil discards
}

// Replicator keeps the store as the fleet wants it: it copies what is missing
// from other nodes, deletes what nobody wants any more, and gives machines what
// is not here yet by fetching it while they wait.
type Replicator struct {
	store   *Store
	fleet   Fleet
	opts    ReplicatorOptions
	limiter Limiter
	now     func() time.Time
	log     *slog.Logger

	wakePull, wakeForget chan struct{} // hold a token when there is something to do
	life                 context.Context
	end                  context.CancelFunc
	slots                chan struct{} // of maxThrough
	recent               recentChunks
	ledger               *ledger // nil until KeepUnknown

	mu       sync.Mutex
	flights  map[string]*flight    // by what is fetched
	running  sync.WaitGroup        // of the flights
	urgent   int                   // flights somebody waits for
	noUrgent chan struct{}         // closed while urgent is 0
	peers    map[string]*peerState // by id
	turn     int                   // spreads requests over peers that are alike
	nowhere  map[string]*absence   // by chunk: recently no peer had it
	waiting  map[string]waiting    // by digest: images that are incomplete
	unwanted map[string]unwanted   // by digest: imports the fleet does not know yet
	single   map[string]time.Time  // by digest: since when installs have waited for a second copy
}

// waiting is why an image is incomplete.
type waiting struct {
	why     string
	noSpace bool
}

// NewReplicator returns a replicator; Run makes it work. Its Handler works from
// now on.
func NewReplicator(opts ReplicatorOptions) *Replicator {
	opts.Parallel = cmp.Or(opts.Parallel, 4)
	opts.Stall = cmp.Or(opts.Stall, 5*time.Second)
	opts.Retry = cmp.Or(opts.Retry, 2*time.Second)
	r := &Replicator{
		store: opts.Store, fleet: opts.Fleet, opts: opts, limiter: opts.Limiter, now: opts.Now, log: opts.Log,
		wakePull: make(chan struct{}, 1), wakeForget: make(chan struct{}, 1),
		slots: make(chan struct{}, maxThrough), noUrgent: make(chan struct{}),
		flights: map[string]*flight{}, peers: map[string]*peerState{}, nowhere: map[string]*absence{},
		waiting: map[string]waiting{}, unwanted: map[string]unwanted{}, single: map[string]time.Time{},
	}
	if r.now == nil {
		r.now = time.Now
	}
	if r.log == nil {
		r.log = slog.New(slog.DiscardHandler)
	}
	if r.limiter == nil {
		bound := rate.Limit(cmp.Or(opts.BytesPerSecond, DefaultBytesPerSecond))
		if bound < 0 {
			bound = rate.Inf
		}
		r.limiter = rate.NewLimiter(bound, 4*pieceBytes)
	}
	close(r.noUrgent)
	r.life, r.end = context.WithCancel(context.Background())
	r.store.mu.Lock()
	r.store.onLoss = r.wake
	r.store.mu.Unlock()
	return r
}

// Run copies and deletes until ctx ends. When it returns nothing writes to the
// store any more on its account, and nothing more is fetched.
func (r *Replicator) Run(ctx context.Context) {
	var loops sync.WaitGroup
	loops.Go(func() { r.forgetLoop(ctx) })
	r.pullLoop(ctx)
	loops.Wait()
	r.settle() // so that an abandoned upload is still deleted after a restart
	r.mu.Lock()
	r.end() // under the lock: no flight begins after it
	r.mu.Unlock()
	r.running.Wait()
}

// Wake tells the replicator that the fleet's images have changed. It reads them at once: Run may be busy
// copying, and would take an import that is added and deleted meanwhile for one that is still to be added.
func (r *Replicator) Wake() {
	r.settle()
	r.wake()
}

// wake makes Run look again.
func (r *Replicator) wake() {
	for _, c := range []chan struct{}{r.wakePull, r.wakeForget} {
		select {
		case c <- struct{}{}:
		default:
		}
	}
}

// Waiting returns the reason, by digest, why each wanted image is still incomplete. Images being
// copied are not listed.
func (r *Replicator) Waiting() map[string]string {
	r.mu.Lock()
	defer r.mu.Unlock()
	out := make(map[string]string, len(r.waiting))
	for digest, w := range r.waiting {
		out[digest] = w.why
	}
	return out
}

// LacksSpace reports whether an image is incomplete because this node's disk is full.
func (r *Replicator) LacksSpace(digest string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.waiting[digest].noSpace
}

// pullLoop keeps scanning for missing data.
func (r *Replicator) pullLoop(ctx context.Context) {
	pause := r.opts.Retry
	for ctx.Err() == nil {
		sources := r.sources()
		whole, moved := r.pullAll(ctx)
		if whole || moved {
			pause = r.opts.Retry
		}
		switch {
		case whole:
			r.rest(ctx, r.wakePull, idlePause)
		case r.awaitSource(ctx, sources, pause):
			pause = r.opts.Retry
		default:
			pause = min(2*pause, 30*r.opts.Retry)
		}
	}
}

// rest waits for a while; true means that it was woken.
func (r *Replicator) rest(ctx context.Context, wake <-chan struct{}, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-wake:
		return true
	case <-timer.C:
	case <-ctx.Done():
	}
	return false
}

// pullAll goes once through all images. whole means that nothing is missing any
// more, moved that something arrived.
func (r *Replicator) pullAll(ctx context.Context) (whole, moved bool) {
	whole = true
	wanted := r.settle()
	r.dropWaiting(wanted)
	wanted = slices.Clone(wanted)
	priorities := r.fleet.Priorities()
	slices.SortStableFunc(wanted, func(a, b Want) int { return cmp.Compare(priorities[b.Digest], priorities[a.Digest]) })
	for _, w := range wanted {
		n, err := r.pull(ctx, w, priorities[w.Digest])
		moved = moved || n > 0
		if ctx.Err() != nil || len(r.wakePull) > 0 { // what is wanted may have changed
			return false, moved
		}
		r.explain(w, err)
		whole = whole && err == nil
	}
	if moved {
		r.settle() // saves the names of the new copies
	}
	return whole, moved
}

// settle returns the images that the fleet wants, and notes that it knows their imports.
func (r *Replicator) settle() []Want {
	before := r.store.stamped()
	wanted := r.fleet.Wanted()
	for _, w := range wanted {
		r.store.settle(w.Digest, before[w.Digest].stamp)
	}
	r.remember(wanted)
	return wanted
}

// explain keeps why an image is incomplete, and logs it once: figures in it change with
// every scan.
func (r *Replicator) explain(w Want, err error) {
	var full *SpaceError
	is := waiting{noSpace: errors.As(err, &full)}
	r.mu.Lock()
	was, waited := r.waiting[w.Digest]
	if err == nil {
		delete(r.waiting, w.Digest)
	} else {
		is.why = err.Error()
		r.waiting[w.Digest] = is
	}
	r.mu.Unlock()
	switch {
	case err != nil && (!waited || was.noSpace != is.noSpace):
		r.log.Warn("an image is incomplete on this node; will keep trying", "image", w.Name, "digest", w.Digest, "reason", is.why)
	case err == nil && waited:
		r.log.Info("an image is now complete on this node", "image", w.Name, "digest", w.Digest)
	}
}

// dropWaiting forgets what is noted of images that are no longer wanted.
func (r *Replicator) dropWaiting(wanted []Want) {
	r.mu.Lock()
	defer r.mu.Unlock()
	gone := func(digest string) bool {
		return !slices.ContainsFunc(wanted, func(w Want) bool { return w.Digest == digest })
	}
	maps.DeleteFunc(r.waiting, func(digest string, _ waiting) bool { return gone(digest) })
	maps.DeleteFunc(r.single, func(digest string, _ time.Time) bool { return gone(digest) })
}

// wants reports whether the fleet wants an image.
func (r *Replicator) wants(digest string) bool {
	return slices.ContainsFunc(r.fleet.Wanted(), func(w Want) bool { return w.Digest == digest })
}
