package ui

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/host/memory"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/apitest"
)

const viewersServerEnv = "LPMOS_BENCH_VIEWERS_SERVER"

type serverUsage struct {
	ResidentMB float64
	CPU        time.Duration
}

// serveViewers runs a consensus node with its dashboard until stdin is closed.
func serveViewers(b *testing.B) {
	cfg := consensustest.Config(b.TempDir())
	asInRack(&cfg)
	n := consensustest.Open(b, cfg)
	keepInstalling(b, n)
	u, err := New(Config{API: browserConfig(n), Static: Static()})
	noError(b, err)
	mux := http.NewServeMux()
	mux.Handle("/", apitest.SignedIn(u))
	mux.Handle("/bare", &bareServer{ctx: b.Context()})
	mux.HandleFunc("/usage", func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(serverUsage{residentMB(b), processCPU(b)})
	})
	srv := httptest.NewUnstartedServer(mux)
	srv.Config.ConnState = LimitUnsent
	srv.Start()
	defer srv.Close()
	defer u.Close()
	memory.Limit() // as every node does
	fmt.Println("listening on", srv.Listener.Addr())
	_, _ = io.Copy(io.Discard, os.Stdin)
}

// keepInstalling has each machine report progress four times a second, as agents do. Further machines go
// through whole installs, at ten commands a second and at random moments between the feed's ticks.
func keepInstalling(b *testing.B, n *consensus.Node) {
	ctx := b.Context()
	tasks := installing(b, realCluster{n}, benchMachines)
	do := func(body fleet.Body) any {
		_ = plain.Sleep(ctx, 50*time.Millisecond+rand.N(100*time.Millisecond))
		result, err := n.Propose(context.Background(), body)
		if err != nil {
			panic(err) // a goroutine cannot call Fatal
		}
		return result
	}
	do(consensustest.Image())
	var work sync.WaitGroup
	b.Cleanup(work.Wait)
	work.Go(func() {
		for i := 0; ctx.Err() == nil; i++ {
			_, finish := beginInstall(i, randomServer(i), do)
			finish()
		}
	})
	work.Go(func() {
		tick := time.Tick(10 * time.Millisecond)
		for round := 0; ctx.Err() == nil; round++ {
			for i := round % 25; i < len(tasks); i += 25 {
				n.Progress(tasks[i], 1, wire.Progress{Stage: wire.StageDownloading, Percentage: 20 + float64(i)/10 + float64(round)/1000,
					Details: wire.ProgressDetails{SpeedMbps: 500 + 400*rand.Float64(), BytesDownloaded: uint64(round+i) << 20}})
			}
			<-tick
		}
	})
}

// bareServer is the simplest broadcast server on the same library: a channel and a goroutine for each
// client, without compression. It repeats the frames of one dashboard.
type bareServer struct {
	ctx     context.Context
	start   sync.Once
	clients sync.Map // chan []byte → nil
}

func (s *bareServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.start.Do(func() { go s.repeat("http://" + r.Host) })
	conn, err := websocket.Accept(w, r, nil)
	if err != nil {
		return
	}
	defer func() { _ = conn.CloseNow() }()
	frames := make(chan []byte, 64)
	s.clients.Store(frames, nil)
	defer s.clients.Delete(frames)
	for frame := range frames {
		if conn.Write(context.Background(), websocket.MessageText, frame) != nil {
			return
		}
	}
}

// repeat ends silently on an error, which the benchmark sees as viewers that are behind.
func (s *bareServer) repeat(url string) {
	conn, _, err := dialAsPage(s.ctx, url, "/ws?view=list")
	if err != nil {
		return
	}
	defer func() { _ = conn.CloseNow() }()
	conn.SetReadLimit(-1)
	if conn.Write(s.ctx, websocket.MessageText, screenFrom(0)) != nil {
		return
	}
	for {
		_, frame, err := conn.Read(s.ctx)
		if err != nil {
			return
		}
		if len(frame) >= 64<<10 {
			continue // the snapshot
		}
		for client := range s.clients.Range {
			client.(chan []byte) <- frame
		}
	}
}
