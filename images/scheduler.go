package images

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"net/url"
	"strings"
	"sync"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/images/swarm"
)

// Limits of the conversation about chunks.
const (
	maxFetch       = 8    // sources named in one answer: what an agent may have under way
	maxNeed        = 64   // chunks an agent may ask for at once, as wire.NextRequest says
	maxBad         = 64   // failures it may report at once
	strikes        = 3    // failures of one chunk at one source before it is given up
	retryMissingMS = 1000 // wait before asking again for a chunk that is nowhere yet
	maxTasks       = 8192 // tasks whose failures are remembered
	maxFailures    = 4096 // failures remembered of one task
)

// ErrBadRequest means that a NextRequest is invalid for its image.
var ErrBadRequest = errors.New("invalid chunk request")

// ErrSourceExhausted means that a chunk could not be fetched from any source.
var ErrSourceExhausted = errors.New("all download sources failed")

// Scheduler decides which chunk an installing machine fetches next and from where: from a neighbour that
// the swarm names, or from this node, which fetches what it lacks while the machine waits. What a machine
// holds and wants comes with each request, so a node that restarts, or another node, can go on.
type Scheduler struct {
	replica *Replicator
	swarms  *swarm.Tracker // nil: the node is the only source

	mu    sync.Mutex
	fails map[string]map[failure]int // by task
}

// failure is a chunk that could not be fetched from a source.
type failure struct {
	index  int
	source string // host of the URL
}

// NewScheduler returns a scheduler over what the replicator has and can get.
func NewScheduler(r *Replicator) *Scheduler {
	return &Scheduler{replica: r, fails: map[string]map[failure]int{}}
}

// Share lets machines serve each other. Call it before the first request.
func (s *Scheduler) Share(locate func(netip.Addr) swarm.Place, log *slog.Logger) *swarm.Tracker {
	s.swarms = swarm.NewTracker(locate, s.replica.store, log)
	return s.swarms
}

// Next answers the machine at an address. base is the URL under which this node's Handler is
// reached by it, for instance "http://10.77.0.1:80". The error is ErrBadRequest
// for a request that is invalid, ErrNotFound for an image the fleet does not
// know, ErrSourceExhausted or ErrCorrupt when a wanted chunk is unavailable from
// any node; these end the install. After ErrNotYet the machine asks again.
func (s *Scheduler) Next(ctx context.Context, base string, from netip.Addr, req wire.NextRequest) (wire.NextResponse, error) {
	m, err := s.replica.Manifest(ctx, req.Image)
	if err != nil {
		return wire.NextResponse{}, err
	}
	if err := checkRequest(m, req); err != nil {
		return wire.NextResponse{}, err
	}
	s.note(req, s.counting(m, req.Bad))
	if req.Swarm == nil { // such an agent knows no pieces
		return s.fromNode(ctx, base, m, req)
	}
	if s.swarms == nil {
		s.replica.store.preparePieces(m, req.Need)
		resp, err := s.fromNode(ctx, base, m, req)
		for i, source := range resp.Fetch {
			resp.Fetch[i].Pieces = s.replica.store.pieces(m.Chunks[source.Index])
		}
		return resp, err
	}
	answer, err := s.swarms.Next(ctx, from, m, req)
	if err != nil {
		return wire.NextResponse{}, fmt.Errorf("%w: %w", ErrBadRequest, err)
	}
	resp := wire.NextResponse{Lanes: answer.Lanes, Queue: answer.Queue, Stay: answer.Stay}
	if answer.Source == nil {
		return resp, nil
	}
	source := *answer.Source
	pieces := s.replica.store.pieces(m.Chunks[source.Index])
	if source.URL == "" {
		// These are likely to be dealt next, and the node's link should not wait for them.
		s.replica.store.preparePieces(m, req.Need)
		req.Need = []int{source.Index}
		own, err := s.fromNode(ctx, base, m, req)
		if own.Lanes = resp.Lanes; len(own.Fetch) == 0 {
			return own, err
		}
		source.URL, source.Pieces = own.Fetch[0].URL, pieces
	} else if pieces != nil {
		source.PiecesSum = pieces.Sum()
	}
	resp.Fetch, resp.Run = []wire.ChunkSource{source}, s.run(m, answer)
	return resp, nil
}

// counting returns the failures that count against a task: not those of neighbours or of this node's disk.
func (s *Scheduler) counting(m wire.Manifest, all []wire.BadChunk) (out []wire.BadChunk) {
	for _, bad := range all {
		// Wrong bytes may be the machine's memory, the network or this node's disk; only the last can be
		// checked from here. A chunk that was not here was on its way to the machine when something went
		// wrong, and is waited for.
		if _, neighbour := wire.NeighbourOf(bad.URL); !neighbour && s.replica.store.VerifyChunk(m.Chunks[bad.Index]) == nil {
			out = append(out, bad)
		}
	}
	return out
}

// fromNode names this node as the source of the needed chunks that it has or can get.
func (s *Scheduler) fromNode(ctx context.Context, base string, m wire.Manifest, req wire.NextRequest) (wire.NextResponse, error) {
	store := s.replica.store
	here := map[int]bool{}
	var lacking []string
	for _, index := range req.Need {
		if here[index] = store.HasChunk(m.Chunks[index]); !here[index] && len(lacking) < maxFetch {
			lacking = append(lacking, m.Chunks[index])
		}
	}
	offers := s.replica.offers(ctx, req.Image, lacking)
	resp := wire.NextResponse{Fetch: []wire.ChunkSource{}}
	for _, index := range req.Need {
		if len(resp.Fetch) == maxFetch {
			break
		}
		name := m.Chunks[index]
		source, err := s.pick(base, req.TaskID, index, name)
		switch {
		case err != nil:
			return wire.NextResponse{}, err
		case here[index] || offers[name].yes:
			resp.Fetch = append(resp.Fetch, wire.ChunkSource{Index: index, URL: source})
		case offers[name].final && store.state(name) == damaged:
			return wire.NextResponse{}, fmt.Errorf("no node has an intact copy of image chunk %d; import the image again: %w", index, ErrCorrupt)
		}
	}
	if len(resp.Fetch) == 0 && len(req.Need) > 0 {
		resp.RetryAfterMS = retryMissingMS
	}
	return resp, nil
}

// Forget drops what is remembered of a task that has ended.
func (s *Scheduler) Forget(taskID string) {
	if s.swarms != nil {
		s.swarms.Forget(taskID)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.fails, taskID)
}

// pick names the URL of a chunk, unless it failed there too often.
func (s *Scheduler) pick(base, task string, index int, name string) (string, error) {
	own := strings.TrimSuffix(base, "/") + "/chunk/" + name
	s.mu.Lock()
	failed := s.fails[task][failure{index, hostOf(own)}]
	s.mu.Unlock()
	if failed >= strikes {
		return "", fmt.Errorf("chunk %d failed to download %d times from %s: %w", index, failed, hostOf(own), ErrSourceExhausted)
	}
	return own, nil
}

// note counts failures, and forgives a chunk that has arrived since.
func (s *Scheduler) note(req wire.NextRequest, failed []wire.BadChunk) {
	s.mu.Lock()
	defer s.mu.Unlock()
	fails := s.fails[req.TaskID]
	for _, bad := range failed {
		if fails == nil {
			if len(s.fails) >= maxTasks {
				// Start over rather than grow without bound: it costs a few retries at most.
				clear(s.fails)
			}
			fails = map[failure]int{}
			s.fails[req.TaskID] = fails
		}
		f := failure{bad.Index, hostOf(bad.URL)}
		if _, known := fails[f]; known || len(fails) < maxFailures {
			fails[f]++
		}
	}
	if len(fails) == 0 {
		return
	}
	got := make(map[int]bool, len(req.Got))
	for _, index := range req.Got {
		got[index] = true
	}
	for f := range fails {
		if got[f.index] {
			delete(fails, f)
		}
	}
}

// checkRequest validates every index of a request against the manifest.
func checkRequest(m wire.Manifest, req wire.NextRequest) error {
	switch {
	case len(req.Need) > maxNeed:
		return fmt.Errorf("%w: %d chunks requested, but the limit is %d", ErrBadRequest, len(req.Need), maxNeed)
	case len(req.Bad) > maxBad:
		return fmt.Errorf("%w: %d failures reported, but the limit is %d", ErrBadRequest, len(req.Bad), maxBad)
	case len(req.Got) > len(m.Chunks):
		return fmt.Errorf("%w: %d chunks reported as received, but the image has %d", ErrBadRequest, len(req.Got), len(m.Chunks))
	}
	for _, index := range req.Got {
		if index < 0 || index >= len(m.Chunks) {
			return fmt.Errorf("%w: got: chunk %d is out of range (%d chunks)", ErrBadRequest, index, len(m.Chunks))
		}
	}
	for _, bad := range req.Bad {
		if bad.Index < 0 || bad.Index >= len(m.Chunks) || m.Chunks[bad.Index] == "" {
			return fmt.Errorf("%w: bad: chunk %d cannot be fetched", ErrBadRequest, bad.Index)
		}
	}
	for _, index := range req.Need {
		if index < 0 || index >= len(m.Chunks) {
			return fmt.Errorf("%w: need: chunk %d is out of range (%d chunks)", ErrBadRequest, index, len(m.Chunks))
		}
		if m.Chunks[index] == "" {
			return fmt.Errorf("%w: need: chunk %d contains only zeros and cannot be downloaded", ErrBadRequest, index)
		}
	}
	return nil
}

// hostOf is the host of a URL, empty if it is invalid.
func hostOf(raw string) string {
	u, err := url.Parse(raw)
	if err != nil {
		return ""
	}
	return u.Host
}
