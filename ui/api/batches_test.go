package api_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/power/raid"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/apitest"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

const teamKey = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGf0kM4s9qk0c2T4dZ0q1xv1iJwYj4i1oZ7n8xk2m3Qe"

// batchRack is a node with one image and machines ser0, ser1, …, as one caller sees it.
type batchRack struct {
	*testing.T
	node   *apitest.Node
	server *api.Server
	caller auth.Caller
}

func newBatchRack(t *testing.T, machines int) batchRack {
	t.Parallel()
	node := apitest.NewNode()
	cfg := node.Config()
	cfg.RAIDPlanner = raid.Reviewer{View: node.Cluster.View, Connect: connectToRAID}
	server, err := api.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	r := batchRack{t, node, server, apitest.Anna}
	r.propose(fleet.RaiseLevel{Level: fleet.Level})
	r.propose(fleet.PutImage{Image: fleet.Image{Name: "tiny", Digest: strings.Repeat("a", 64), SizeBytes: 1 << 20}})
	for i := range machines {
		r.netboot(i, "")
	}
	return r
}

func (r batchRack) as(name string, role people.Role) batchRack {
	r.caller = auth.Caller{Name: name, UserID: name, Role: role}
	return r
}

func (r batchRack) propose(b fleet.Body) {
	r.Helper()
	if _, err := r.node.Cluster.Propose(r.Context(), b); err != nil {
		r.Fatal(err)
	}
}

// netboot has a machine report, with this partition table on its disk.
func (r batchRack) netboot(i int, table string) {
	mac := fmt.Sprintf("52:54:00:07:%02x:%02x", i>>8, i&255)
	r.propose(fleet.ReportMachine{NewID: fmt.Sprint("m", i), BootID: "boot", SessionHash: fmt.Sprint("s", i), MAC: mac, Inventory: wire.Inventory{
		Version: wire.InventoryVersion, System: wire.System{Serial: fmt.Sprint("SER", i)}, NICs: []wire.NIC{{Name: "eth0", MAC: mac}},
		Disks: []wire.Disk{{Serial: fmt.Sprint("DISK", i), SizeBytes: 1 << 30, Contents: wire.Contents{Table: table}}}}})
}

// ask sends a request whose body is JSON or a value. The answer has to contain each of the texts, or
// lack it if it begins with "!".
func (r batchRack) ask(route string, body any, status int, texts ...string) []byte {
	r.Helper()
	raw, _ := json.Marshal(body)
	if text, ok := body.(string); ok {
		raw = []byte(text)
	}
	method, path, _ := strings.Cut(route, " ")
	request, w := httptest.NewRequest(method, "/api/v1"+path, bytes.NewReader(raw)), httptest.NewRecorder()
	request.Header.Set("Content-Type", "application/json")
	serveChecked(auth.As(r.caller, r.server), w, request)
	if w.Code != status {
		r.Fatalf("%s answered %d, want %d: %.2000s", route, w.Code, status, w.Body)
	}
	for _, want := range texts {
		if text, absent := strings.CutPrefix(want, "!"); strings.Contains(w.Body.String(), text) == absent {
			r.Fatalf("%s: want %.100s in %.3000s", route, want, w.Body)
		}
	}
	return w.Body.Bytes()
}

// tick approves every row of a review that has no problem.
func (r batchRack) tick(review []byte) (a types.BatchApproval) {
	var v types.Review
	if err := json.Unmarshal(review, &v); err != nil {
		r.Fatal(err)
	}
	for _, row := range v.Machines {
		if row.Problem == "" {
			a.Plans = append(a.Plans, types.ApprovedPlan{MachineID: row.MachineID, Hostname: row.Hostname, PlanHash: row.PlanHash, HasData: row.HasData})
		}
		if row.PlanHash != "" {
			a.Confirm++
		}
	}
	return a
}

func (r batchRack) create(a types.BatchApproval, texts ...string) (b types.Batch) {
	r.Helper()
	if err := json.Unmarshal(r.ask("POST /batches", a, 201, texts...), &b); err != nil {
		r.Fatal(err)
	}
	return b
}

const wholeRack = `{"select":"ser"}`

func TestABatchFromReviewToCancel(t *testing.T) {
	r := newBatchRack(t, 3)
	r.ask("PUT /presets/web", `{"names":"web-{01..40}"}`, 200)
	r.netboot(2, "gpt")
	a := r.tick(r.ask("POST /batches/plan", wholeRack, 200, `"preset":"web","image":"tiny"`, `"hostname":"web-03"`, `"has_data":true`, "!second approv"))
	r.ask("POST /batches", types.BatchApproval{Plans: a.Plans, Confirm: 2}, 400, "erases 3 disks")
	r.netboot(1, "gpt")
	b := r.create(a, "2 installing, 1 skipped", "the contents of disk DISK1 changed")
	r.ask("POST /batches", a, 412, "anna is already installing", "!cancel")
	r.ask("POST /batches/"+b.ID+"/cancel", "", 200, `"state":"done"`, "2 cancelled")
	r.ask("GET /batches", "", 200, b.ID, `!"machines"`)
}

// The machine is as it was reviewed, so only these keep the review's draft from standing in for a new one.
func TestAnApprovalNamesAChangedRequestOrImage(t *testing.T) {
	r := newBatchRack(t, 1)
	review := r.ask("POST /batches/plan", wholeRack, 200)
	renamed := r.tick(review)
	renamed.Plans[0].Hostname = "db-7"
	r.ask("POST /batches", renamed, 412, "the first-boot settings")
	r.putOwnImage("tiny", "", "", "")
	r.ask("POST /batches", r.tick(review), 412, "image")
	r.create(r.tick(r.ask("POST /batches/plan", wholeRack, 200)), "1 installing")
}

func TestOneSecondPersonServesTheWholeBatch(t *testing.T) {
	r := newBatchRack(t, 12)
	a := r.tick(r.ask("POST /batches/plan", wholeRack, 200, `"after":10`, "cap of 10 in 10 minutes", "lpmos policy set --cap 12"))
	b := r.create(a, "12 waiting for a second approver", `"first_by":"anna"`)
	batch, task := " /batches/"+b.ID, " /tasks/"+b.Machines[0].TaskID
	program := r.as("ci", people.Admin)
	program.caller.Token = "token"
	for why, other := range map[string]batchRack{"already approved": r, "maria is not an admin": r.as("maria", people.Operator), "is an API token": program} {
		other.ask("GET"+batch+"/review", "", 200, why)
		other.ask("GET"+task, "", 200, why)
		other.ask("POST"+batch+"/approve", a, 409, why)
		other.ask("POST"+batch+"/approve", types.BatchApproval{Plans: a.Plans[:1], Confirm: 1}, 409, why)
		other.ask("PUT"+task+"/approve", types.Decision{Approved: true, PlanHash: a.Plans[0].PlanHash}, 409, why)
	}
	olga := r.as("olga", people.Admin)
	olga.ask("POST"+batch+"/approve", r.tick(olga.ask("GET"+batch+"/review", "", 200, "!refusal")), 200, "12 installing")
	r.netboot(12, "")
	r.ask("POST /plan", `{"machine_id":"ser12"}`, 200, `"after":0,"recent":12`, "--cap 13")
}

func TestARaisedCapLetsTheFirstPersonGoOn(t *testing.T) {
	r := newBatchRack(t, 11)
	a := r.tick(r.ask("POST /batches/plan", wholeRack, 200))
	b := r.create(a, `"state":"waiting"`)
	r.ask("PUT /policy", `{"approval_cap":11,"approval_window_minutes":10,"second_approver":"cap"}`, 200)
	r.ask("POST /batches/"+b.ID+"/approve", a, 200, "11 installing")
}

func TestMachinesThatNetbootLaterAreApprovedLater(t *testing.T) {
	r := newBatchRack(t, 1)
	r.propose(fleet.LeaveAgent{SessionHash: "s0"})
	r.ask("PUT /presets/web", `{"network":{"static":true}}`, 200)
	r.ask("PUT /machines/ser1", `{"serial":"SER1","address":"192.0.2.11/24"}`, 200)
	r.ask("POST /batches/plan", wholeRack, 200, "ser0 has no static IP address")
	r.ask("PUT /machines/ser0", `{"address":"192.0.2.10/24"}`, 200)
	b := r.create(r.tick(r.ask("POST /batches/plan", wholeRack, 200, `"restart":true`, "DISK0", "!plan_hash")), "2 waiting for network boot")
	r.ask("POST /batches/plan", wholeRack, 200, "this replaces task")
	r.netboot(0, "")
	r.netboot(1, "")
	r.ask("PUT /machines/ser0", `{"address":"192.0.2.20/24"}`, 200)
	review := r.ask("GET /batches/"+b.ID+"/review", "", 200, "192.0.2.20/24", "192.0.2.11/24")
	r.ask("POST /batches/"+b.ID+"/approve", r.tick(review), 200, "2 installing")
}

// write has the machine of an approved task write its disk for that long, and returns the task.
func (r batchRack) write(i int, took time.Duration) (t *fleet.Task) {
	r.node.Cluster.View(func(s *fleet.State) { t = s.Task(s.Machine(fmt.Sprint("m", i)).TaskID) })
	session := fmt.Sprint("s", i)
	r.propose(fleet.StartInstall{TaskID: t.ID, Generation: t.Generation, PlanHash: t.PlanHash, SessionHash: session})
	r.propose(fleet.Advance{Items: []fleet.AdvanceItem{{TaskID: t.ID, Generation: t.Generation, Progress: wire.Progress{Stage: wire.StageConfiguring, Percentage: 97}}}})
	r.node.Clock.Move(took - 2*time.Second) // each command takes a second
	r.propose(fleet.FinishInstall{TaskID: t.ID, Generation: t.Generation, SessionHash: session})
	return t
}

func TestABatchSaysWhereTheTimeWent(t *testing.T) {
	r := newBatchRack(t, 5)
	b := r.create(r.tick(r.ask("POST /batches/plan", `{"select":"ser"}`, 200)), "!time_spent")
	first := r.write(0, 10*time.Second)
	r.propose(fleet.ReportUp{PhoneToken: first.PhoneToken})
	r.write(1, 90*time.Second)
	r.write(2, 20*time.Second)
	r.write(3, 30*time.Second)
	r.netboot(0, "gpt")
	r.ask("POST /tasks", `{"machine_id":"m0","os_type":"tiny"}`, 201) // the batch's task is now a past one

	if err := json.Unmarshal(r.ask("GET /batches/"+b.ID, "", 200), &b); err != nil {
		t.Fatal(err)
	}
	want := []types.TimeSpent{
		{Part: fleet.TimeAgent, Machines: 4, MedianMS: 58_500, Slowest: "ser3", SlowestMS: 125_000},
		{Part: fleet.TimeWrite, Machines: 4, MedianMS: 25_000, Slowest: "ser1", SlowestMS: 90_000},
		{Part: fleet.TimeFirstBoot, Machines: 1, MedianMS: 1000, Slowest: "ser0", SlowestMS: 1000},
		{Part: fleet.TimeTotal, Machines: 4, MedianMS: 113_500, Slowest: "ser3", SlowestMS: 155_000},
	}
	if !slices.Equal(b.TimeSpent, want) || b.Machines[4].TookMS != nil {
		t.Errorf("the time went into %+v, want %+v; the machines are %+v", b.TimeSpent, want, b.Machines)
	}
}
