//go:build system

package scale

import (
	"cmp"
	"context"
	"flag"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"runtime/debug"
	"testing"
	"time"

	"github.com/coder/websocket"
	"github.com/coder/websocket/wsjson"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
)

var (
	oldBinary = flag.String("old", "", "an earlier lpmos binary to compare with")
	logLevel  = flag.Int("level", 0, "the fleet's log level, which -old must support (default: the newest; with -old, the one before)")
)

// contender is one binary with its own copy of the fleet.
type contender struct {
	*node
	binary, dir string
	record      func(what string, value float64, unit string, tolerance float64)
}

// binariesAndLevel returns this build and, with -old, the earlier one, and the log level of their fleets.
func binariesAndLevel(t testing.TB) (binaries []string, level int) {
	if *oldBinary == "" {
		return []string{program(t)}, cmp.Or(*logLevel, fleet.Level)
	}
	runBinary(t, *oldBinary, "version") // a wrong path should fail before the fleet is made
	return []string{program(t), *oldBinary}, cmp.Or(*logLevel, fleet.Level-1)
}

// BenchmarkScale restores the same large fleet with this build and with an earlier one, and compares them.
func BenchmarkScale(b *testing.B) {
	binaries, level := binariesAndLevel(b)
	file := backupOf(b, fleetSize{machines: machines, installs: installs}, level)

	var table comparison
	defer table.report(b)
	var all []*contender
	for column, binary := range binaries {
		c := &contender{binary: binary, dir: filepath.Join(b.TempDir(), "data")}
		c.record = func(what string, value float64, unit string, tolerance float64) {
			table.add(column, what, value, unit, tolerance)
		}
		all = append(all, c)
	}
	// The binaries take turns, so that a change in the host's load affects both.
	inTurns := func(rounds int, measure func(*contender)) {
		for range rounds {
			for _, c := range all {
				measure(c)
			}
		}
	}

	inTurns(1, func(c *contender) { c.restoreAndBackUp(b, file) })
	inTurns(5, func(c *contender) { c.restart(b, "start") })
	measureIdle(all, "idle, no tab: share of a core")
	measureIdleTab(b, all)
	for _, r := range []struct{ what, path string }{
		{"first page of machines", "machines"},
		{"page filtered by label", "machines?select=rack%3Dr7"},
		{"page filtered by state", "machines?select=state%3Dinstalled"},
		{"page filtered by hardware", "machines?select=cores%3E1"},
		{"first page of tasks", "tasks"},
		{"tasks of one machine", "tasks?machine_id=" + consensustest.MachineID(machines/2)},
		{"statistics", "stats"},
	} {
		inTurns(3, func(c *contender) { c.measureRequest(r.what, "/api/v1/"+r.path) })
	}
	inTurns(1, func(c *contender) {
		c.record("memory after these requests", c.settledMemory(), "MB", notJudged) // depends on the last collection
		c.kill()
		lengthen(b, filepath.Join(c.dir, "raft"))
		debug.FreeOSMemory()
	})
	// Only once, because a running node may take a snapshot and so shorten the log.
	inTurns(1, func(c *contender) { c.restart(b, "start with the longest log") })
}

func (c *contender) restoreAndBackUp(t testing.TB, file string) {
	began := time.Now()
	runBinary(t, c.binary, "restore", file, "--unencrypted", "--data-dir", c.dir)
	c.record("restore: wall time", time.Since(began).Seconds(), "s", notJudged)

	c.node = startBinary(t, c.binary, c.dir) // not measured, because the first start raises the epoch
	passphrase := filepath.Join(t.TempDir(), "passphrase")
	if err := os.WriteFile(passphrase, []byte("four words that rhyme\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	began = time.Now()
	c.lpmos("backup", filepath.Join(t.TempDir(), "backup"), "--passphrase-file", passphrase)
	c.record("backup: wall time", time.Since(began).Seconds(), "s", notJudged)
}

func (c *contender) restart(t testing.TB, what string) {
	c.kill()
	c.node = startBinary(t, c.binary, c.dir)
	c.record(what+": wall time", c.after.Seconds(), "s", notJudged)
	c.record(what+": CPU time", c.cpu, "s", cpuTolerance)
	c.record(what+": memory at rest", c.settledMemory(), "MB", memoryTolerance)
	c.record(what+": peak memory", c.memory("VmHWM"), "MB", notJudged) // depends on the timing of collections
}

// measureRequest repeats a request for long enough that its mean CPU time includes garbage collection.
func (c *contender) measureRequest(what, path string) {
	const cpuSeconds = 1.5
	before, requests := c.cores(), 0.0
	for c.cores()-before < cpuSeconds {
		res, err := c.http.Get("http://localhost" + path)
		if err != nil {
			c.t.Fatal(err)
		}
		_, err = io.Copy(io.Discard, res.Body)
		_ = res.Body.Close()
		if err != nil || res.StatusCode != http.StatusOK {
			c.t.Fatalf("%s: status %d, %v", path, res.StatusCode, err)
		}
		requests++
	}
	c.record(what+": CPU time", 1000*(c.cores()-before)/requests, "ms", cpuTolerance)
}

// idlePeriod is how often an idle Go program collects garbage. A shorter measurement could include a collection of only
// one node.
const idlePeriod = 2 * time.Minute

// measureIdle records all the CPU time that the nodes use during the same period.
func measureIdle(all []*contender, what string) {
	began := time.Now()
	var before []float64
	for _, c := range all {
		before = append(before, c.cores())
	}
	time.Sleep(idlePeriod)
	for i, c := range all {
		c.record(what, 100*(c.cores()-before[i])/time.Since(began).Seconds(), "%", idleTolerance)
	}
}

func measureIdleTab(t testing.TB, all []*contender) {
	closed := make(chan error, len(all))
	for _, c := range all {
		conn := c.openTab()
		defer func() { _ = conn.CloseNow() }()
		go func() {
			for {
				if _, _, err := conn.Read(t.Context()); err != nil {
					closed <- err
					return
				}
			}
		}()
	}
	measureIdle(all, "idle, one tab: share of a core")
	if len(closed) > 0 {
		t.Fatalf("a tab was disconnected while it was measured: %v", <-closed)
	}
}

// openTab connects as the dashboard does, and reads the whole list.
func (c *contender) openTab() *websocket.Conn {
	ctx, cancel := context.WithTimeout(c.t.Context(), testkit.Patience)
	defer cancel()
	conn, _, err := websocket.Dial(ctx, "http://localhost/ws?view=list", &websocket.DialOptions{
		HTTPClient:      c.http,
		HTTPHeader:      http.Header{"Origin": {"http://localhost"}},
		CompressionMode: websocket.CompressionContextTakeover,
	})
	if err != nil {
		c.t.Fatal(err)
	}
	conn.SetReadLimit(-1)
	for {
		var frame struct{ Type string }
		if err := wsjson.Read(ctx, conn, &frame); err != nil {
			c.t.Fatal(err)
		}
		if frame.Type == "snapshot" { // follows the last part
			return conn
		}
	}
}
