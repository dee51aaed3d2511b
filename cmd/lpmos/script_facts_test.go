package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/apitest"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

// handlerKey finds the handler that serveFleet started last.
type handlerKey struct{}

// factsCommand compares each client with the API, over the fleet of fleetCommand.
//
//	facts plant              add the problems that no other script command makes
//	facts compare            machine list, status and doctor
//	facts compare-dashboard  the dashboard's store, rows, filter and overview, run by Node.js
//	facts plant-every-kind   let another node report a problem of each kind
//	facts compare-every-kind status and the metrics
func factsCommand(ts *testscript.TestScript, _ bool, args []string) {
	if args[0] == "plant" {
		plantProblems(ts, ts.Value(fleetKey{}).(*apitest.Node))
		return
	}
	f := apiFacts{ts: ts, handler: *ts.Value(handlerKey{}).(*http.Handler)}
	f.get("/api/v1/machines", &f.MachineList)
	f.get("/api/v1/stats", &f.stats)
	switch args[0] {
	case "plant-every-kind":
		ts.Value(fleetKey{}).(*apitest.Node).Membership.ReportEveryProblem()
	case "compare-every-kind":
		f.compareEveryKind()
	case "compare":
		f.checkAPI()
		f.compareList()
		f.compareStatus()
		f.compareDoctor()
	case "compare-dashboard":
		f.compareDashboard()
	default:
		ts.Fatalf("facts has no command %q", args[0])
	}
}

func plantProblems(ts *testscript.TestScript, node *apitest.Node) {
	do := func(body fleet.Body) {
		_, err := node.Cluster.Propose(context.Background(), body)
		ts.Check(err)
	}
	do(fleet.PutWebhook{Name: "pager", Host: "pager.example", Sealed: []byte("sealed")})
	do(fleet.NoteDelivery{Name: "pager", Problem: "pager.example refused the connection"})

	// It boots from its second NIC, has a virtual CD and a revoked bootloader, and loses a disk with data.
	inv := apitest.Server()
	inv.Version = wire.InventoryVersion
	inv.System.Serial = "ODD"
	inv.NICs = []wire.NIC{{Name: "eno1", MAC: "52:54:00:00:09:01"}, {Name: "eno2", MAC: "52:54:00:00:09:02", Link: true, Boot: true}}
	inv.SBATLevel = &wire.SBATLevel{Date: "2025021800"}
	grub := wire.RevokedBootloader{Partition: 1, Path: "EFI/debian/grubx64.efi", Component: "grub", Generation: 4, Required: 5}
	disks := []wire.Disk{
		{Name: "sda", Serial: "ODD-1", Transport: "sata", SizeBytes: 480e9, LogicalSector: 512, RevokedBootloaders: []wire.RevokedBootloader{grub}},
		{Name: "sdb", Serial: "CD", Transport: "usb", SizeBytes: 662e6, LogicalSector: 512, Removable: true, ReadOnly: true, Erasing: &wire.EraseOffer{Remote: true}},
		{Name: "sdc", Serial: "ODD-2", Transport: "sata", SizeBytes: 1920e9, LogicalSector: 512, Contents: inv.Disks[1].Contents},
	}
	for _, count := range []int{3, 2} {
		inv.Disks = slices.Clone(disks[:count])
		boot := fmt.Sprint("odd-", count)
		do(fleet.ReportMachine{NewID: "m-odd", RegionID: "dc1", BootID: boot, SessionHash: boot, MAC: inv.NICs[1].MAC, IP: "10.77.0.90", Inventory: inv})
	}

	for range 20 { // the gallery's machine "booting" netboots until the node refuses and holds it
		_, _ = node.Cluster.Propose(context.Background(), fleet.ServeBoot{MAC: "52:54:00:12:00:06"})
	}
	for i := range 25 {
		name := fmt.Sprintf("loop-%02d", i)
		mac := fmt.Sprintf("52:54:00:00:0a:%02x", i)
		inv := wire.Inventory{Version: wire.InventoryVersion, System: wire.System{Serial: name}, NICs: []wire.NIC{{Name: "eno1", MAC: mac}}, Disks: apitest.FileServerDisks(name, 0)}
		do(fleet.ReportMachine{NewID: "m-" + name, RegionID: "dc1", BootID: name, MAC: mac, Inventory: inv})
		node.Sightings.Stalls(mac, &types.Stall{ID: "loader-loop", Text: "its bootloader does not start"})
	}
	node.Clock.Move(2 * view.Silence) // all agents but one are heard afterwards
	node.Cluster.View(func(s *fleet.State) {
		for _, m := range s.Machines() {
			if m.Name != "lost" {
				node.Contact.Heard(m.ID, node.Clock.Now())
			}
		}
	})
}

// apiFacts is what the API says.
type apiFacts struct {
	types.MachineList
	stats   types.Stats
	ts      *testscript.TestScript
	handler http.Handler
}

func (f *apiFacts) get(path string, into any) {
	response := httptest.NewRecorder()
	f.handler.ServeHTTP(response, httptest.NewRequest(http.MethodGet, "http://127.0.0.1:8080"+path, nil))
	if response.Code != http.StatusOK {
		f.ts.Fatalf("GET %s: %d %s", path, response.Code, response.Body)
	}
	f.ts.Check(json.Unmarshal(response.Body.Bytes(), into))
}

// checkAPI makes sure that the fleet has every kind of problem, and that groups, machines and filters agree.
func (f *apiFacts) checkAPI() {
	var kinds []string
	for _, group := range f.stats.Problems {
		kinds = append(kinds, string(group.Kind))
		if group.Filter == "" {
			continue
		}
		var listed types.MachineList
		f.get("/api/v1/machines?select="+strings.ReplaceAll(group.Filter, " ", "+"), &listed)
		for _, machines := range [][]types.Machine{f.Machines, listed.Machines} {
			if got := countWith(machines, group.Kind); got != group.Count {
				f.ts.Fatalf("%s: got %d machines, want %d", group.Kind, got, group.Count)
			}
		}
	}
	const want = "failed lost degraded bad stopped revoked conflict held stalled unsettled webhook waiting"
	if got := strings.Join(kinds, " "); got != want {
		f.ts.Fatalf("got the groups %s, want %s", got, want)
	}
}

func countWith(machines []types.Machine, kind types.ProblemKind) (count int) {
	for _, m := range machines {
		if slices.ContainsFunc(m.Problems, func(p types.MachineProblem) bool { return p.Kind == kind }) {
			count++
		}
	}
	return count
}

// expect finds the texts in the last command's output, in order, ignoring alignment.
func (f *apiFacts) expect(texts ...string) {
	rest := regexp.MustCompile(` +`).ReplaceAllString(f.ts.ReadFile("stdout"), " ")
	for _, text := range texts {
		var found bool
		_, rest, found = strings.Cut(rest, text)
		if !found {
			f.ts.Fatalf("missing or out of order: %q", text)
		}
	}
}

func (f *apiFacts) compareList() {
	f.ts.Check(f.ts.Exec("lpmos", "machine", "list", "--columns", "name,state,mac,detail"))
	var needy []string
	for _, m := range f.Machines {
		f.expect(fmt.Sprintf("\n%s %s %s %s", m.Name, m.State, m.BootMAC, m.Detail))
		if len(m.Problems) > 0 {
			needy = append(needy, m.Name)
		}
		for _, p := range m.Problems {
			if !strings.Contains(m.Detail, p.Text) {
				f.ts.Fatalf("%s: the detail %q hides %q", m.Name, m.Detail, p.Text)
			}
		}
	}
	f.ts.Check(f.ts.Exec("lpmos", "machine", "list", "-q", "needs:attention"))
	got := strings.Fields(f.ts.ReadFile("stdout"))
	slices.Sort(got)
	slices.Sort(needy)
	if !slices.Equal(got, needy) || f.stats.NeedsYou != len(needy) {
		f.ts.Fatalf("needs:attention lists %v and the count is %d, want %v", got, f.stats.NeedsYou, needy)
	}
}

func (f *apiFacts) compareStatus() {
	f.ts.Check(f.ts.Exec("lpmos", "status"))
	var rows []string
	total := f.stats.NeedsYou
	for _, group := range f.stats.Problems {
		for _, example := range group.Examples {
			rows = append(rows, fmt.Sprintf("\n%s %s: %s", strings.ToUpper(string(group.Kind)), example.Name, example.Text))
		}
		if group.Filter == "" {
			total += group.Count
		}
	}
	f.expect(append(rows, fmt.Sprintf("needs attention %d\n", total))...)
}

// compareEveryKind leaves webhooks to TestEveryKindOfProblemReachesAWebhook.
func (f *apiFacts) compareEveryKind() {
	_ = f.ts.Exec("lpmos", "status") // it exits with 1 for the node's problem
	metrics := httptest.NewRecorder()
	f.handler.ServeHTTP(metrics, httptest.NewRequest(http.MethodGet, "http://127.0.0.1:8080/metrics", nil))
	for kind, count := range view.ProblemCounts(f.stats) {
		if kind == types.ProblemWaiting {
			f.expect("WAITING 1 more") // the fleet's own waiting machines come before the planted one
		} else {
			f.expect("the " + string(kind) + " example")
		}
		want := fmt.Sprintf("lpmos_problems{kind=%q} %d\n", kind, count)
		if count == 0 || !strings.Contains(metrics.Body.String(), want) {
			f.ts.Fatalf("%s: the list has %d, want more than 0, and the same in the metrics", kind, count)
		}
	}
}

func (f *apiFacts) headlines() (lines []string) {
	for _, g := range f.stats.Problems {
		lines = append(lines, fmt.Sprintf("%s (%d). %s: %s", g.Title, g.Count, g.Examples[0].Name, g.Examples[0].Text))
	}
	return lines
}

func (f *apiFacts) compareDoctor() {
	f.serveSocket("examined", f.handler)
	_ = f.ts.Exec("lpmos", "doctor", "--config=", "--data-dir", "examined") // its exit code is about this host
	f.expect(f.headlines()...)
}

func (f *apiFacts) compareDashboard() {
	var list struct{ Tasks []types.Task }
	f.get("/api/v1/tasks", &list)
	var machines, tasks []any
	for _, m := range f.Machines {
		machines = append(machines, view.MachineForList(m))
	}
	for _, t := range list.Tasks {
		tasks = append(tasks, view.TaskForList(t))
	}
	snapshot, err := json.Marshal(map[string]any{"type": "snapshot", "machines": machines, "tasks": tasks, "stats": f.stats})
	f.ts.Check(err)
	f.ts.Check(os.WriteFile(f.ts.MkAbs("snapshot.json"), snapshot, 0o600))
	script, err := filepath.Abs("../../ui/e2e/facts.mjs")
	f.ts.Check(err)
	f.ts.Check(f.ts.Exec("node", script, "snapshot.json"))
	for _, m := range f.Machines {
		needs := len(m.Problems) > 0
		first := m.Detail
		if needs { // the row names its worst problem first
			labels := map[types.ProblemKind]string{types.ProblemStalled: "stalled: ", types.ProblemHeld: "on hold: "}
			first = labels[m.Problems[0].Kind] + m.Problems[0].Text
		}
		f.expect(fmt.Sprintf("%s %s %s %d %t %t %s", m.Name, m.State, m.BootMAC, m.Summary.DiskCount, needs, needs, first))
		for _, p := range m.Problems {
			f.expect(p.Text)
		}
	}
	f.expect(f.headlines()...)
}

// serveSocket serves a node's local socket in a directory of the script.
func (f *apiFacts) serveSocket(dir string, handler http.Handler) {
	socket := client.SocketIn(f.ts.MkAbs(dir))
	f.ts.Check(os.MkdirAll(filepath.Dir(socket), 0o700))
	short, done, err := client.ShortPath(socket)
	f.ts.Check(err)
	f.ts.Defer(done)
	listener, err := net.Listen("unix", short)
	f.ts.Check(err)
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: handler}}
	server.Start()
	f.ts.Defer(server.Close)
}
