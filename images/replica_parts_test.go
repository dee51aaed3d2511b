package images

import (
	"crypto/rand"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lpmos/lpmos/agent/transport/transporttest"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/testkit"
)

func TestChunksComeFromTheOwnRegionFirst(t *testing.T) {
	s := newSite(t, 3, nil)
	remote, neighbor, joiner := s.nodes[0], s.nodes[1], s.nodes[2]
	remote.region = "ams"
	raw := diskImage(12*wire.ChunkBytes, 1)
	m, digest := s.imported(0, raw)
	mustImport(t, neighbor.store, raw)
	flip(t, neighbor.store.chunkPath(m.Chunks[5]), 1000)
	if whole, _ := joiner.pullAll(); !whole {
		t.Fatalf("waits: %v", joiner.replica.Waiting())
	}
	joiner.has(digest, raw)
	if all, lacking := remote.timesAsked("/x/"), remote.timesAsked("/x/chunk/"+m.Chunks[5]); all != 1 || lacking != 1 {
		t.Errorf("the other region got requests %v, want one for the chunk that the neighbor lacks", remote.asked)
	}
}

// modelLink limits the rate of each response, and of all responses together.
type modelLink struct {
	each, total int // bytes a second

	mu         sync.Mutex
	open, most int
}

func (l *modelLink) count(change int) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.open += change
	l.most = max(l.most, l.open)
	return l.open
}

type modelWriter struct {
	http.ResponseWriter
	link *modelLink
}

func (w modelWriter) Write(b []byte) (int, error) {
	for piece := range slices.Chunk(b, 16<<10) {
		speed := min(w.link.each, w.link.total/w.link.count(0))
		time.Sleep(time.Duration(len(piece)) * time.Second / time.Duration(speed))
		if _, err := w.ResponseWriter.Write(piece); err != nil {
			return 0, err
		}
	}
	return len(b), nil
}

func TestConnectionsToAnotherRegionAreAddedOnlyWhileTheyStayFast(t *testing.T) {
	testkit.Slow(t)
	raw := diskImage(14*wire.ChunkBytes, 1)
	for i := 2; i < 14; i++ {
		_, _ = rand.Read(raw[i*wire.ChunkBytes:][:(1+(i-2)%4)*wire.ChunkBytes/4]) // it never fails
	}
	for name, tt := range map[string]struct {
		each, total, atLeast, atMost int
		moreChunks                   bool
	}{
		"packet loss": {each: 100_000, total: 6_000_000, atLeast: 24, atMost: maxConnections + maxConnections/2, moreChunks: true},
		"a thin link": {each: 100_000, total: 125_000, atLeast: 4, atMost: 5},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var network transporttest.Network
				limiter := &meter{}
				inMemory := func(h http.Handler) *httptest.Server { return network.Server(h) }
				s := newSiteOn(t, inMemory, 2, func(o *ReplicatorOptions) { o.Limiter = limiter })
				from, to := s.nodes[0], s.nodes[1]
				from.region = "ams"
				link := &modelLink{each: tt.each, total: tt.total}
				var moreChunks atomic.Bool
				from.fault = func(w http.ResponseWriter, r *http.Request) bool {
					to.replica.mu.Lock()
					if len(to.replica.flights) > to.replica.opts.Parallel {
						moreChunks.Store(true)
					}
					to.replica.mu.Unlock()
					link.count(1)
					defer link.count(-1)
					from.store.PeerHandler().ServeHTTP(modelWriter{w, link}, r)
					return true
				}
				_, digest := s.imported(0, raw)
				if whole, _ := to.pullAll(); !whole {
					t.Fatalf("waits: %v", to.replica.Waiting())
				}
				to.has(digest, raw)
				synctest.Wait() // for the last handlers to return
				if link.most < tt.atLeast || link.most > tt.atMost {
					t.Errorf("%d connections were used at once, want %d to %d", link.most, tt.atLeast, tt.atMost)
				}
				if got := moreChunks.Load(); got != tt.moreChunks {
					t.Errorf("more chunks than usual were in flight: %t, want %t", got, tt.moreChunks)
				}
				if stored := int(s.wants[0].StoredBytes); limiter.passed < stored {
					t.Errorf("the bandwidth limit saw %d bytes, want all %d", limiter.passed, stored)
				}
			})
		})
	}
}

func TestFailoverToAThinLinkLeavesFewConnections(t *testing.T) {
	testkit.Slow(t)
	raw := diskImage(24*wire.ChunkBytes, 1)
	for i := 2; i < 24; i++ {
		_, _ = rand.Read(raw[i*wire.ChunkBytes:][:wire.ChunkBytes/4]) // it never fails
	}
	synctest.Test(t, func(t *testing.T) {
		var network transporttest.Network
		s := newSiteOn(t, func(h http.Handler) *httptest.Server { return network.Server(h) }, 2, nil)
		from, to := s.nodes[0], s.nodes[1]
		from.region = "ams"
		fast, thin := &modelLink{each: 100_000, total: 6_000_000}, &modelLink{each: 100_000, total: 125_000}
		var failover time.Time
		var mostLater int
		from.fault = func(w http.ResponseWriter, r *http.Request) bool {
			to.replica.mu.Lock()
			if failover.IsZero() && len(to.replica.flights) >= maxConnections/2 {
				failover = time.Now()
			}
			link := fast
			if !failover.IsZero() {
				link = thin
			}
			open := link.count(1)
			if link == thin && time.Since(failover) > time.Minute {
				mostLater = max(mostLater, open)
			}
			to.replica.mu.Unlock()
			defer link.count(-1)
			from.store.PeerHandler().ServeHTTP(modelWriter{w, link}, r)
			return true
		}
		_, digest := s.imported(0, raw)
		if whole, _ := to.pullAll(); !whole {
			t.Fatalf("waits: %v", to.replica.Waiting())
		}
		to.has(digest, raw)
		synctest.Wait() // for the last handlers to return
		if mostLater < 1 || mostLater > 5 {
			t.Errorf("%d connections were used at once a minute after the failover, want 1 to 5", mostLater)
		}
	})
}

func TestChunksAtOnceFollowTheWeakestLink(t *testing.T) {
	fast := wanLink{allowed: maxConnections, measured: time.Now().Add(time.Hour)}
	for name, tt := range map[string]struct {
		links []wanLink
		want  int
	}{
		"no other region":         {[]wanLink{{}}, 4},
		"a fast link":             {[]wanLink{fast, {}}, 16},
		"an old measurement":      {[]wanLink{{allowed: maxConnections, measured: time.Now().Add(-time.Minute)}}, 4},
		"a thin link too":         {[]wanLink{fast, {allowed: 3, measured: fast.measured}}, 4},
		"an unmeasured link, too": {[]wanLink{fast, {busy: 1}}, 4},
	} {
		r := &Replicator{opts: ReplicatorOptions{Parallel: 4}, peers: map[string]*peerState{}}
		for i, link := range tt.links {
			r.peers[strconv.Itoa(i)] = &peerState{link: link}
		}
		if got := r.chunksAtOnce(); got != tt.want {
			t.Errorf("%s: got %d chunks at once, want %d", name, got, tt.want)
		}
	}
}
