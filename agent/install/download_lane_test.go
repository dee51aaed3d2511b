package install

import (
	"context"
	"errors"
	"io"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lpmos/lpmos/agent/share"
	"github.com/lpmos/lpmos/agent/wire"
)

// answering is a source that only answers Next.
type answering struct {
	Source
	next func() (wire.NextResponse, error)
}

func (a answering) Next(context.Context, wire.NextRequest) (wire.NextResponse, error) {
	return a.next()
}

func TestAWantedChunkIsNotOffered(t *testing.T) {
	t.Parallel()
	f := &fetcher{cache: share.NewCache(0)}
	f.cache.Add(1, "a").Written(1)
	f.cache.Add(2, "b").Written(2)
	f.wants.Add(2)
	if has := f.request(0, nil).Swarm.Has; !has.Contains(1) || has.Contains(2) {
		t.Errorf("it offers %b, want only chunk 1", has)
	}
}

func TestALaneGivesItsChunkBackBeforeItCloses(t *testing.T) {
	t.Parallel()
	for name, first := range map[string]struct {
		resp wire.NextResponse
		err  error
	}{
		"the node lacks it":   {resp: wire.NextResponse{Lanes: 1, RetryAfterMS: 1000}},
		"another lane has it": {resp: wire.NextResponse{Lanes: 1, Fetch: []wire.ChunkSource{{Index: 9}}}},
		"the answer is lost":  {err: errors.New("reset")},
	} {
		synctest.Test(t, func(t *testing.T) {
			in := newInstaller(Options{})
			f := &fetcher{cache: share.NewCache(0), meter: in.meter, logf: in.logf, after: in.after, lanes: 2}
			f.changed.L = &f.mu
			f.life, f.end = context.WithCancelCause(t.Context())
			f.wants.Add(1)
			asked := 0
			f.src = answering{next: func() (wire.NextResponse, error) {
				f.lanes = 1
				if asked++; asked == 1 {
					return first.resp, first.err
				}
				return wire.NextResponse{Lanes: 1}, nil
			}}
			time.AfterFunc(time.Minute, func() { f.update(func() { f.end(nil) }) })
			if f.lane(1); asked != 2 {
				t.Errorf("%s: the lane asked %d times, want 2", name, asked)
			}
		})
	}
}

// distant is a source whose answers take a round trip, and whose chunks then pause after their first byte.
type distant struct {
	*memSource
	roundTrip, pause time.Duration
}

func (d distant) Fetch(ctx context.Context, _ string) (share.Body, error) {
	time.Sleep(d.roundTrip)
	r, w := io.Pipe()
	go func() {
		w.Write(d.members[0][:1])
		select {
		case <-time.After(d.pause):
			w.Write(d.members[0][1:])
		case <-ctx.Done():
		}
	}()
	return share.Body{ReadCloser: r, Size: len(d.members[0])}, nil
}

// fetchFrom returns a running fetcher for an image of 100 one-byte chunks.
func fetchFrom(t *testing.T, d distant) *fetcher {
	in := newInstaller(Options{})
	d.memSource = newSource(t, []byte{1}, 512)
	f := &fetcher{
		src: d, man: wire.Manifest{SizeBytes: 100, ChunkBytes: 1, Chunks: slices.Repeat(d.man.Chunks, 100)},
		cache: share.NewCache(0), stall: in.StallTimeout, meter: in.meter, buffers: in.buffers, logf: in.logf, after: in.after,
	}
	f.start(t.Context())
	t.Cleanup(f.stop)
	return f
}

func TestLanesHideRoundTrips(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f, began := fetchFrom(t, distant{roundTrip: time.Second}), time.Now()
		err := f.run(t.Context(), dataChunks(f.man), func(int, []byte, uint32) (int, error) { return 0, nil })
		if took := time.Since(began); err != nil || took > 20*time.Second {
			t.Errorf("%v; 99 chunks took %v, and four lanes need 25 s", err, took)
		}
	})
}

func TestALaneTooManyCloses(t *testing.T) {
	t.Parallel()
	f := &fetcher{cache: share.NewCache(0), lanes: streams + 1, allowed: wire.MaxLanes, busy: streams}
	f.wants.Add(1)
	f.stream()()
	for lane, closing := range map[int]bool{streams - 1: false, streams: true} {
		if req := f.request(lane, nil); req.Swarm.Closing != closing || (req.Need == nil) != closing {
			t.Errorf("lane %d: closing is %v, and it needs %v", lane, req.Swarm.Closing, req.Need)
		}
	}
}

func TestAStalledSourceIsGivenUp(t *testing.T) {
	t.Parallel()
	neighbour := wire.NeighbourURL(netip.MustParseAddrPort("192.0.2.1:4780"), "a", "t")
	for want, from := range map[time.Duration]wire.ChunkSource{
		30 * time.Second: {URL: "/chunk/a"},
		neighbourStall:   {URL: neighbour},
		time.Second:      {URL: neighbour, WithinMS: 1000},
	} {
		synctest.Test(t, func(t *testing.T) {
			f, began := fetchFrom(t, distant{pause: time.Hour}), time.Now()
			if _, err := f.read(arrival{from: from, chunk: f.cache.Add(0, "a")}); err == nil || time.Since(began) != want {
				t.Errorf("%+v: %v after %v, want an error after %v", from, err, time.Since(began), want)
			}
		})
	}
}
