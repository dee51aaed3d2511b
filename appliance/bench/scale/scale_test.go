//go:build system

// Package scale measures a node with 10,000 machines and 100,000 past tasks, and requests during a rollout, for
// `make bench-scale`, and the import and preparation of images, for `make bench-images`.
// It runs the real program, so it measures what people run.
package scale

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lpmos/lpmos/appliance/backup"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/client"
)

const installs = 10 // of each machine

// The sizes of the fleets, which -shrink divides.
var (
	machines             = 10_000
	smallFleet, bigFleet = 500, 5000
	rolloutSize          = 450
)

func init() {
	flag.Func("shrink", "divide the fleets by 2, 5 or 10, for a trial run", func(text string) error {
		divisor, err := strconv.Atoi(text)
		if err != nil || !slices.Contains([]int{2, 5, 10}, divisor) {
			return errors.New("use 2, 5 or 10")
		}
		for _, size := range []*int{&machines, &smallFleet, &bigFleet, &rolloutSize} {
			*size /= divisor
		}
		return nil
	})
}

var (
	newBinary = flag.String("new", "", "the lpmos binary to measure (default: build bin/lpmos)")
	keep      = flag.String("keep", "", "a directory that keeps the fleets between runs, since making them takes minutes")
	crowded   = flag.Bool("crowded", false, "give each machine a mirror, 150 PCI functions, 150 processor flags and a busy BMC")
)

// makeBackup puts the fleet into a directory, opens that as a node and has it make a backup.
func makeBackup(t testing.TB, s *fleet.State, file string) {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "source")
	if _, err := consensus.Restore(consensus.Restoring{Dir: dir, Term: 1, Created: time.Now(),
		State: s, Logger: slog.New(slog.DiscardHandler)}); err != nil {
		t.Fatal(err)
	}
	n := consensustest.Open(t, consensustest.Config(dir))
	defer func() { _ = n.Close() }() // the backup is complete by then
	out, err := os.Create(file)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := backup.Write(context.Background(), n, out); err != nil {
		t.Fatal(err)
	}
	if err := out.Close(); err != nil {
		t.Fatal(err)
	}
}

// backupOf returns the file with a fleet's backup, and makes it unless -keep has it.
func backupOf(t testing.TB, size fleetSize, level int) string {
	t.Helper()
	dir := cmp.Or(*keep, t.TempDir())
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(dir, fmt.Sprintf("%d-machines-level-%d", size.machines, level))
	if _, err := os.Stat(file); err != nil {
		makeBackup(t, largeFleet(t, size, level), file)
	}
	debug.FreeOSMemory() // or this process would collect its garbage while a node is timed
	return file
}

// crash stops a node and leaves its directory as it was before. A clean stop would take a snapshot.
func crash(t testing.TB, n *consensus.Node, dir string) {
	t.Helper()
	image := dir + ".crashed"
	if err := errors.Join(os.CopyFS(image, os.DirFS(dir)), n.Close(), os.RemoveAll(dir), os.Rename(image, dir)); err != nil {
		t.Fatal(err)
	}
}

// lengthen has machines report until the log is as long as a node lets it get
// before it makes a snapshot (logLimit in package consensus).
func lengthen(t testing.TB, dir string) {
	t.Helper()
	cfg := consensustest.Config(dir)
	cfg.SnapshotEntries, cfg.SnapshotBytes = 1<<40, 1<<40
	n := consensustest.Open(t, cfg)
	defer crash(t, n, dir)
	limit := int64(8 << 20)
	if size, ok := n.Stats()["snapshot_bytes"].(int64); ok {
		limit = max(limit, size/3)
	}
	limit -= limit / 20 // a snapshot is not due yet
	var entries int
	var bytes int64
	var mu sync.Mutex
	var wg sync.WaitGroup
	for range 64 {
		wg.Go(func() {
			for {
				mu.Lock()
				i, full := entries, bytes >= limit
				entries++
				mu.Unlock()
				if full {
					return
				}
				consensustest.Server(i%machines, inFull(i%machines, func(b fleet.Body) any {
					raw, err := json.Marshal(b)
					if err != nil {
						t.Error(err)
					}
					mu.Lock()
					bytes += int64(len(raw))
					mu.Unlock()
					result, err := n.Propose(context.Background(), b)
					if err != nil {
						t.Error(err)
					}
					return result
				}))
			}
		})
	}
	wg.Wait()
}

// node is the program, running.
type node struct {
	t       testing.TB
	network testkit.Network
	cmd     *exec.Cmd
	binary  string
	data    string
	http    *http.Client  // by the node's own socket
	after   time.Duration // from its start to its first answer
	cpu     float64       // seconds of all cores until then
}

func program(t testing.TB) string {
	if *newBinary != "" {
		return *newBinary
	}
	return testkit.Made(t, "bin/lpmos")
}

func runBinary(t testing.TB, binary string, args ...string) {
	t.Helper()
	if out, err := exec.Command(binary, args...).CombinedOutput(); err != nil {
		t.Fatalf("lpmos %s: %v\n%s", strings.Join(args, " "), err, out)
	}
}

// lpmos runs the command line against the node.
func (n *node) lpmos(args ...string) {
	n.t.Helper()
	n.t.Setenv("LPMOS_DATA_DIR", n.data)
	runBinary(n.t, n.binary, args...)
}

func start(t testing.TB, data string) *node { return startBinary(t, program(t), data) }

func startBinary(t testing.TB, binary, data string) *node {
	t.Helper()
	n := &node{t: t, binary: binary, data: data, http: &http.Client{Transport: &http.Transport{DialContext: client.DialAtTheNode(data)}}}
	network := testkit.NewNetwork(t) // the fleet's addresses may be those of real hosts
	if out, err := network.Command("ip", "link", "set", "lo", "up").CombinedOutput(); err != nil {
		t.Fatalf("bring up the loopback interface: %v\n%s", err, out)
	}
	n.network = network
	address := consensustest.Address(t)
	n.cmd = network.Command(binary, "up", "--user", "root", "--data-dir", data, "--listen", address, "--cluster-listen", consensustest.Address(t))
	var log strings.Builder
	n.cmd.Stderr = &log
	n.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} // should the test be killed
	began := time.Now()
	if err := n.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(n.kill)
	lastWords := func() string {
		n.kill()
		return log.String()
	}
	testkit.Wait{Explain: lastWords}.Until(t, "the node answers", func() bool {
		res, err := n.http.Get("http://localhost/api/v1/health")
		if err == nil {
			_ = res.Body.Close()
		}
		return err == nil
	})
	n.after, n.cpu = time.Since(began), n.cores()
	return n
}

// kill ends the program abruptly, as a power cut would.
func (n *node) kill() {
	if n.cmd.ProcessState == nil {
		n.cmd.Process.Kill() //nolint:errcheck // Wait says what became of it
		n.cmd.Wait()         //nolint:errcheck // it was killed
	}
}

// settledMemory returns the node's memory once it stops shrinking.
func (n *node) settledMemory() float64 {
	n.t.Helper()
	now := n.memory("VmRSS")
	for before, tries := now+1, 0; now < before && tries < 20; tries++ {
		time.Sleep(time.Second)
		before, now = now, n.memory("VmRSS")
	}
	return now
}

// memory is a line of /proc/PID/status, in MB.
func (n *node) memory(line string) float64 {
	n.t.Helper()
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.cmd.Process.Pid))
	if err != nil {
		n.t.Fatal(err)
	}
	for l := range strings.Lines(string(b)) {
		if rest, ok := strings.CutPrefix(l, line+":"); ok {
			kb, err := strconv.ParseFloat(strings.Fields(rest)[0], 64)
			if err != nil {
				n.t.Fatal(err)
			}
			return kb * 1024 / 1e6
		}
	}
	n.t.Fatalf("there is no line %s", line)
	return 0
}

// cores returns the program's CPU time so far, in seconds. On a busy machine it says more than wall
// time.
func (n *node) cores() float64 {
	n.t.Helper()
	// This is the clock of clock_getcpuclockid(3). /proc counts in steps of 10 ms, which is more than most requests take.
	clock := int32(^n.cmd.Process.Pid<<3 | 2)
	var used unix.Timespec
	if err := unix.ClockGettime(clock, &used); err != nil {
		n.t.Fatal(err)
	}
	return time.Duration(used.Nano()).Seconds()
}
