package install

import (
	"context"
	"errors"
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
