package ui

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coder/websocket"
	"github.com/oklog/ulid/v2"
	"golang.org/x/time/rate"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/apitest"
)

const largeFleet = 10_000

// BenchmarkLargeFleet looks at a real consensus node with 10,000 machines. 1,000 of them report progress
// ten times a second, and five others a second go through a whole install. Memory and processor time are
// of this process, so they include the simulated machines and viewers. Times depend on the host, so only memory
// and traffic have limits.
func BenchmarkLargeFleet(b *testing.B) {
	needBrowser(b)
	defer debug.SetGCPercent(debug.SetGCPercent(25)) // as every node does
	url := dashboardOf(b, largeNode(b))
	slowURL, carried := slowLine(b, url)
	figure := func(what string, got float64) { fmt.Printf("%-66s %8.1f\n", what, got) }
	limited := func(what string, got, limit float64) {
		figure(what, got)
		if got > limit {
			b.Errorf("%s: %.1f; at most %g", what, got, limit)
		}
	}
	for b.Loop() {
		var saw struct{ First, Whole, Busy, P95, P99, Heap float64 }
		eyes := startEyes(b, "large.mjs", url, slowURL)
		eyes.read(b, &saw)
		figure("first rows, median of 3, ms", saw.First)
		figure("all rows and live, median of 3, ms", saw.Whole)
		figure("    processor time of the page, ms", saw.Busy)
		eyes.read(b, &saw)
		figure("frame p95, ms", saw.P95)
		figure("frame p99, ms", saw.P99)
		figure("    processor time of the page, ms a second", saw.Busy)
		limited("JavaScript heap, MB", saw.Heap, 40)
		eyes.read(b, &saw)
		figure("1 Mbit/s: first rows, s", saw.First/1000)
		figure("1 Mbit/s: all rows and live, s", saw.Whole/1000)
		figure("1 Mbit/s: loaded, MB", float64(carried.Load())/1e6)
		time.Sleep(3 * time.Second) // for what changed while it was loading
		carried.Store(0)
		time.Sleep(4 * time.Second)
		limited("1 Mbit/s: in use afterwards, kbit/s", float64(carried.Load())*8/4/1000, 900)
		eyes.stop()

		for _, path := range []string{"/ws?view=list", "/ws"} {
			debug.FreeOSMemory()
			before, cpu := residentMB(b), processCPU(b)
			limited(fmt.Sprintf("64 viewers of %s at once, MB on top of %.0f", path, before), crowd(b, url, path)-before, 300)
			figure("    processor time, s", (processCPU(b) - cpu).Seconds())
		}
	}
}

// largeNode keeps its machines busy until the benchmark ends.
func largeNode(b *testing.B) *consensus.Node {
	s := fleet.NewState()
	must := func(result any, err error) any {
		if err != nil {
			panic(err) // also in goroutines, which cannot call Fatal
		}
		return result
	}
	apply := func(body fleet.Body) any {
		result, _, err := s.Apply(s.Index()+1, s.Prepare(fleet.Command{At: time.Now(), Body: body}, fleet.CurrentPlanner{}))
		return must(result, err)
	}
	apply(fleet.RaiseLevel{Level: fleet.Level})
	apply(consensustest.Image())
	apply(consensustest.OneWord())
	var servers []fleet.ReportMachine
	for i := range largeFleet {
		server := randomServer(i)
		_, finish := beginInstall(i, server, apply)
		finish()
		if i < 2*browserMachines {
			servers = append(servers, server)
		}
	}
	cfg := consensustest.Config(b.TempDir() + "/raft")
	asInRack(&cfg)
	must(consensus.Restore(consensus.Restoring{Dir: cfg.Dir, Term: 1, Created: time.Now(), State: s, Logger: slog.New(slog.DiscardHandler)}))
	n := consensustest.Open(b, cfg)
	propose := func(body fleet.Body) any { return must(n.Propose(context.Background(), body)) }

	var work sync.WaitGroup
	tasks := make([]string, browserMachines)
	for first := range 32 {
		work.Go(func() {
			for i := first; i < len(tasks); i += 32 {
				tasks[i], _ = beginInstall(i, servers[i], propose)
			}
		})
	}
	work.Wait()
	every := func(d time.Duration, f func(round int)) {
		work.Go(func() {
			tick := time.Tick(d)
			for round := 0; b.Context().Err() == nil; round++ {
				f(round)
				<-tick
			}
		})
	}
	every(10*time.Millisecond, func(round int) {
		for i := round % 10; i < len(tasks); i += 10 {
			n.Progress(tasks[i], 1, wire.Progress{Stage: wire.StageDownloading, Percentage: 20 + float64(i*37%2000)/100 + float64(round)/1000,
				Details: wire.ProgressDetails{SpeedMbps: 500 + float64(i*round%4001)/10}})
		}
	})
	every(200*time.Millisecond, func(round int) {
		i := browserMachines + round%browserMachines
		_, finish := beginInstall(i, servers[i], propose)
		finish()
	})
	b.Cleanup(work.Wait)
	return n
}

func randomBytes(n int) []byte {
	b := make([]byte, n)
	rand.Read(b)
	return b
}

func randomID(kind string) string {
	return kind + strings.ToLower(ulid.MustNew(ulid.Now(), rand.Reader).String())
}

// randomServer has ids and serials that compress as badly as real ones.
func randomServer(i int) fleet.ReportMachine {
	inv, ip := apitest.Server(), fmt.Sprintf("10.1.%d.%d", i/250, 1+i%250)
	inv.System.UUID, inv.System.Serial = fmt.Sprintf("4c4c4544-0035-4d10-8052-%x", randomBytes(6)), rand.Text()[:10]
	for n := range inv.Disks {
		inv.Disks[n].Serial = "S4EV" + rand.Text()[:10]
		inv.NICs = append(inv.NICs, wire.NIC{Name: fmt.Sprint("eno", n), MAC: fmt.Sprintf("b0:26:28:%02x:%02x:%02x", i>>8, i&255, n)})
	}
	return fleet.ReportMachine{NewID: randomID("m-"), RegionID: "dc1", MAC: inv.NICs[0].MAC, IP: ip, Inventory: inv}
}

// beginInstall netboots a server and takes it as far as writing its disk.
func beginInstall(i int, server fleet.ReportMachine, do func(fleet.Body) any) (id string, finish func()) {
	server.BootID, server.SessionHash = rand.Text(), fmt.Sprintf("%x", randomBytes(32))
	id, name := randomID("t-"), fmt.Sprint("web-", i)
	do(server)
	t := do(fleet.CreateTask{ID: id, RegionID: "dc1", TargetMAC: server.MAC, PhoneToken: id,
		Spec: fleet.Spec{Settings: fleet.Settings{Image: "debian-12"}, OSVersion: "12", Hostname: name}}).(*fleet.Task)
	do(fleet.DecideTask{TaskID: id, Approved: true, PlanHash: t.PlanHash, By: "anna"})
	do(fleet.StartInstall{TaskID: id, Generation: 1, PlanHash: t.PlanHash, SessionHash: server.SessionHash})
	return id, func() {
		do(fleet.Advance{Items: []fleet.AdvanceItem{{TaskID: id, Generation: 1, Progress: wire.Progress{Stage: wire.StageConfiguring, Percentage: 97}}}})
		do(fleet.FinishInstall{TaskID: id, Generation: 1, SessionHash: server.SessionHash})
		do(fleet.ReportUp{PhoneToken: id, Hostname: name, IP: server.IP})
	}
}

// slowLine relays a dashboard at 1 Mbit/s, and counts the bytes.
func slowLine(b *testing.B, url string) (string, *atomic.Int64) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { l.Close() })
	limit, carried := rate.NewLimiter(125_000, 32<<10), new(atomic.Int64)
	relay := func(page net.Conn) {
		defer page.Close()
		node, err := net.Dial("tcp", strings.TrimPrefix(url, "http://"))
		if err != nil {
			return
		}
		defer node.Close()
		go io.Copy(node, page)
		piece := make([]byte, limit.Burst())
		for {
			n, err := node.Read(piece)
			if err != nil || limit.WaitN(b.Context(), n) != nil {
				return
			}
			if _, err := page.Write(piece[:n]); err != nil {
				return
			}
			carried.Add(int64(n))
		}
	}
	go func() {
		for page, err := l.Accept(); err == nil; page, err = l.Accept() {
			go relay(page)
		}
	}()
	return "http://" + l.Addr().String(), carried
}

// crowd connects 64 viewers at once and returns the peak of memory. Each reads 12 MB, which is all of the
// list's snapshot and the start of a full one.
func crowd(b *testing.B, url, path string) (peak float64) {
	done := make(chan error)
	for range 64 {
		go func() {
			conn, res, err := dialAsPage(b.Context(), url, path)
			for res != nil && res.StatusCode == 503 { // earlier viewers are still leaving
				time.Sleep(50 * time.Millisecond)
				conn, res, err = dialAsPage(b.Context(), url, path)
			}
			if err == nil {
				_, err = io.CopyN(io.Discard, websocket.NetConn(b.Context(), conn, websocket.MessageText), 12e6)
				conn.CloseNow()
			}
			done <- err
		}()
	}
	for left := 64; left > 0; peak = max(peak, residentMB(b)) {
		select {
		case <-time.After(20 * time.Millisecond):
		case err := <-done:
			if left--; err != nil {
				b.Errorf("a viewer of %s: %v", path, err)
			}
		}
	}
	return peak
}

func residentMB(b *testing.B) float64 {
	text, err := os.ReadFile("/proc/self/statm")
	var size, pages int
	if _, bad := fmt.Sscan(string(text), &size, &pages); bad != nil {
		b.Fatal(errors.Join(err, bad))
	}
	return float64(pages*os.Getpagesize()) / 1e6
}
