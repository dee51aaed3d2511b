package main

import (
	"bytes"
	"crypto/ed25519"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"golang.org/x/crypto/ssh"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/apitest"
)

// namedFleet is a node with the machines n000, n001 and so on. It records what clients request.
type namedFleet struct {
	testing.TB
	node   *apitest.Node
	server *httptest.Server
	keys   string // a file with an SSH key

	mu       sync.Mutex
	requests []string
	bytes    int
}

func idOfNamed(i int) string { return fmt.Sprintf("m-01kd%03dzzzzzzzzzzzzzzzzzzz", i) }

// newNamedFleet returns a fleet whose server has not been started.
func newNamedFleet(tb testing.TB, size int) *namedFleet {
	f := &namedFleet{TB: tb, node: apitest.NewNodeAt(fleet.LevelRacks - 1), keys: filepath.Join(tb.TempDir(), "id.pub")}
	key, err := ssh.NewPublicKey(ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)).Public())
	f.check(err)
	f.check(os.WriteFile(f.keys, ssh.MarshalAuthorizedKey(key), 0o600))
	// Only an old cluster gave two machines the same name. These also report the same disk.
	f.report(300, "twin 1", wire.Disk{Serial: "MOVED"})
	f.report(301, "twin/1", wire.Disk{Serial: "MOVED"})
	f.propose(fleet.RaiseLevel{Level: fleet.Level})
	f.propose(fleet.PutNode{Node: fleet.Node{ID: "n-1", Name: "n1", RegionID: "dc1", Level: fleet.Level}})
	f.propose(fleet.PutImage{Image: fleet.Image{Name: "tiny", Digest: strings.Repeat("a", 64), SizeBytes: 1 << 20, Sector: 512}})
	for i := range size {
		f.report(i, fmt.Sprintf("n%03d", i), wire.Disk{Serial: fmt.Sprint("DISK", i)})
	}
	server, err := api.New(f.node.Config())
	f.check(err)
	handler := apitest.SignedIn(server)
	f.server = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		f.mu.Lock()
		f.requests = append(f.requests, r.Method+" "+strings.TrimPrefix(r.URL.Path, "/api/v1"))
		f.mu.Unlock()
		handler.ServeHTTP(countedResponse{w, f}, r)
	}))
	tb.Cleanup(f.server.Close)
	return f
}

type countedResponse struct {
	http.ResponseWriter
	fleet *namedFleet
}

func (w countedResponse) Write(p []byte) (int, error) {
	w.fleet.mu.Lock()
	w.fleet.bytes += len(p)
	w.fleet.mu.Unlock()
	return w.ResponseWriter.Write(p)
}

func (f *namedFleet) check(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func (f *namedFleet) propose(body fleet.Body) {
	f.Helper()
	_, err := f.node.Cluster.Propose(f.Context(), body)
	f.check(err)
}

// report adds a machine, which is named after its serial number.
func (f *namedFleet) report(i int, serial string, disk wire.Disk) {
	id, mac := idOfNamed(i), fmt.Sprintf("52:54:00:00:%02x:%02x", i>>8, i&255)
	disk.Name, disk.SizeBytes, disk.LogicalSector = "sda", 32<<20, 512
	f.propose(fleet.ReportMachine{NewID: id, RegionID: "dc1", BootID: id, SessionHash: id, MAC: mac, Inventory: wire.Inventory{
		Version: wire.InventoryVersion, System: wire.System{Serial: serial},
		NICs: []wire.NIC{{Name: "eth0", MAC: mac, Link: true}}, Disks: []wire.Disk{disk}}})
}

// commandCost is how a command ended, and what it took from the node.
type commandCost struct {
	code           int
	stdout, stderr string
	requests       []string
	bytes          int
}

func (f *namedFleet) run(line string) commandCost {
	var stdout, stderr bytes.Buffer
	args := strings.Fields(strings.ReplaceAll(line, "KEYS", f.keys))
	code := run(f.Context(), append(args, "--node", f.server.URL), &stdout, &stderr)
	f.mu.Lock()
	defer f.mu.Unlock()
	cost := commandCost{code, stdout.String(), stderr.String(), f.requests, f.bytes}
	f.requests, f.bytes = nil, 0
	return cost
}

func firstMachines(count int, word func(i int) string) string {
	var words []string
	for i := range count {
		words = append(words, word(i))
	}
	return strings.Join(words, " ")
}

func nameOfNamed(i int) string { return fmt.Sprintf("n%03d", i) }

// The commands have no terminal, so those that prompt end at their review. The node controls no BMCs.
func TestRequestsDoNotGrowWithTheNamedMachines(t *testing.T) {
	if testing.Short() {
		t.Skip("runs over a hundred commands")
	}
	t.Parallel()
	f := newNamedFleet(t, 45)
	f.server.Start()
	if made := f.run("pool add lab n[000-039]"); made.code != 0 {
		t.Fatal(made.stderr)
	}
	spellings := map[string]func(count int) string{
		"a range": func(count int) string { return fmt.Sprintf("n[000-%03d]", count-1) },
		"names":   func(count int) string { return firstMachines(count, nameOfNamed) },
		"ID prefixes": func(count int) string {
			return firstMachines(count, func(i int) string { return idOfNamed(i)[:12] })
		},
	}
	for _, test := range []struct {
		line        string
		rangesOnly  bool
		code        int
		afterReview int    // requests
		perMachine  string // ends the path of the one request that each machine needs
	}{
		{line: "install % --image tiny --ssh-keys KEYS --dry-run"},
		{line: "reinstall % --image tiny --ssh-keys KEYS --dry-run", code: 1},
		{line: "erase % --dry-run"},
		{line: "machine check % --no-test"},
		{line: "machine raid % --stored"},
		{line: "machine bios %", rangesOnly: true, code: 3},
		{line: "machine firmware %", rangesOnly: true, code: 3},
		{line: "machine set % --label a=b"},
		{line: "machine set % --in-service --confirm 0"},
		{line: "machine list %"},
		{line: "machine list % -q"},
		{line: "machine list % a=b --columns name,a"},
		{line: "machine export %"},
		{line: "machine known-hosts %", code: 3},
		{line: "machine resolve % user-data", code: 5},
		{line: "machine return %", code: 2},
		{line: "machine forget %", code: 2},
		{line: "task cancel %", rangesOnly: true, code: 2},
		{line: "machine power % off", code: 2},
		{line: "machine power % status", code: 1, perMachine: "/power"},
		{line: "machine boot % rescue", afterReview: 2},
		{line: "machine protect %"},
	} {
		for spelling, words := range spellings {
			if test.rangesOnly && spelling != "a range" {
				continue
			}
			// A lone name has a path of its own, so the smallest list has two.
			counts := []int{2, 40}
			if spelling == "a range" {
				counts[0] = 1
			}
			var sent []int
			for _, count := range counts {
				got := f.run(strings.Replace(test.line, "%", words(count), 1))
				isPerMachine := func(request string) bool {
					return test.perMachine != "" && strings.HasSuffix(request, test.perMachine)
				}
				requests := slices.DeleteFunc(got.requests, isPerMachine)
				sent = append(sent, len(requests))
				if len(requests) > 3+test.afterReview {
					t.Errorf("%s with %s of %d machines sent %q, want at most 3 before the review", test.line, spelling, count, requests)
				}
				if got.code != test.code {
					t.Errorf("%s with %s of %d machines: exit code %d, want %d: %s", test.line, spelling, count, got.code, test.code, got.stderr)
				}
			}
			if sent[0] != sent[1] {
				t.Errorf("%s with %s sent %v requests for %v machines, want the same number", test.line, spelling, sent, counts)
			}
		}
	}
}

func TestSmallAnswersDoNotDownloadTheFleet(t *testing.T) {
	t.Parallel()
	f := newNamedFleet(t, 100)
	f.server.Start()
	whole := f.run("machine list").bytes
	for line, code := range map[string]int{
		"machine show n0x7": 3, "machine show DISK7": 0, "machine show " + idOfNamed(7)[:12]: 0, "machine history n0x7": 3,
		"machine protect n0x7": 3, "machine protect n001 n0x7": 3, "task show n0x7": 3, "batch show n0x7": 3, "watch n0x7": 3,
		"machine list name=n007 -q": 0, "machine list name=n007 --columns name,disks": 0, "machine list name=n007 --columns nmae": 2,
	} {
		got := f.run(line)
		if got.code != code || got.bytes > whole/10 {
			t.Errorf("%s: exit code %d after %d bytes, want %d after at most %d: %s", line, got.code, got.bytes, code, whole/10, got.stderr)
		}
	}
}

func TestWhichMachinesWordsMean(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	t.Parallel()
	f := newNamedFleet(t, 300)
	f.server.Start()
	f.report(302, "export", wire.Disk{Path: "pci-0000:00:1f.2-ata-1"})
	all := firstMachines(300, nameOfNamed)
	for _, test := range []struct {
		line string
		code int
		says string
	}{
		{"machine set n005 --label rack=r1", 0, "n005"},
		{"machine list n002 52-54-00-00-00-01 N003 " + idOfNamed(4)[:12] + " -q", 0, "n001\nn002\nn003\nn004\n"},
		{"machine list " + all + " -q", 0, "n298\nn299\n"},
		{"machine list " + all + " rack=r1 -q", 0, "n005\n"},
		{"machine list n001 n002 rack=r1", 3, "no machine matches"},
		{"machine list n001 n0x7", 3, "machine n0x7 not found"},
		{"machine list n001 --columns name,rack", 0, "n001"},
		{"machine list id=" + idOfNamed(300) + " -q", 0, idOfNamed(300)},
		{"machine show export", 0, idOfNamed(302)},
		{"machine show pci-0000:00:1f.2-ata-1", 0, idOfNamed(302)},
		{"machine show MOVED", 5, idOfNamed(301)},
		{"machine show n[001-002]", 3, "not a range"},
		{"machine show m-01kd", 3, "at least 8 characters"},
		{"machine protect n001 twin-1", 5, "2 machines"},
		{"machine protect n001 m-01kd00", 5, idOfNamed(9) + "  n009"},
		{"machine protect n001 52:54:00:00:00", 2, "MAC"},
		{"machine protect n[298-300]", 3, "machine n300 not found; nothing was changed"},
		{"machine protect n[1-2]", 3, "n[001-002]"},
		{"machine protect a[1-6000] b[1-6000]", 2, "more than 10000"},
		{"machine protect a[1-6000] a[2-6001] a[1-6000]", 3, "machine a1 not found"},
		{"machine list is:protected", 0, "no machine"},
		{"erase n001 m-01kd00 --dry-run", 5, "10 machines match"},
	} {
		got := f.run(test.line)
		if got.code != test.code || !strings.Contains(got.stdout+got.stderr, test.says) {
			t.Errorf("%.80s: exit code %d with %.300q, want %d with %q",
				test.line, got.code, got.stderr+got.stdout, test.code, test.says)
		}
	}
}
