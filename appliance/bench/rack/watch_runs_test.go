package main

import (
	"context"
	"path"
	"strings"
	"sync"
	"time"

	"github.com/lpmos/lpmos/agent"
	"github.com/lpmos/lpmos/agent/share"
	"github.com/lpmos/lpmos/agent/wire"
)

// What a runWatcher logs.
const (
	fetchedRun  = "fetched a run from a neighbour"
	failedChunk = "could not use a chunk"
)

// fastChunk is the most that a runWatcher admits to have needed for a chunk. The node deals runs only above 30 MB/s
// per lane, which a busy host does not reach. With chunks of 1 MiB this is 42 MB/s.
const fastChunk = 25 * time.Millisecond

// runWatcher installs, and then logs the runs from neighbours of which several chunks are on the disk.
type runWatcher struct{ m *machine }

func (w runWatcher) Install(ctx context.Context, grant wire.Grant, allowed func() error, src agent.Source, report func(wire.Progress)) error {
	manifest, err := src.Manifest(ctx, grant.Plan.Image.Digest)
	if err != nil {
		return err
	}
	watched := &watchedSource{Source: src, m: w.m, names: manifest.Chunks, dealt: map[string]int{}, fetched: map[string]int{},
		lastRun: map[int]int{}}
	if err := w.m.Install(ctx, grant, allowed, watched, report); err != nil {
		return err
	}
	for _, length := range watched.runs() {
		if length > 1 {
			w.m.console.Printf("%s: %d chunks", fetchedRun, length)
		}
	}
	return nil
}

// watchedSource numbers the node's answers, and notes which of them each chunk was fetched by.
type watchedSource struct {
	agent.Source
	m     *machine
	names []string // of the image's chunks

	mu      sync.Mutex
	answers int
	dealt   map[string]int // by URL
	fetched map[string]int // by name, if its last fetch was from a neighbour; one that fails is not the last
	lastRun map[int]int    // the number of chunks, by lane
}

func (s *watchedSource) Next(ctx context.Context, req wire.NextRequest) (wire.NextResponse, error) {
	for _, bad := range req.Bad {
		s.m.console.Printf("%s: %+v", failedChunk, bad)
	}
	state := *req.Swarm
	s.mu.Lock()
	state.TookUS = min(state.TookUS, int64(s.lastRun[state.Lane])*fastChunk.Microseconds())
	s.mu.Unlock()
	req.Swarm = &state
	resp, err := s.Source.Next(ctx, req)
	if err != nil || len(resp.Fetch) == 0 {
		return resp, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.answers++
	first := resp.Fetch[0]
	run := append(resp.Run.After(first, s.names), first)
	s.lastRun[state.Lane] = len(run)
	for _, from := range run {
		s.dealt[from.URL] = s.answers
	}
	return resp, nil
}

func (s *watchedSource) Fetch(ctx context.Context, url string) (share.Body, error) {
	name, _, _ := strings.Cut(path.Base(url), "?")
	_, fromNeighbour := wire.NeighbourOf(url)
	s.mu.Lock()
	delete(s.fetched, name)
	if fromNeighbour {
		s.fetched[name] = s.dealt[url]
	}
	s.mu.Unlock()
	return s.Source.Fetch(ctx, url)
}

// runs counts the chunks that have come from neighbours, by answer.
func (s *watchedSource) runs() map[int]int {
	s.mu.Lock()
	defer s.mu.Unlock()
	lengths := map[int]int{}
	for _, answer := range s.fetched {
		lengths[answer]++
	}
	return lengths
}
