package journey

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/consensus/roster"
	"github.com/lpmos/lpmos/ui/api/client"
)

// patience is the limit for a whole command, whose progress the test cannot see.
const patience = 8 * time.Minute

// usualSilence is how long a rack may write to no console and no disk while a test waits for it.
const usualSilence = 3 * time.Minute

func repository(t testing.TB) string { return testkit.Repository(t) }
func thisBuild(t testing.TB) string  { return testkit.Made(t, "bin/lpmos") }

// builtImage may take minutes, so a test calls it before its rack takes cores.
func builtImage(t testing.TB, name string) string {
	return testkit.Made(t, "build/images/"+name+".raw")
}

func tinyImage(t testing.TB) string { return builtImage(t, "tiny") }

// needBrowser says that the test runs a script of ui/e2e.
func needBrowser(t testing.TB) {
	t.Helper()
	testkit.Need(t, "node", "chromium")
	testkit.Made(t, "ui/e2e/node_modules/.installed")
}

func browserScript(t testing.TB, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(t.Context(), "node", args...)
	cmd.Dir = filepath.Join(repository(t), "ui/e2e")
	return cmd
}

// rack is a virtual rack under test.
type rack struct {
	t   testing.TB
	ctx context.Context
	*lab.Rack
	c       *lab.Client
	dir     string
	silence time.Duration // after which a wait fails
}

// holdsUsedMachines is for tests that work with an unknown machine with data for more than its one minute in the agent.
var holdsUsedMachines = map[string]any{"release_after": "10m"}

// newRack starts a rack with the tiny image imported. Its logs are kept when the
// test fails.
func newRack(t testing.TB, o lab.Options) *rack {
	t.Helper()
	image := tinyImage(t)
	r := emptyRack(t, o)
	r.importImage("tiny", image)
	return r
}

// emptyRack is one without an image. It waits for a core of the host for each core of its guests. Unless
// the test says otherwise, a guest has one, of the model that is quickest to emulate.
func emptyRack(t testing.TB, o lab.Options) *rack {
	t.Helper()
	return emptyRackRunning(t, o, max(o.Machines, 1))
}

// emptyRackRunning is emptyRack for a test that powers on only so many machines at a time.
func emptyRackRunning(t testing.TB, o lab.Options, running int) *rack {
	t.Helper()
	testkit.NeedNamespaces(t)
	testkit.Need(t, "ip")
	o.Binary = cmp.Or(o.Binary, thisBuild(t))
	o.CPUs, o.CPUModel = cmp.Or(o.CPUs, 1), cmp.Or(o.CPUModel, testkit.GuestCPU)
	if !o.Simulated {
		testkit.Need(t, "qemu-system-x86_64", "dnsmasq", "/usr/share/OVMF/OVMF_CODE_4M.fd", "/dev/net/tun")
		testkit.Guests(t, running*o.CPUs)
	}
	dir, err := os.MkdirTemp("", "lpmos-rack-") // short: the control socket's name has a limit
	if err != nil {
		t.Fatal(err)
	}
	o.Dir, o.Listen = dir, "127.0.0.1:0"
	o.Out = testWriter{t}
	if o.MemoryMB == 0 {
		o.MemoryMB = 512
	}
	if o.DiskBytes == 0 {
		o.DiskBytes = 1 << 30
	}
	o.StartOff = true
	ctx, cancel := context.WithCancel(context.Background())
	r, err := lab.Start(ctx, o)
	if err != nil {
		cancel()
		t.Fatal(err)
	}
	k := &rack{t: t, ctx: ctx, Rack: r, c: r.Client(), dir: dir, silence: usualSilence + time.Duration(o.SelfTestSeconds)*time.Second}
	t.Cleanup(func() {
		cancel()
		if err := r.Wait(); err != nil {
			t.Errorf("rack: %v", err)
		}
		if t.Failed() {
			k.keepLogs()
		}
		os.RemoveAll(dir)
	})
	k.await("the node is healthy", func() bool {
		code, _ := k.call("GET", "/api/v1/health", nil, nil)
		return code == 200
	})
	// The journeys exceed the limit for one-person approvals.
	k.await("one word installs any number of machines", func() bool {
		code, _ := k.call("PUT", "/api/v1/policy", map[string]any{"approval_cap": 1000, "approval_window_minutes": 1, "second_approver": "never"}, nil)
		return code == 200
	})
	k.leadElsewhere()
	return k
}

func (r *rack) keepLogs() {
	logs, _ := filepath.Glob(filepath.Join(r.dir, "machines/*/serial*.log"))
	nodeLogs, _ := filepath.Glob(filepath.Join(r.dir, "node-*/*.log"))
	for _, f := range append(logs, nodeLogs...) {
		b, err := os.ReadFile(f)
		if err != nil {
			continue
		}
		if len(b) > 6000 {
			b = b[len(b)-6000:]
		}
		r.t.Logf("the end of %s:\n%s", f, printable(b))
	}
}

func printable(b []byte) string {
	return strings.Map(func(c rune) rune {
		if c == '\n' || c >= ' ' && c != 0x7f {
			return c
		}
		return -1
	}, string(b))
}

type testWriter struct{ t testing.TB }

func (w testWriter) Write(b []byte) (int, error) {
	w.t.Log(strings.TrimRight(string(b), "\n"))
	return len(b), nil
}

// await checks a condition until it holds.
func (r *rack) await(what string, holds func() bool) {
	r.t.Helper()
	r.waitEvery(200*time.Millisecond).Until(r.t, what, holds)
}

func (r *rack) waitEvery(pause time.Duration) testkit.Wait {
	return testkit.Wait{Patience: r.silence, Every: pause, Progress: r.lastWrite, Explain: r.consoles}
}

// lastWrite is when a machine last wrote to its console or to a disk.
func (r *rack) lastWrite() (latest int64) {
	for _, pattern := range []string{"machines/*/serial.log", "machines/*/*.raw", "machines/*.raw", "*.raw"} {
		files, _ := filepath.Glob(filepath.Join(r.dir, pattern))
		for _, file := range files {
			info, err := os.Stat(file)
			if err == nil {
				latest = max(latest, info.ModTime().UnixNano())
			}
		}
	}
	return latest
}

// consoles summarizes the machines' latest output; keepLogs has all of it.
func (r *rack) consoles() string {
	var out strings.Builder
	logs, _ := filepath.Glob(filepath.Join(r.dir, "machines/*/serial.log"))
	for _, f := range logs {
		b, err := os.ReadFile(f)
		if err != nil {
			continue
		}
		said := strings.Split(strings.TrimSpace(printable(b)), "\n")
		fmt.Fprintf(&out, "%s said last: %s\n", filepath.Base(filepath.Dir(f)), strings.Join(said[max(0, len(said)-4):], " | "))
	}
	return out.String()
}

// well returns an undisturbed node, or else the first.
func (r *rack) well() lab.Node {
	r.t.Helper()
	for _, n := range r.state().Nodes {
		if n.Well() {
			return n.Node
		}
	}
	return r.Nodes()[0]
}

// by calls a node over its socket, as a user who can read its directory.
func by(n lab.Node) *http.Client {
	return &http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: client.DialAtTheNode(n.DataDir())}}
}

// call asks a node, and returns 0 if it is down.
func (r *rack) call(method, path string, in, out any) (int, string) {
	r.t.Helper()
	var body io.Reader
	if in != nil {
		b, err := json.Marshal(in)
		if err != nil {
			r.t.Fatal(err)
		}
		body = bytes.NewReader(b)
	}
	ctx, cancel := context.WithTimeout(r.ctx, 30*time.Second)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, method, "http://localhost"+path, body)
	if err != nil {
		r.t.Fatal(err)
	}
	if in != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	res, err := by(r.well()).Do(req)
	if err != nil {
		return 0, err.Error()
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	if err != nil {
		return 0, err.Error()
	}
	if out != nil && res.StatusCode/100 == 2 {
		if err := json.Unmarshal(text, out); err != nil {
			r.t.Fatalf("%s %s: %v in %.300s", method, path, err, text)
		}
	}
	return res.StatusCode, string(text)
}

func (r *rack) importImage(name, file string) {
	r.t.Helper()
	f, err := os.Open(file)
	if err != nil {
		r.t.Fatal(err)
	}
	defer f.Close()
	res, err := by(r.Nodes()[0]).Post("http://localhost/api/v1/images?name="+name, "application/octet-stream", f)
	if err != nil {
		r.t.Fatal(err)
	}
	defer res.Body.Close()
	if res.StatusCode != 201 {
		text, _ := io.ReadAll(res.Body)
		r.t.Fatalf("import %s: %d %s", name, res.StatusCode, text)
	}
}

// The parts of the API's documents that the tests look at.
type task struct {
	ID         string
	Generation uint64
	MachineID  string `json:"machine_id"`
	Status     wire.Status
	Plan       *wire.Plan
	PlanHash   string `json:"plan_hash"`
	Confirm    string
	Problem    string
	Review     string
	Phase      string
	PhaseText  string `json:"phase_text"`
	Actions    []string
	Held       *struct{ Reason string }
	Progress   *wire.Progress
	Error      *wire.TaskError
	Approval   *struct{ At time.Time }
	CameUp     *struct {
		At       time.Time
		Hostname string
	} `json:"came_up"`
	ReportedAt time.Time `json:"reported_at"`
	FinishedAt time.Time `json:"finished_at"`
	Logs       []struct {
		At   time.Time
		Text string
	}
}

// approval approves the task's plan as it was seen.
func (t task) approval() map[string]any {
	return map[string]any{"approved": true, "plan_hash": t.PlanHash, "confirm_serial": t.Confirm}
}

type machine struct {
	ID, Name   string
	Phase      string
	Addresses  map[string]string
	ReportedAt time.Time       `json:"reported_at"`
	Inventory  *wire.Inventory `json:"inventory"`
	IDs        struct{ MACs []string }
}

// machineOf waits until the machine with this MAC has reported.
func (r *rack) machineOf(mac string) machine {
	r.t.Helper()
	var found machine
	r.await("machine "+mac+" reports", func() bool {
		var all []machine
		r.list("/api/v1/machines", "machines", &all)
		for _, m := range all {
			for _, have := range m.IDs.MACs {
				if have == mac && !m.ReportedAt.IsZero() {
					found = m
					return true
				}
			}
		}
		return false
	})
	var whole machine
	if code, text := r.call("GET", "/api/v1/machines/"+found.ID, nil, &whole); code != 200 {
		r.t.Fatalf("machine %s: %d %s", found.ID, code, text)
	}
	return whole
}

// list reads a listing, either bare or under a key.
func (r *rack) list(path, name string, out any) {
	r.t.Helper()
	code, text := r.call("GET", path, nil, nil)
	if code != 200 {
		return
	}
	raw := []byte(text)
	var under map[string]json.RawMessage
	if json.Unmarshal(raw, &under) == nil && under[name] != nil {
		raw = under[name]
	}
	if err := json.Unmarshal(raw, out); err != nil {
		r.t.Fatalf("%s: %v", path, err)
	}
}

func (r *rack) task(id string) (t task) {
	r.t.Helper()
	r.await("the node tells of task "+id, func() bool {
		code, _ := r.call("GET", "/api/v1/tasks/"+id, nil, &t)
		return code == 200
	})
	return t
}

// approve makes a task for a waiting machine and approves its plan.
func (r *rack) approve(mac, hostname, disk string) task {
	r.t.Helper()
	return r.approveImage("tiny", mac, hostname, disk)
}

func (r *rack) approveImage(system, mac, hostname, disk string) task {
	r.t.Helper()
	var made task
	code, text := r.call("POST", "/api/v1/tasks", map[string]any{
		"target_mac": mac, "os_type": system,
		"disk_layout": map[string]any{"disk": disk}, "network_config": map[string]any{"hostname": hostname},
	}, &made)
	if code != 201 {
		r.t.Fatalf("make task: %d %s", code, text)
	}
	if made.Status != wire.StatusPendingApproval {
		r.t.Fatalf("task for a waiting machine is %s: %s", made.Status, made.Problem)
	}
	code, text = r.call("PUT", "/api/v1/tasks/"+made.ID+"/approve", made.approval(), nil)
	if code != 200 {
		r.t.Fatalf("approve: %d %s", code, text)
	}
	return made
}

// until waits for a task to be as wanted; a failed task ends the test.
func (r *rack) until(id, what string, holds func(task) bool) task {
	r.t.Helper()
	var t task
	r.await(fmt.Sprintf("task %s %s", id, what), func() bool {
		t = r.task(id)
		if t.Status == wire.StatusFailed && t.Error != nil && !holds(t) {
			r.t.Fatalf("task %s failed: %v", id, t.Error)
		}
		return holds(t)
	})
	return t
}

func completed(t task) bool { return t.Status == wire.StatusCompleted }
func cameUp(t task) bool    { return t.CameUp != nil }

func (r *rack) state() lab.State {
	r.t.Helper()
	s, err := r.c.State(r.ctx)
	if err != nil {
		r.t.Fatal(err)
	}
	return s
}

func (r *rack) powerOn(name string) {
	r.t.Helper()
	if err := r.c.PowerOn(r.ctx, name); err != nil {
		r.t.Fatal(err)
	}
}

// waitSerial returns the moment that the console shows the pattern, so that a test can act on it.
func (r *rack) waitSerial(name, pattern string, from int) (m lab.Match) {
	r.t.Helper()
	ended := make(chan error, 1)
	go func() {
		var err error
		m, err = r.c.WaitSerial(r.ctx, name, pattern, from)
		ended <- err
	}()
	r.waitEvery(time.Millisecond).Until(r.t, fmt.Sprintf("%s says %q", name, pattern), func() bool {
		select {
		case err := <-ended:
			r.do(err)
			return true
		case <-time.After(time.Second):
			return false
		}
	})
	return m
}

// do fails the test if a step fails.
func (r *rack) do(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// everyNodeHolds waits until an image is on every node.
func (r *rack) everyNodeHolds(name string) {
	r.t.Helper()
	r.await("every node holds image "+name, func() bool {
		var s roster.Status
		if code, _ := r.call("GET", "/api/v1/cluster", nil, &s); code != 200 {
			return false
		}
		whole := 0
		for _, m := range s.Members {
			for _, h := range m.Described.Images {
				if h.Total > 0 && h.Have == h.Total {
					whole++
				}
			}
		}
		return whole == len(s.Members)
	})
}

// leader is the name of the node that leads, "" while nobody does.
func (r *rack) leader() string {
	var c struct {
		Members []struct {
			Name   string
			Leader bool
		}
	}
	if code, _ := r.call("GET", "/api/v1/cluster", nil, &c); code != 200 {
		return ""
	}
	for _, m := range c.Members {
		if m.Leader {
			return m.Name
		}
	}
	return ""
}

func (r *rack) lpmos(args ...string) *exec.Cmd {
	cmd := exec.CommandContext(r.ctx, thisBuild(r.t), args...)
	cmd.Env = append(os.Environ(), "LPMOS_DATA_DIR="+r.well().DataDir())
	return cmd
}

func (r *rack) run(cmd *exec.Cmd) string {
	r.t.Helper()
	out, err := cmd.CombinedOutput()
	if r.t.Logf("%q\n%s", cmd.Args, out); err != nil {
		r.t.Fatal(err)
	}
	return string(out)
}

// start starts a command and returns what waits for its success.
func (r *rack) start(cmd *exec.Cmd) (wait func()) {
	r.t.Helper()
	var out strings.Builder
	cmd.Stderr = &out
	if cmd.Stdout == nil {
		cmd.Stdout = &out
	}
	if err := cmd.Start(); err != nil {
		r.t.Fatal(err)
	}
	waited := false
	r.t.Cleanup(func() {
		if waited || !r.t.Failed() {
			return
		}
		// If the command ended early, its error is the reason for the failure.
		_ = cmd.Process.Kill()
		cmd.WaitDelay = time.Second
		err := cmd.Wait()
		r.t.Logf("%q: %v\n%s", cmd.Args, err, &out)
	})
	return func() {
		r.t.Helper()
		waited = true
		err := cmd.Wait()
		if r.t.Log(out.String()); err != nil {
			r.t.Fatalf("%q: %v", cmd.Args, err)
		}
	}
}
