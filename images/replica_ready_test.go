package images

import (
	"errors"
	"os"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/plain/service"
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

// intactOnceVerified waits for the verification that Intact starts.
func intactOnceVerified(t *testing.T, r *Replicator, digest string) error {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(time.Millisecond) {
		if err := r.Intact(t.Context(), digest); !errors.Is(err, ErrVerifying) {
			return err
		}
	}
	return ErrVerifying
}

func TestADamagedOnlyCopyIsNotUsedUntilItIsImportedAgain(t *testing.T) {
	t.Parallel()
	raw := diskImage(1<<20, 1)
	for name, damage := range map[string]func(t *testing.T, path string) error{
		"flipped":   func(t *testing.T, path string) error { flipChecksum(t, path); return nil },
		"truncated": func(_ *testing.T, path string) error { return os.Truncate(path, 50) },
		"missing":   func(_ *testing.T, path string) error { return os.Remove(path) },
	} {
		for asks, where := range []string{" here", " on a peer"} {
			t.Run(name+where, func(t *testing.T) {
				s := newSite(t, 3, nil)
				m, digest := s.imported(0, raw)
				s.nodes[2].pullAll()
				s.nodes[2].setDown(true) // its copy does not count
				holder, r := s.nodes[0], s.nodes[asks].replica
				if err := r.Intact(t.Context(), digest); err != nil {
					t.Fatalf("after the import: got %v, want nil", err)
				}
				time.Sleep(20 * time.Millisecond) // a file's ctime advances by kernel ticks
				if err := damage(t, holder.store.chunkPath(m.Chunks[0])); err != nil {
					t.Fatal(err)
				}
				if err := intactOnceVerified(t, r, digest); !errors.Is(err, ErrNoCopy) {
					t.Errorf("after the damage: got %v, want %v", err, ErrNoCopy)
				}
				holder.pullAll()
				describe := func(w Want) (title, fix string) { return w.Name, "import" }
				health := func() service.Report { return holder.replica.Health(describe)[0] }
				if got := health(); got.State != service.Warning || got.Fix != "import" {
					t.Errorf("got %+v, want a warning with the fix", got)
				}
				mustImport(t, holder.store, raw)
				if err := intactOnceVerified(t, r, digest); err != nil || health().State != service.OK {
					t.Errorf("after the repair: got %v and %+v, want a usable image", err, health())
				}
			})
		}
	}
}

func TestAVerificationIsRememberedForHoursButNotAcrossARestart(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1, nil)
	m, digest := s.imported(0, diskImage(1<<20, 1))
	n := s.nodes[0]
	verifiesOnce := func(when string) {
		t.Helper()
		if err := n.replica.Ready(t.Context(), digest); !errors.Is(err, ErrVerifying) {
			t.Errorf("%s: got %v, want %v", when, err, ErrVerifying)
		}
		if err := errors.Join(intactOnceVerified(t, n.replica, digest), n.replica.Ready(t.Context(), digest)); err != nil {
			t.Errorf("%s, once verified: got %v, want nil", when, err)
		}
	}
	n.open()
	verifiesOnce("after a restart")
	n.store.chunks[m.Chunks[0]].verified.at = time.Now().Add(-verifiedFor - time.Second)
	verifiesOnce("hours later")
}
