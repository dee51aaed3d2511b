package images

import (
	"errors"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

func TestWhenAnImageIsReady(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name        string
		nodes, asks int
		then        func(n []*siteNode) // after the import on n0
		want, later error
	}{
		{"a single node", 1, 0, func([]*siteNode) {}, nil, nil},
		{"only here", 3, 0, func([]*siteNode) {}, ErrOneCopy, nil},
		{"only on another node", 3, 1, func([]*siteNode) {}, ErrOneCopy, nil},
		{"on two other nodes", 3, 2, func(n []*siteNode) { n[1].pullAll() }, nil, nil},
		{"its holder is silent", 3, 1, func(n []*siteNode) { n[0].setDown(true) }, ErrNoCopy, ErrNoCopy},
		{"its holder has died unnoticed", 3, 1, func(n []*siteNode) { n[0].srv.Close() }, ErrNoCopy, ErrNoCopy},
		{"half of it is here", 3, 1, func(n []*siteNode) {
			m, _ := n[1].replica.Manifest(t.Context(), n[1].Wanted()[0].Digest)
			n[1].machine("/chunk/" + m.Chunks[0])
			n[0].setDown(true)
		}, ErrNoCopy, ErrNoCopy},
	} {
		t.Run(tc.name, func(t *testing.T) {
			now := time.Now()
			s := newSite(t, tc.nodes, func(o *ReplicatorOptions) { o.Now = func() time.Time { return now } })
			_, digest := s.imported(0, diskImage(2*wire.ChunkBytes+1<<20, 1))
			tc.then(s.nodes)
			r := s.nodes[tc.asks].replica
			if err := r.Ready(t.Context(), digest); !errors.Is(err, tc.want) {
				t.Errorf("at first: %v, want %v", err, tc.want)
			}
			if got := r.Available(t.Context(), digest); got != (tc.later == nil) {
				t.Errorf("available: %v", got)
			}
			now = now.Add(secondCopyWait)
			if err := r.Ready(t.Context(), digest); !errors.Is(err, tc.later) {
				t.Errorf("later: %v, want %v", err, tc.later)
			}
		})
	}
}

func TestAHolderThatComesBackEndsThePause(t *testing.T) {
	t.Parallel()
	s := newSite(t, 2, nil)
	s.imported(0, diskImage(1<<20, 1))
	s.nodes[0].setDown(true)
	s.nodes[1].pullAll()
	r := s.nodes[1].replica
	before := r.sources()
	if r.awaitSource(t.Context(), before, r.opts.Retry) {
		t.Error("the pause ended although nothing changed")
	}
	s.nodes[0].setDown(false)
	if !r.awaitSource(t.Context(), before, time.Second) {
		t.Error("the pause went on")
	}
}
