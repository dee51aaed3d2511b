package agent

import (
	"context"
	"encoding/json"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/testkit"
)

// watched is a rig whose node knows readings and checks, and holds a poll until the test answers it.
type watched struct {
	*rig
	cfg      Config
	orders   chan wire.ApprovalResponse
	readings chan wire.Readings
	results  chan wire.CheckResult
	rounds   chan wire.Inventory // what Read is given; it waits for the test to take that
	status   atomic.Int32        // of the answer to readings
	bytes    http.HandlerFunc

	state sync.Mutex
	now   wire.Readings
}

func newWatched(t *testing.T) *watched {
	t.Parallel()
	w := &watched{
		rig: newRig(t), orders: make(chan wire.ApprovalResponse), rounds: make(chan wire.Inventory),
		readings: make(chan wire.Readings, 100), results: make(chan wire.CheckResult, 100),
		now: wire.Readings{Disks: []wire.DiskHealth{{Grade: wire.GradeGood}}, Ports: []wire.Port{{Link: true}}},
	}
	w.status.Store(204)
	w.bytes = func(out http.ResponseWriter, _ *http.Request) { _, _ = out.Write(make([]byte, 1000)) }
	w.srv = w.cluster.Server(http.HandlerFunc(w.serve))
	w.cfg = w.config()
	w.cfg.Silence, w.cfg.ReadEvery = time.Minute, time.Millisecond
	w.cfg.Read = func(ctx context.Context, inv wire.Inventory) wire.Readings {
		select {
		case w.rounds <- inv:
		case <-ctx.Done():
		}
		w.state.Lock()
		defer w.state.Unlock()
		return w.now
	}
	return w
}

func (w *watched) serve(out http.ResponseWriter, q *http.Request) {
	switch strings.TrimPrefix(q.URL.Path, "/api/v1/agent/") {
	case "approval/52:54:00:aa:bb:01":
		select {
		case order := <-w.orders:
			_ = json.NewEncoder(out).Encode(order)
		case <-q.Context().Done():
		}
	case "readings":
		var got wire.Readings
		_ = json.NewDecoder(q.Body).Decode(&got)
		status := int(w.status.Load())
		w.readings <- got
		out.WriteHeader(status)
	case "check":
		var got wire.CheckResult
		_ = json.NewDecoder(q.Body).Decode(&got)
		w.results <- got
	case "check/bytes":
		w.bytes(out, q)
	default:
		w.rig.serve(out, q)
	}
}

// start runs the agent until the test ends or stop is called.
func (w *watched) start() (stop func()) {
	a, err := New(w.cfg)
	if err != nil {
		w.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { _, _ = a.Run(ctx) })
	stop = func() {
		cancel()
		running.Wait()
	}
	w.t.Cleanup(stop)
	return stop
}

func receive[T any](t *testing.T, from <-chan T) T {
	t.Helper()
	select {
	case v := <-from:
		return v
	case <-time.After(testkit.Patience):
		t.Fatal("nothing came")
		panic("unreachable")
	}
}

// pass lets n whole rounds see the readings, and returns how many were sent meanwhile.
func (w *watched) pass(n int, now wire.Readings) (sent int) {
	w.t.Helper()
	w.state.Lock()
	w.now = now
	w.state.Unlock()
	for range n + 1 {
		receive(w.t, w.rounds)
	}
	for len(w.readings) > 0 {
		<-w.readings
		sent++
	}
	return sent
}

func diskAt(grade wire.Grade, celsius int) wire.Readings {
	return wire.Readings{Disks: []wire.DiskHealth{{Grade: grade, Celsius: &celsius, Reason: strconv.Itoa(celsius)}}}
}

func cabledTo(port string) wire.Readings {
	return wire.Readings{Ports: []wire.Port{{Link: true, Neighbour: &wire.Neighbour{Switch: "leaf-7", Port: port}}}}
}

func TestReadingsAreSentAfterAReportAndWhenTheyAreNews(t *testing.T) {
	w := newWatched(t)
	w.start()
	inBay := diskAt(wire.GradeBad, 31)
	inBay.Disks[0].Place.Bay = "3" // a shelf may answer after its disks
	for i, step := range []struct {
		now  wire.Readings
		sent int
	}{
		{diskAt(wire.GradeGood, 30), 1},
		{diskAt(wire.GradeGood, 31), 0},
		{diskAt(wire.GradeBad, 31), 1},
		{inBay, 1},
		{cabledTo("1"), 1},
		{cabledTo("1"), 0},
		{cabledTo("2"), 1},
	} {
		if sent := w.pass(3, step.now); sent != step.sent {
			t.Errorf("step %d: sent %d times, want %d", i, sent, step.sent)
		}
	}
	w.orders <- wire.ApprovalResponse{Verdict: wire.VerdictReport}
	w.orders <- wire.ApprovalResponse{Verdict: wire.VerdictWait}
	if sent := w.pass(3, cabledTo("2")); sent != 1 {
		t.Errorf("after another report: sent %d times", sent)
	}
}

func TestANodeThatKnowsNoReadingsIsLeftInPeace(t *testing.T) {
	w := newWatched(t)
	w.status.Store(404)
	stop := w.start()
	if sent := w.pass(refusedRounds/2, cabledTo("1")); sent != 1 {
		t.Errorf("asked %d times", sent)
	}
	w.status.Store(204)
	if sent := w.pass(2*refusedRounds, cabledTo("1")); sent != 1 {
		t.Errorf("after an upgrade: sent %d times", sent)
	}
	stop()
	if said := w.console.String(); strings.Count(said, "\n") != 1 {
		t.Errorf("the console says more than that it has reported:\n%s", said)
	}
}

func TestANodeThatIsBusyGetsTheReadingsLater(t *testing.T) {
	w := newWatched(t)
	w.status.Store(429)
	w.start()
	if sent := w.pass(50, cabledTo("1")); sent < 2 || sent > 10 {
		t.Errorf("in 50 rounds they were sent %d times", sent)
	}
	w.status.Store(204)
	if sent := w.pass(2*failedRounds, cabledTo("1")); sent == 0 {
		t.Error("they were not sent again")
	}
}

func TestAReadingThatHangsHoldsUpNoInstall(t *testing.T) {
	w := newWatched(t)
	w.srv = w.cluster.Server(http.HandlerFunc(w.rig.serve))
	w.cfg.Nodes, w.verdicts = []string{w.srv.URL}, []wire.ApprovalResponse{install()}
	if got := w.run(w.cfg); got != OutcomeInstalled { // nobody takes from w.rounds
		t.Errorf("outcome %q", got)
	}
}

func TestDisksAreNotAskedWhileTheyAreErased(t *testing.T) {
	w := newWatched(t)
	erasing := make(chan struct{})
	w.installs = func(ctx context.Context, _ wire.Grant, _ Source, _ func(wire.Progress)) error {
		close(erasing)
		<-ctx.Done()
		return ctx.Err()
	}
	hangs, hanging := atomic.Bool{}, make(chan context.Context, 1)
	read := w.cfg.Read
	w.cfg.Read = func(ctx context.Context, inv wire.Inventory) wire.Readings {
		if hangs.CompareAndSwap(true, false) {
			hanging <- ctx
			<-ctx.Done()
			return diskAt(wire.GradeUnknown, 0)
		}
		return read(ctx, inv)
	}
	w.start()
	w.pass(1, diskAt(wire.GradeBad, 30))
	hangs.Store(true)
	var underWay context.Context
	for underWay == nil {
		select {
		case <-w.rounds:
		case underWay = <-hanging:
		}
	}

	g := approved()
	g.Plan.Erasure = &wire.Erasure{Method: wire.EraseClear}
	g.PlanHash = g.Plan.Hash()
	w.orders <- installing(g)
	receive(t, erasing)
	if underWay.Err() == nil {
		t.Error("the reading that was under way goes on")
	}
	w.state.Lock()
	w.now = cabledTo("1")
	w.state.Unlock()
	if inv := receive(t, w.rounds); len(inv.Disks) != 0 || len(inv.NICs) != 1 {
		t.Errorf("Read is given %+v", inv)
	}
	if got := receive(t, w.readings); len(got.Disks) != 1 || got.Disks[0].Grade != wire.GradeBad || len(got.Ports) != 1 {
		t.Errorf("the node is told %+v, want the cable and the disk as it was", got)
	}
}
