package install

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"runtime/debug"
	"sync"
	"time"

	"github.com/lpmos/lpmos/agent/share"
	"github.com/lpmos/lpmos/agent/wire"
)

// workers is how many chunks are inflated, verified and written at once: one for each core, and those that
// wait for the disk.
func workers() int { return affordable(min(runtime.NumCPU()+writers, 16), 10*mib, 5) }

// backlog is how many received chunks can wait for a worker. They keep the link busy while the disk
// flushes, or while a part of the image inflates slowly.
func backlog() int { return affordable(32, chunkBytes, 16) }

// affordable returns how many of n things of a size fit into one of so many parts of the memory, at least 2.
func affordable(n int, size, parts int64) int {
	return int(min(int64(n), max(2, debug.SetMemoryLimit(-1)/parts/size)))
}

// Threads is the GOMAXPROCS that an install needs. With one thread for each core, the workers take them
// all, and Go attends to the network and the disk only every 10 ms.
func Threads() int { return max(runtime.NumCPU(), workers()+readers+2) }

// Source is the node as an install sees it. An error that wraps a
// *wire.TaskError is final; after any other the call is repeated, for as long
// as the context lives.
type Source interface {
	// Manifest returns the manifest of an image.
	Manifest(ctx context.Context, digest string) (wire.Manifest, error)
	// Next tells the node what is here and what is missing, and asks where to
	// fetch.
	Next(ctx context.Context, req wire.NextRequest) (wire.NextResponse, error)
	// Fetch opens a chunk's gzip member, at a node or a neighbour.
	Fetch(ctx context.Context, url string) (share.Body, error)
	// Cache returns where this install keeps chunks for neighbours.
	Cache() *share.Cache
}

// fetcher gets chunks by number. Lanes receive them (download_lane.go) and hand them to workers
// (download_chunk.go), so the network never waits for a core or the disk while one is free.
type fetcher struct {
	src     Source
	cache   *share.Cache
	task    string
	image   string
	man     wire.Manifest
	stall   time.Duration
	after   func(time.Duration) <-chan time.Time
	meter   *meter
	buffers *chunkBuffers
	logf    func(string, ...any)
	alone   bool // in its process

	arrivals chan arrival
	awaited  chan arrival // those that neighbours may ask for, but cannot get before they are verified
	life     context.Context
	end      context.CancelCauseFunc
	running  sync.WaitGroup

	mu       sync.Mutex
	changed  sync.Cond // of wants, missing, lanes and life
	sink     sink
	wants    wire.ChunkSet // missing, and not with a lane or a worker
	missing  int
	lanes    int // in use
	allowed  int // lanes, by the node
	busy     int // lanes that are past their round trips
	failures int // of nodes, in a row
	got      []int
	wrong    []wire.BadChunk
}

// sink takes a verified chunk and its CRC-32, and returns a place where the disk now holds it, or 0. It is
// called from several goroutines and must not keep the bytes.
type sink func(i int, raw []byte, crc uint32) (place int, err error)

// start runs the lanes and workers until stop. They outlive each run, which thus never waits for a lane's
// last report to the node.
func (f *fetcher) start(ctx context.Context) {
	f.life, f.end = context.WithCancelCause(ctx)
	f.changed.L, f.lanes = &f.mu, 1
	f.arrivals, f.awaited = make(chan arrival, backlog()), make(chan arrival, 2)
	context.AfterFunc(f.life, func() { f.update(func() {}) })
	for lane := range wire.MaxLanes {
		f.running.Go(func() { f.lane(lane) })
	}
	for range workers() {
		f.running.Go(f.work)
	}
}

// stop returns when nothing is fetched or written any more.
func (f *fetcher) stop() {
	f.end(nil)
	f.running.Wait()
}

// run fetches the wanted chunks, in the order that the node chooses. It ends with all of them in the sink,
// with the sink's error, with a final error of the source or with the context.
func (f *fetcher) run(ctx context.Context, want []int, to sink) error {
	defer context.AfterFunc(ctx, func() { f.end(context.Cause(ctx)) })()
	f.mu.Lock()
	defer f.mu.Unlock()
	f.sink, f.missing = to, len(want)
	for _, i := range want {
		f.wants.Add(i)
	}
	f.changed.Broadcast()
	for f.missing > 0 && f.life.Err() == nil {
		f.changed.Wait()
	}
	return context.Cause(f.life)
}

// one fetches a chunk into memory.
func (f *fetcher) one(ctx context.Context, i int) ([]byte, error) {
	f.meter.expect(1)
	chunk := make([]byte, f.man.ChunkLen(i))
	return chunk, f.run(ctx, []int{i}, func(_ int, raw []byte, _ uint32) (int, error) {
		copy(chunk, raw)
		return 0, nil
	})
}

func (f *fetcher) update(change func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change()
	f.changed.Broadcast()
}

// trouble reports a failure of a node as the reason for a delay.
func (f *fetcher) trouble(message string) {
	f.update(func() { f.failures++ })
	f.logf("%s", message)
	f.meter.message(message)
}

// backoff is how long to wait after n failures in a row: not at all after the
// first two, since another source may do, then from a quarter of a second to
// ten seconds.
func backoff(n int) time.Duration {
	if n < 3 {
		return 0
	}
	return min(250*time.Millisecond<<min(n-3, 10), 10*time.Second)
}

// retry repeats f until it succeeds, fails for good or the context ends.
func retry[T any](ctx context.Context, in *installer, what string, f func() (T, error)) (T, error) {
	for n := 1; ; n++ {
		v, err := f()
		var final *wire.TaskError
		if err == nil || errors.As(err, &final) {
			return v, err
		}
		if ctx.Err() != nil {
			return v, ctx.Err()
		}
		in.logf("%s: %v", what, err)
		in.meter.message(fmt.Sprintf("waiting for the node: %v", err))
		select {
		case <-ctx.Done():
			return v, ctx.Err()
		case <-in.after(max(backoff(n), 250*time.Millisecond)):
		}
	}
}
