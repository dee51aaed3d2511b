//go:build system

package ui

import (
	"cmp"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/netreport/netreporttest"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/consensus/roster"
	"github.com/lpmos/lpmos/ui/api/apitest"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

var script = flag.String("script", "", "arguments of node, which runs in ui/e2e, in place of the tests")

// TestDashboardInChromium runs each e2e/NAME.test.mjs as the subtest NAME, against nodes in memory: the
// real handlers and rules over apitest. The scripts start and control the nodes through e2e/node.mjs.
//
//tier:no-qemu
func TestDashboardInChromium(t *testing.T) {
	t.Parallel()
	testkit.ReadsManual(t) // in manual.test.mjs
	needBrowser(t)
	if *script != "" {
		runScript(t, strings.Fields(*script)...)
		return
	}
	files, err := fs.Glob(os.DirFS("e2e"), "*.test.mjs")
	if len(files) == 0 {
		t.Fatalf("no tests in e2e (%v)", err)
	}
	needBinary := []string{"signin", "sso", "jobs", "install_form"}
	for _, file := range files {
		if name := strings.TrimSuffix(file, ".test.mjs"); !slices.Contains(needBinary, name) {
			t.Run(name, func(t *testing.T) { runTests(t, name) })
		}
	}
}

//tier:no-qemu
func TestSigningInWithChromium(t *testing.T) {
	t.Parallel()
	testkit.Made(t, "bin/lpmos")
	needBrowser(t)
	runTests(t, "signin")
}

//tier:no-qemu
func TestSingleSignOnInChromium(t *testing.T) {
	t.Parallel()
	testkit.Made(t, "bin/lpmos")
	needBrowser(t)
	runTests(t, "sso")
}

//tier:no-qemu
func TestDownloadsAndCommandsInChromium(t *testing.T) {
	t.Parallel()
	testkit.Made(t, "bin/lpmos")
	needBrowser(t)
	runTests(t, "jobs")
}

//tier:no-qemu
func TestTheInstallFormAgreesWithTheCLI(t *testing.T) {
	t.Parallel()
	testkit.Made(t, "bin/lpmos")
	needBrowser(t)
	runTests(t, "install_form")
}

// The main journeys work in a second browser too.
//
//tier:no-qemu
func TestDashboardInFirefox(t *testing.T) {
	testkit.Made(t, "bin/lpmos") // for signin
	needToDrive(t, "/usr/bin/firefox-esr")
	t.Setenv("LPMOS_BROWSER", "firefox")
	for _, name := range []string{"overview", "machine_page", "pages", "settings", "columns", "erase", "batch", "signin"} {
		t.Run(name, func(t *testing.T) { runTests(t, name) })
	}
}

func runTests(t *testing.T, name string) { runScript(t, "--test-reporter=spec", name+".test.mjs") }

func runScript(t *testing.T, args ...string) {
	starter := httptest.NewServer(command(func(_ *http.Request, a rackArgs) any { return startRack(t, a) }))
	defer starter.Close()
	cmd := exec.CommandContext(t.Context(), "node", args...)
	cmd.Dir, cmd.Env = "e2e", append(os.Environ(), "LPMOS_TEST_NODES="+starter.URL)
	cmd.Stdout, cmd.Stderr = t.Output(), t.Output()
	if err := cmd.Run(); err != nil {
		t.Fatal(err)
	}
}

// rackArgs are the arguments of all commands; each uses a few.
type rackArgs struct {
	Machines     int
	NoImages     bool
	Machine      int // its number, from 1
	IDs          []string
	Step         string
	Seconds      int
	Phase        types.Phase
	Percent      float64
	Details      wire.ProgressDetails
	Contents     wire.Contents // of the first disk
	Disks        []wire.Disk
	Readings     wire.Readings
	Storage      wire.StorageReport
	Members      map[string]wire.MemberState // by serial
	Status       *roster.Status
	DoctorReport *types.DoctorReport
	Unregistered []types.UnregisteredImage
}

func command(run func(*http.Request, rackArgs) any) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var a rackArgs
		if err := json.NewDecoder(r.Body).Decode(&a); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		_ = json.NewEncoder(w).Encode(run(r, a))
	}
}

// rack is one node with its machines.
type rack struct {
	*apitest.Node
	t           *testing.T
	lost        sync.Map // ids of machines
	sockets     sync.Map // net.Conn
	requests    sync.Map // paths
	offline     atomic.Bool
	examination atomic.Pointer[types.DoctorReport]
}

// rackPhases are the phases of machines 1 to 12; further machines repeat them.
var rackPhases = []types.Phase{"installed", "installed", "installing", "waiting", "installed", "queued", "discovered", "installed", "failed", "installing", "lost", "erasing"}

// startRack serves a new node until the test ends, and returns its URL.
func startRack(t *testing.T, a rackArgs) string {
	r := &rack{Node: apitest.NewNode(), t: t}
	r.examination.Store(&types.DoctorReport{Verdict: "fail", Checks: []types.Check{
		{ID: "configuration", Verdict: "ok", Reason: "the node was started with it"},
		{ID: "clock", Depth: 1, Verdict: "warn", Reason: "not synchronised", Fix: "sudo timedatectl set-ntp true"},
		{ID: "link", Of: "eno2", Depth: 2, Verdict: "fail", Reason: "no carrier: nothing is plugged in, or the other end is off", Fix: "ip link show eno2"},
		{ID: "bmc", Verdict: "skip", Reason: "this version does not power machines on"},
	}})
	cfg := Config{API: netreporttest.With(r.Config()), Static: os.DirFS("static"), Reload: true, Manual: os.DirFS(".."), Limits: Limits{Slow: 300 * time.Millisecond}}
	cfg.API.Contact = r
	cfg.API.ImageLacksLogin = func(digest string) bool { return digest == lockedDigest }
	cfg.API.Unregistered = &storedImages{images: a.Unregistered}
	cfg.API.Examine = func(context.Context) types.DoctorReport { return *r.examination.Load() }
	u, err := New(cfg)
	if err != nil {
		t.Error(err)
		return ""
	}
	r.fill(a)
	mux := http.NewServeMux()
	mux.Handle("POST /test/{command}", command(r.control))
	mux.HandleFunc("/", func(w http.ResponseWriter, q *http.Request) {
		r.requests.Store(q.URL.Path, true)
		if q.URL.Path == "/ws" && r.offline.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		who := apitest.Anna
		if name := q.Header.Get("X-Test-User"); name != "" {
			who.Name, who.UserID = name, "u-"+name
		}
		role, err := q.Cookie("test-role")
		if err == nil {
			who.Role = people.Role(role.Value)
		}
		auth.As(who, u).ServeHTTP(w, q)
	})
	srv := httptest.NewUnstartedServer(mux)
	srv.Config.ConnState = func(c net.Conn, s http.ConnState) {
		if s == http.StateHijacked {
			r.sockets.Store(c, true)
		}
	}
	srv.Start()
	t.Cleanup(srv.Close)
	t.Cleanup(u.Close)
	return srv.URL + "/"
}

// control does what machines, peers and the network would do to a real node.
func (r *rack) control(q *http.Request, a rackArgs) any {
	i := a.Machine
	switch name := q.PathValue("command"); name {
	case "step":
		for _, id := range a.IDs {
			r.step(id, a)
		}
	case "twin": // another machine with its UUID
		twin := rackReport(2000+i, a.Contents)
		twin.Inventory.System.UUID, twin.Inventory.System.Serial = rackReport(i, a.Contents).Inventory.System.UUID, "TWIN"
		_, _ = r.Cluster.Propose(q.Context(), twin) // refused until a person has settled it
	case "file-servers": // from machine 2 to this one, and an image for them
		r.do(fleet.PutImage{Image: apitest.ReadyImage()})
		for n := 2; n <= i; n++ {
			report := rackReport(n, wire.Contents{})
			report.Inventory.Disks = apitest.FileServerDisks(fmt.Sprint(n), 6)
			r.do(report)
		}
	case "cloud-image": // it has no login of its own
		image := apitest.ReadyImage()
		image.Name, image.Digest = "cloud", lockedDigest
		r.do(fleet.PutImage{Image: image})
	case "with-disks": // a new machine with these disks
		report := rackReport(i, wire.Contents{})
		report.Inventory.Disks = a.Disks
		r.do(report)
	case "wait":
		r.Clock.Move(time.Duration(a.Seconds) * time.Second)
	case "add":
		r.add(i, a.Phase)
	case "report":
		r.report(i, a.Contents)
	case "progress": // of all machines up to this one
		for ; i > 0; i-- {
			r.Cluster.Progress(rackID("t", i), downloaded(a.Percent))
		}
	case "finish":
		r.finish(i)
	case "stall":
		r.firmware(i)
		since := r.Clock.Now()
		s := &types.Stall{ID: "loader-silent", Text: "loaded snponly.efi, then silent for 40 s: did Secure Boot refuse it?",
			Hint: "switch Secure Boot off in the machine's setup", Since: since, At: r.Clock.Move(40 * time.Second)}
		r.Sightings.Stalls(rackMAC(i), s)
		r.event(i, 0, types.Sighting{Kind: "stall", Step: "stalled", Stall: s.ID, Text: s.Text, Hint: s.Hint})
		return s
	case "disk-loop":
		r.Sightings.Stalls(rackMAC(i), &types.Stall{ID: "disk-loop", Text: "boot loop: the local disk failed to boot 3 times", At: r.Clock.Now()})
	case "installer-silent":
		r.Sightings.Stalls(rackMAC(i), &types.Stall{ID: name, Text: "the OS has not reported its first boot", Hint: "check the console", At: r.Clock.Now()})
	case "reboot":
		r.Sightings.Stalls(rackMAC(i), nil)
		r.firmware(i)
	case "status":
		if a.Status != nil {
			r.Membership.Set(func(s *roster.Status) { *s = *a.Status })
		}
		return r.Membership.Status()
	case "publish":
		r.Catalog.Build.Add(1)
	case "publishers-unreachable":
		r.Catalog.Unreachable.Store(true)
	case "publishers-asked":
		return r.Catalog.Asked.Load()
	case "peer-down":
		r.Membership.Silence()
	case "cut-off":
		r.Membership.CutOff()
	case "doctor":
		r.examination.Store(a.DoctorReport)
	case "offline":
		r.offline.Store(true)
		for c := range r.sockets.Range {
			_ = c.(net.Conn).Close()
		}
	case "requests":
		var paths []any
		for p := range r.requests.Range {
			paths = append(paths, p)
		}
		return paths
	case "online":
		r.offline.Store(false)
	default:
		r.t.Errorf("unknown command %q", name)
	}
	return nil
}

// LastContact has every agent in contact but those of lost machines.
func (r *rack) LastContact(id string) time.Time {
	if _, lost := r.lost.Load(id); lost {
		return time.Time{}
	}
	return r.Clock.Now()
}

func rackID(kind string, i int) string { return fmt.Sprintf("%s-%d", kind, i) }
func rackMAC(i int) string             { return fmt.Sprintf("52:54:00:00:%02x:%02x", i>>8, i&255) }
func rackIP(i int) string              { return fmt.Sprintf("10.77.%d.%d", i/100, 100+i%100) }

func downloaded(percent float64) wire.Progress {
	return wire.Progress{Stage: wire.StageDownloading, Percentage: percent, Details: wire.ProgressDetails{SpeedMbps: 700 + 3*percent}}
}

func (r *rack) do(body fleet.Body) any {
	out, err := r.Cluster.Propose(context.Background(), body)
	if err != nil {
		r.t.Errorf("%T: %v", body, err)
	}
	return out
}

func (r *rack) fill(a rackArgs) {
	r.do(fleet.PutPolicy{ApprovalCap: 1000, ApprovalWindow: time.Minute, SecondApprover: fleet.SecondOverCap, By: "anna"})
	for _, m := range r.Membership.Status().Members {
		r.do(fleet.PutNode{Node: fleet.Node{ID: m.ID, Name: m.Name, RegionID: m.Region, Address: m.Dashboard, Version: m.Version}})
	}
	if a.NoImages {
		return
	}
	r.do(fleet.PutImage{Image: fleet.Image{Name: "debian-12", OSType: "debian", OSVersion: "12", Digest: strings.Repeat("d", 64), SizeBytes: 2 << 30, Stored: 340 << 20, Sector: 512}})
	r.do(fleet.PutImage{Image: fleet.Image{Name: "tiny", OSType: "tiny", Digest: strings.Repeat("7", 64), SizeBytes: 64 << 20, Stored: 9 << 20, Sector: 512}})
	r.Leases.Lend(types.Lease{Address: "10.77.0.50", State: shared.LeaseLent, MAC: "52:54:00:ff:ff:01", Until: r.Clock.Now().Add(24 * time.Hour)})
	for i := 1; i <= a.Machines; i++ {
		r.add(i, cmp.Or(a.Phase, rackPhases[(i-1)%len(rackPhases)]))
	}
	r.Clock.Move(2 * time.Minute) // long enough for a machine to count as lost
}

func (r *rack) event(i int, after time.Duration, s types.Sighting) {
	s.At, s.MAC, s.Node = r.Clock.Move(after), rackMAC(i), "n2"
	r.Sightings.Add(s)
}

// firmware boots a machine as far as its loader.
func (r *rack) firmware(i int) {
	r.Sightings.SetAddress(rackMAC(i), rackIP(i))
	r.event(i, time.Second, types.Sighting{Kind: "dhcp", Step: "offer", Stage: "pxe", Text: "PXE firmware (UEFI) asked for an address"})
	r.event(i, 4*time.Second, types.Sighting{Kind: "dhcp", Step: "ack", Stage: "pxe", Text: "PXE firmware (UEFI) got an address"})
	r.event(i, 100*time.Millisecond, types.Sighting{Kind: "tftp", Step: "served", File: "snponly.efi", Text: "fetched snponly.efi over TFTP"})
	r.event(i, 900*time.Millisecond, types.Sighting{Kind: "router", Text: "asked for an IPv6 router"})
}

func (r *rack) report(i int, first wire.Contents) { r.do(rackReport(i, first)) }

func rackReport(i int, first wire.Contents) fleet.ReportMachine {
	inv := apitest.Server()
	inv.Version = wire.InventoryVersion
	inv.System.UUID, inv.System.Serial = fmt.Sprintf("4c4c4544-0035-4d10-8052-%012x", i), rackID("LAB", i)
	inv.NICs = []wire.NIC{{Name: "eno1", MAC: rackMAC(i), IP: rackIP(i), Link: true, Boot: true}}
	for n := range inv.Disks {
		inv.Disks[n].Serial, inv.Disks[n].WWN = fmt.Sprintf("LAB-%d-D%d", i, n+1), fmt.Sprintf("naa.5002538e%06x%02x", i, n)
	}
	inv.Disks[0].Contents = first
	inv.Disks[1].Contents.Partitions[1].FSLabel = "keep-me"
	return fleet.ReportMachine{NewID: rackID("m", i), RegionID: "dc1", BootID: rackID("b", i), SessionHash: rackID("s", i), MAC: rackMAC(i), IP: rackIP(i), Inventory: inv}
}

// add takes a new machine through an install as far as a phase. Machine 1 has a whole
// timeline: two boots, 15 s for the agent to start and 38 s until the approval.
func (r *rack) add(i int, phase types.Phase) {
	if i == 1 {
		r.firmware(i)
		r.firmware(i)
		r.Clock.Move(13100 * time.Millisecond)
	}
	r.report(i, wire.Contents{})
	if phase == types.PhaseDiscovered {
		return
	}
	task, _ := r.do(fleet.CreateTask{ID: rackID("t", i), RegionID: "dc1", TargetMAC: rackMAC(i), PhoneToken: rackID("token", i),
		Spec: fleet.Spec{Settings: fleet.Settings{Image: "debian-12"}, OSVersion: "12", Hostname: rackID("web", i)}}).(*fleet.Task)
	if task == nil || phase == types.PhaseWaiting {
		return
	}
	if i == 1 {
		r.Clock.Move(37 * time.Second)
	}
	r.do(fleet.DecideTask{TaskID: task.ID, Approved: true, PlanHash: task.PlanHash, By: "anna"})
	if phase == types.PhaseQueued {
		return
	}
	r.do(fleet.StartInstall{TaskID: task.ID, Generation: 1, PlanHash: task.PlanHash, SessionHash: rackID("s", i)})
	if phase == types.PhaseErasing {
		r.Cluster.Progress(task.ID, wire.Progress{Stage: wire.StagePartitioning, Percentage: float64(3 + i%15)})
		return
	}
	r.do(fleet.Advance{Items: []fleet.AdvanceItem{{TaskID: task.ID, Generation: 1, Progress: downloaded(20)}}})
	switch phase {
	case types.PhaseInstalling:
		r.Cluster.Progress(task.ID, downloaded(float64(20+i*7%40)))
	case types.PhaseLost:
		r.lost.Store(rackID("m", i), true)
	case types.PhaseFailed:
		r.do(fleet.FinishInstall{TaskID: task.ID, Generation: 1, SessionHash: rackID("s", i),
			Error: &wire.TaskError{Code: wire.CodeVerifyFailed, Message: "read at 1.2 GB: input/output error", Details: "sector 2344960 of sda"}})
	case types.PhaseInstalled:
		r.finish(i)
	}
}

func (r *rack) finish(i int) {
	for _, p := range []wire.Progress{{Stage: wire.StageInstalling, Percentage: 71}, {Stage: wire.StageConfiguring, Percentage: 97}} {
		r.do(fleet.Advance{Items: []fleet.AdvanceItem{{TaskID: rackID("t", i), Generation: 1, Progress: p}}})
	}
	r.do(fleet.FinishInstall{TaskID: rackID("t", i), Generation: 1, SessionHash: rackID("s", i)})
	r.do(fleet.ReportUp{PhoneToken: rackID("token", i), Hostname: rackID("web", i), IP: rackIP(i)})
}

// lockedDigest is that of the only image without a login of its own.
var lockedDigest = strings.Repeat("c1", 32)
