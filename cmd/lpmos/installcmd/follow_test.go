package installcmd

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/apitest"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

// followRack is a node in memory that can fail the first approvals.
type followRack struct {
	*testing.T
	node    *apitest.Node
	handler http.Handler
	faults  []string // for each approval in turn: lost, applied, or late (applied just before the next one)
	late    *http.Request
}

func newFollowRack(t *testing.T) *followRack {
	node := apitest.NewNode()
	server, err := api.New(node.Config())
	if err != nil {
		t.Fatal(err)
	}
	r := &followRack{T: t, node: node, handler: auth.As(apitest.Anna, server)}
	r.propose(fleet.PutImage{Image: apitest.ReadyImage()})
	return r
}

func (r *followRack) propose(body fleet.Body) {
	r.Helper()
	if _, err := r.node.Cluster.Propose(r.Context(), body); err != nil {
		r.Fatal(err)
	}
}

// arrive has the blank machine pc-N boot the agent.
func (r *followRack) arrive(n int, change func(*wire.Inventory)) {
	name, mac := fmt.Sprint("pc-", n), fmt.Sprint("52:54:00:00:07:0", n)
	inv := apitest.Server()
	inv.Version, inv.System.Serial, inv.System.UUID = wire.InventoryVersion, name, ""
	inv.Disks = inv.Disks[:1]
	inv.Disks[0].Serial, inv.Disks[0].WWN = "disk-"+name, ""
	inv.NICs = []wire.NIC{{Name: "eno1", MAC: mac, Link: true, Boot: true}}
	change(&inv)
	r.propose(fleet.ReportMachine{NewID: "m-" + name, RegionID: "dc1", BootID: name, SessionHash: name, MAC: mac, Inventory: inv})
	r.propose(fleet.NoteReadings{SessionHash: name})
}

func (r *followRack) RoundTrip(request *http.Request) (*http.Response, error) {
	var body []byte
	if request.Body != nil {
		body, _ = io.ReadAll(request.Body) // it is in memory
	}
	request = request.Clone(r.Context())
	request.Body = io.NopCloser(bytes.NewReader(body))
	w := httptest.NewRecorder()
	isApproval := request.Method == http.MethodPost && request.URL.Path == "/api/v1/batches"
	if isApproval && r.late != nil {
		r.handler.ServeHTTP(httptest.NewRecorder(), r.late)
		r.late = nil
	}
	if !isApproval || len(r.faults) == 0 {
		r.handler.ServeHTTP(w, request)
		return w.Result(), nil
	}
	switch r.faults[0] {
	case "applied":
		r.handler.ServeHTTP(httptest.NewRecorder(), request)
	case "late":
		r.late = request
	}
	r.faults = r.faults[1:]
	types.NewProblem(http.StatusServiceUnavailable, "no leader").WriteTo(w)
	return w.Result(), nil
}

// run runs install --follow 1 without a terminal.
func (r *followRack) run() (output string, _ error) {
	root := &cobra.Command{Use: "lpmos", SilenceUsage: true}
	node := &cli.Node{Root: root}
	node.Connected, _ = client.New(cli.DefaultNode, &http.Client{Transport: r}) // the address is valid, and never dialled
	root.AddCommand(InstallCommand(node))
	root.SetArgs([]string{"install", "--select=*", "--follow=1", "--confirm=1", "--within=1m"})
	var out strings.Builder
	root.SetIn(strings.NewReader(""))
	root.SetOut(&out)
	root.SetErr(&out)
	err := root.ExecuteContext(r.Context())
	return out.String(), err
}

// installOne returns the output of run, and the machines that have a task after it.
func (r *followRack) installOne() (output string, taken []string) {
	output, _ = r.run() // the output has the error
	r.node.Cluster.View(func(st *fleet.State) {
		for _, m := range st.Machines() {
			if m.TaskID != "" {
				taken = append(taken, m.Name)
			}
		}
	})
	return output, taken
}

func unchanged(*wire.Inventory) {}

func TestFollowDoesNotApproveADoubtfulBlankMachineUnattended(t *testing.T) {
	t.Parallel()
	const hidden = "it may have disks that the agent cannot read"
	for name, c := range map[string]struct {
		change func(*wire.Inventory)
		memory wire.Grade
		why    string
	}{
		"remapped NVMe": {func(inv *wire.Inventory) {
			inv.Hidden = []wire.HiddenStorage{{Kind: wire.HiddenRemappedNVMe, Name: "storage controller 8086:282a at 0000:00:17.0"}}
		}, wire.GradeGood, hidden},
		"no driver": {func(inv *wire.Inventory) {
			inv.PCI = append(inv.PCI, wire.PCIDevice{Address: "0000:00:0e.0", Class: "010400"})
		}, wire.GradeGood, hidden},
		"unusable disk":  {func(inv *wire.Inventory) { inv.Unusable = []string{"sdb"} }, wire.GradeGood, hidden},
		"will not boot":  {func(inv *wire.Inventory) { inv.Firmware.Mode = "bios" }, wire.GradeGood, types.LockoutProblem([]string{"the OS will not boot"})},
		"failing memory": {unchanged, wire.GradeBad, "it is likely to fail"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newFollowRack(t)
			r.arrive(1, c.change)
			r.propose(fleet.NoteReadings{SessionHash: "pc-1", Readings: wire.Readings{Memory: wire.MemoryHealth{Grade: c.memory}}})
			r.arrive(2, unchanged)
			output, taken := r.installOne()
			if fmt.Sprint(taken) != "[pc-2]" || !strings.Contains(output, "pc-1: skipped: "+c.why) {
				t.Errorf("took %v, want only pc-2, with pc-1 skipped because %s:\n%s", taken, c.why, output)
			}
		})
	}
}

func TestFollowSettlesAnApprovalThatGotNoResponse(t *testing.T) {
	t.Parallel()
	for _, faults := range []string{"lost", "applied", "late", "lost applied"} {
		t.Run(faults, func(t *testing.T) {
			t.Parallel()
			r := newFollowRack(t)
			r.faults = strings.Fields(faults)
			r.arrive(1, unchanged)
			r.arrive(2, unchanged)
			output, taken := r.installOne()
			isReported := strings.Contains(output, "pc-1: approved") && strings.Contains(output, "took 1 of 1 machine; 0 failed, 0 skipped")
			if fmt.Sprint(taken) != "[pc-1]" || !isReported {
				t.Errorf("took %v, want only pc-1, reported as approved:\n%s", taken, output)
			}
		})
	}
}

func TestFollowSaysThatAnOlderNodeNeedsAnUpgrade(t *testing.T) {
	t.Parallel()
	r := newFollowRack(t)
	r.handler = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		types.NewProblem(http.StatusBadRequest, "arrivals: unexpected property").WriteTo(w)
	})
	_, err := r.run()
	if hinted, ok := errors.AsType[*cli.Hinted](err); !ok || !strings.Contains(hinted.Hint, "upgrade") {
		t.Errorf("got %v, want a hint to upgrade the node", err)
	}
}
