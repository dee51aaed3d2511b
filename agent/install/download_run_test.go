package install

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lpmos/lpmos/agent/share"
	"github.com/lpmos/lpmos/agent/wire"
)

// refusing is a distant source that fails at URLs with "refused" in them.
type refusing struct{ distant }

func (r refusing) Fetch(ctx context.Context, url string) (share.Body, error) {
	if strings.Contains(url, "refused") {
		return share.Body{}, errors.New("refused")
	}
	return r.distant.Fetch(ctx, url)
}

func TestARunIsReceivedTwoChunksAtATime(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		names    []string
		withinMS int
		took     time.Duration
		back     []int // chunks that are wanted again
	}{
		"whole":          {[]string{"a", "b", "c", "d", "e", "f"}, 0, 3 * time.Second, nil},
		"one fails":      {[]string{"a", "refused", "c", "d", "e", "f"}, 0, time.Second, []int{1, 2, 3, 4, 5}},
		"it is too slow": {[]string{"a", "b", "c", "d", "e", "f"}, 1500, 1500 * time.Millisecond, []int{2, 3, 4, 5}},
	} {
		synctest.Test(t, func(t *testing.T) {
			in := newInstaller(Options{})
			f := &fetcher{
				src: refusing{distant{memSource: newSource(t, []byte{1}, 512), pause: time.Second}}, man: wire.Manifest{Chunks: c.names},
				cache: share.NewCache(0), stall: in.StallTimeout, meter: in.meter, logf: in.logf,
				life: t.Context(), arrivals: make(chan arrival, len(c.names)), wants: wire.ChunkSet{1<<len(c.names) - 1},
			}
			began := time.Now()
			bad := f.receiveRun(f.take(wire.NextResponse{
				Fetch: []wire.ChunkSource{{URL: "/chunk/a", WithinMS: c.withinMS}},
				Run:   wire.Run{Chunks: []int{1, 2, 3, 4, 5}, Pieces: make([]wire.Pieces, 5)},
			}))
			back := slices.Collect(f.wants.All())
			if took := time.Since(began); took != c.took || !slices.Equal(back, c.back) || len(f.arrivals)+len(back) != len(c.names) {
				t.Errorf("%s: after %v, %d chunks have arrived and %v are wanted", name, took, len(f.arrivals), back)
			}
			if (len(bad) > 0) != (len(back) > 0) {
				t.Errorf("%s: the node is told of %+v", name, bad)
			}
		})
	}
}

// A node refuses a request that names more than 64 bad chunks, and that would end the install.
func TestASpoiltRunMakesAShortRequest(t *testing.T) {
	t.Parallel()
	f := &fetcher{cache: share.NewCache(0), wrong: make([]wire.BadChunk, wire.MaxRun)}
	req := f.request(0, make([]wire.BadChunk, runStreams))
	if n := len(req.Bad); n <= runStreams || n > 64 {
		t.Errorf("it names %d bad chunks", n)
	}
}

func TestASlowDiskIsNotHeldAgainstTheSourceOfARun(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		in := newInstaller(Options{})
		f := &fetcher{
			src: distant{memSource: newSource(t, []byte{1}, 512)}, man: wire.Manifest{Chunks: []string{"a", "b", "c", "d"}},
			cache: share.NewCache(0), stall: in.StallTimeout, meter: in.meter, logf: in.logf,
			life: t.Context(), arrivals: make(chan arrival), wants: wire.ChunkSet{0b1111},
		}
		go func() { // the disk takes the first chunks after the run's time is up
			time.Sleep(time.Minute)
			for range runStreams {
				<-f.arrivals
			}
		}()
		bad := f.receiveRun(f.take(wire.NextResponse{
			Fetch: []wire.ChunkSource{{URL: "/chunk/a", WithinMS: 1000}},
			Run:   wire.Run{Chunks: []int{1, 2, 3}, Pieces: make([]wire.Pieces, 3)},
		}))
		back := slices.Collect(f.wants.All())
		if len(bad) > 0 || !slices.Equal(back, []int{2, 3}) {
			t.Errorf("the node is told of %+v, and %v are wanted again", bad, back)
		}
	})
}
