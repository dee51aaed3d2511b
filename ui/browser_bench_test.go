package ui

import (
	"bufio"
	"cmp"
	"encoding/json"
	"io"
	"net/http/httptest"
	"os"
	"os/exec"
	"runtime/pprof"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/apitest"
)

const (
	browserMachines = 1000
	browserRun      = 12 * time.Second // of looking
)

// looked is what ui/e2e/bench.mjs has seen. Ages are in milliseconds: from the
// node being told of a value to a look at the page that shows it.
type looked struct {
	Samples   int     `json:"samples"` // of bars
	AgeP50    float64 `json:"age_p50"`
	AgeP95    float64 `json:"age_p95"`
	AgeP99    float64 `json:"age_p99"`
	AllP50    float64 `json:"all_p50"` // of all machines, on the screen or not
	AllP95    float64 `json:"all_p95"`
	AllP99    float64 `json:"all_p99"`
	FirstP50  float64 `json:"first_p50"`  // of the first 2 s
	LastP50   float64 `json:"last_p50"`   // of the last 2 s
	EndScreen float64 `json:"end_screen"` // the oldest bar seen in the last 2 s
	EndAll    float64 `json:"end_all"`    // the same of all machines, on the screen or not
	Rows      int     `json:"rows"`       // bars on the screen
	Machines  int     `json:"machines"`   // with a value, on the screen or not
	Frames    float64 `json:"frames"`     // a second
	Values    float64 `json:"values"`     // a second
	Busy      float64 `json:"busy"`       // share of the main thread, 0 to 1
	Nodes     float64 `json:"nodes"`
	HeapBytes float64 `json:"heap_bytes"`

	// What the node itself knew, whoever looks.
	KnownP50, KnownP99 float64 `json:"-"`
}

// BenchmarkBrowser1000x10 lets 1,000 machines of a real node report ten times a
// second each and looks at the dashboard with a real Chromium. A percentage says
// when it was made, so that a bar shows its own age. Ages depend on the host, so they are
// only reported.
//
// node-cpu-% is of one core and of this whole process: the node, the dashboard's
// server and what makes the reports.
func BenchmarkBrowser1000x10(b *testing.B) {
	needBrowser(b)
	cfg := consensustest.Config(b.TempDir())
	asInRack(&cfg)
	n := consensustest.Open(b, cfg)
	url, tasks := dashboardOf(b, n), busy(b, n)
	for b.Loop() {
		lookWithBrowser(b, n, n, url, tasks)
	}
}

// BenchmarkBrowserElsewhere1000x10 is the same on three nodes: one is told, the
// browser looks at another, and the third leads, so that every entry is passed on.
//
// node-cpu-% is of all three together. A profile tells them apart (-cpuprofile,
// then go tool pprof -tags): what a node does carries its name.
func BenchmarkBrowserElsewhere1000x10(b *testing.B) {
	needBrowser(b)
	var spoken atomic.Pointer[consensus.Node] // the one that machines speak to
	nodes := consensustest.NewCluster(b, 3, func(i int, cfg *consensus.Config) {
		asInRack(cfg)
		cfg.Heard = func(string, time.Time) {}
		cfg.Contacts = func(time.Time) map[string]time.Time {
			out := map[string]time.Time{}
			if n := spoken.Load(); n != nil && n.ID() == consensustest.Name(i) {
				for m := range browserMachines {
					out[machineName(m)] = time.Now()
				}
			}
			return out
		}
		pprof.SetGoroutineLabels(pprof.WithLabels(b.Context(), pprof.Labels("node", consensustest.Name(i))))
	})
	pprof.SetGoroutineLabels(b.Context()) // what follows belongs to no node
	others := nodes.Others(nodes.Leader())
	told, shown := nodes.Nodes[others[0]], nodes.Nodes[others[1]]
	tasks := busy(b, told)
	spoken.Store(told)
	if err := shown.Verify(b.Context()); err != nil {
		b.Fatal(err)
	}
	url := dashboardOf(b, shown)
	for b.Loop() {
		lookWithBrowser(b, told, shown, url, tasks)
	}
}

// needBrowser says that the test runs Chromium, and waits for a core for it.
func needBrowser(t testing.TB) {
	t.Helper()
	needToDrive(t, cmp.Or(os.Getenv("CHROMIUM"), "/usr/bin/chromium"))
}

func needToDrive(t testing.TB, browser string) {
	t.Helper()
	testkit.Need(t, "node", browser)
	testkit.Made(t, "ui/e2e/node_modules/.installed")
	testkit.Guests(t, 1)
}

// asInRack gives a node the timers it has outside of tests.
func asInRack(cfg *consensus.Config) { cfg.Heartbeat, cfg.ProgressInterval = 0, 0 }

// dashboardOf serves a node's dashboard.
func dashboardOf(b *testing.B, n *consensus.Node) (url string) {
	b.Helper()
	u, err := New(Config{API: browserConfig(n), Static: Static()})
	if err != nil {
		b.Fatal(err)
	}
	srv := httptest.NewUnstartedServer(apitest.SignedIn(u))
	srv.Config.ConnState = LimitUnsent
	srv.Start()
	b.Cleanup(func() { u.Close(); srv.Close() })
	return srv.URL
}

// busy makes all machines of a node install, past the erasing, so that every row
// keeps its place.
func busy(b *testing.B, n *consensus.Node) (tasks []string) {
	b.Helper()
	tasks = installing(b, realCluster{n}, browserMachines)
	for _, id := range tasks {
		n.Progress(id, 1, wire.Progress{Stage: wire.StageDownloading, Percentage: 20})
	}
	return tasks
}

// heardNow are machines that have all just spoken.
type heardNow struct{}

func (heardNow) LastContact(string) time.Time { return time.Now() }

// lookWithBrowser is one run. Each begins where the last one has ended, since no
// bar runs backwards. Machines speak to n, the browser looks at shown.
func lookWithBrowser(b *testing.B, n, shown *consensus.Node, url string, tasks []string) {
	eyes := startEyes(b, "bench.mjs", url)
	defer eyes.stop()
	var ready struct{ Rows int }
	eyes.read(b, &ready)
	if ready.Rows != len(tasks) {
		b.Fatalf("the page shows %d machines, want %d", ready.Rows, len(tasks))
	}
	newest, ok := n.Latest(tasks[0])
	if !ok {
		b.Fatal("the machines have not begun")
	}
	r := reports{node: n, tasks: tasks, start: time.Now(), from: newest.Percentage, perSecond: (browserTop - newest.Percentage) / (2 * browserRun.Seconds())}
	stop, fed := make(chan struct{}), make(chan int)
	go func() { fed <- r.feed(stop) }()
	known := make(chan []float64)
	go func() { known <- r.look(shown, stop) }()
	entries, cpu := n.Stats()["log_index"].(uint64), processCPU(b)
	eyes.write(b, map[string]any{"start": float64(r.start.UnixMicro()) / 1000, "from": r.from, "per_second": r.perSecond, "seconds": browserRun.Seconds()})
	var saw looked
	eyes.read(b, &saw)
	seconds := time.Since(r.start).Seconds()
	logged, used := float64(n.Stats()["log_index"].(uint64)-entries)/seconds, (processCPU(b)-cpu).Seconds()/seconds
	close(stop)
	sent := float64(<-fed) / seconds
	ages := <-known
	if len(ages) == 0 {
		b.Fatal("the node that the browser looks at knows of no report")
	}
	saw.KnownP50, saw.KnownP99 = ages[len(ages)/2], ages[len(ages)*99/100]

	for name, v := range map[string]float64{
		"updates/s": sent, "frames/s": saw.Frames, "values/s": saw.Values, "entries/s": logged, "node-cpu-%": 100 * used,
		"age-p50-ms": saw.AgeP50, "age-p95-ms": saw.AgeP95, "age-p99-ms": saw.AgeP99,
		"age-all-p50-ms": saw.AllP50, "age-all-p95-ms": saw.AllP95, "age-all-p99-ms": saw.AllP99, "age-first2s-ms": saw.FirstP50, "age-last2s-ms": saw.LastP50,
		"known-p50-ms": saw.KnownP50, "known-p99-ms": saw.KnownP99,
		"age-end-ms": saw.EndScreen, "age-end-all-ms": saw.EndAll,
		"page-busy-%": 100 * saw.Busy, "page-nodes": saw.Nodes, "page-heap-MB": saw.HeapBytes / 1e6, "rows": float64(saw.Rows),
	} {
		b.ReportMetric(v, name)
	}
	switch {
	case saw.Rows == 0 || saw.Samples == 0 || saw.Machines != len(tasks):
		b.Fatalf("nothing to judge by: %+v", saw)
	case logged > 2:
		b.Errorf("%.1f log entries a second were written; at most 2", logged)
	case sent < 0.95*10*float64(len(tasks)):
		b.Logf("only %.0f updates a second were made; this computer is too busy to judge by", sent)
	}
}

// browserTop is where the reports of the last run end: the end of the stage.
const browserTop = 60.0

// reports are what 1,000 machines say.
type reports struct {
	node      *consensus.Node
	tasks     []string
	start     time.Time
	from      float64 // percent at the start
	perSecond float64 // percent a second
}

// feed gives the node ten reports a second of each machine, spread evenly over
// the time, until stop is closed. It returns how many it gave. One that comes
// late says when it was due, so what is late here counts as age there.
func (r reports) feed(stop <-chan struct{}) (given int) {
	every := 100 * time.Millisecond / time.Duration(len(r.tasks))
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for {
		select {
		case <-stop:
			return given
		case <-tick.C:
		}
		for ; time.Duration(given)*every < time.Since(r.start); given++ {
			due := (time.Duration(given) * every).Seconds()
			r.node.Progress(r.tasks[given%len(r.tasks)], 1, wire.Progress{Stage: wire.StageDownloading,
				Percentage: min(r.from+due*r.perSecond, browserTop),
				Details:    wire.ProgressDetails{BytesDownloaded: uint64(due * 112.5e6), BytesTotal: 4 << 30, SpeedMbps: 900}})
		}
	}
}

// look samples the ages of a node's values, some at a time, until stop is closed. They are sorted, in
// milliseconds.
func (r reports) look(n *consensus.Node, stop <-chan struct{}) (ages []float64) {
	tick := time.NewTicker(53 * time.Millisecond) // not in step with anything
	defer tick.Stop()
	for first := 0; ; first++ {
		select {
		case <-stop:
			slices.Sort(ages)
			return ages
		case <-tick.C:
		}
		for i := first % 20; i < len(r.tasks); i += 20 {
			if p, ok := n.Latest(r.tasks[i]); ok && p.Percentage > r.from {
				made := time.Duration((p.Percentage - r.from) / r.perSecond * float64(time.Second))
				ages = append(ages, (time.Since(r.start)-made).Seconds()*1000)
			}
		}
	}
}

func processCPU(b *testing.B) time.Duration {
	b.Helper()
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// eyes is the browser, driven by a script that takes and gives lines of JSON.
type eyes struct {
	cmd *exec.Cmd
	in  io.WriteCloser
	out *bufio.Reader
}

func startEyes(b *testing.B, args ...string) *eyes {
	b.Helper()
	cmd := exec.CommandContext(b.Context(), "node", args...)
	cmd.Dir, cmd.Stderr = "e2e", os.Stderr
	// The script closes the browser when it is asked to end.
	cmd.Cancel, cmd.WaitDelay = func() error { return cmd.Process.Signal(syscall.SIGTERM) }, 10*time.Second
	in, err := cmd.StdinPipe()
	if err != nil {
		b.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		b.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		b.Fatal(err)
	}
	return &eyes{cmd: cmd, in: in, out: bufio.NewReader(out)}
}

func (e *eyes) read(b *testing.B, v any) {
	b.Helper()
	line, err := e.out.ReadBytes('\n')
	if err != nil {
		b.Fatalf("the browser has ended: %v", err)
	}
	if err := json.Unmarshal(line, v); err != nil {
		b.Fatalf("the browser says %q: %v", line, err)
	}
}

func (e *eyes) write(b *testing.B, v any) {
	b.Helper()
	if err := json.NewEncoder(e.in).Encode(v); err != nil {
		b.Fatal(err)
	}
}

// stop ends the browser: its script exits when its input closes.
func (e *eyes) stop() {
	// Both fail only if it has ended already.
	_ = e.in.Close()
	_ = e.cmd.Wait()
}

// browserConfig is an API on a real node; everything else is fake.
func browserConfig(n *consensus.Node) api.Config {
	cfg := apitest.NewNode().Config()
	cfg.Cluster, cfg.Contact, cfg.Now = realCluster{n}, heardNow{}, time.Now
	return cfg
}
