package api_test

import (
	"encoding/json"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/netreport/netreporttest"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
)

// newServedRack is newBatchRack on 10.77.0.0/24, whose gateway and DNS server are 10.77.0.1.
func newServedRack(t *testing.T, machines int) batchRack {
	r := newBatchRack(t, machines)
	server, err := api.New(netreporttest.With(r.node.Config()))
	if err != nil {
		t.Fatal(err)
	}
	r.server = server
	r.serve("n-1", "10.77.0.0/24")
	return r
}

func (r batchRack) serve(node, network string) {
	r.propose(fleet.PutNode{Node: fleet.Node{ID: node, Name: node, RegionID: "dc1", Level: fleet.Level, Networks: []string{network}}})
}

// installWith installs machine mN, whose agent is waiting. settings is JSON.
func (r batchRack) installWith(n, settings string) (task types.Task) {
	if err := json.Unmarshal(r.ask("POST /tasks", `{"machine_id":"m`+n+`","settings":`+settings+`}`, 201), &task); err != nil {
		r.Fatal(err)
	}
	r.ask("PUT /tasks/"+task.ID+"/approve", types.Decision{Approved: true, PlanHash: task.PlanHash}, 200)
	r.propose(fleet.StartInstall{TaskID: task.ID, Generation: task.Generation, PlanHash: task.PlanHash, SessionHash: "s" + n})
	progress := wire.Progress{Stage: wire.StageConfiguring, Percentage: 97}
	r.propose(fleet.Advance{Items: []fleet.AdvanceItem{{TaskID: task.ID, Generation: task.Generation, Progress: progress}}})
	r.propose(fleet.FinishInstall{TaskID: task.ID, Generation: task.Generation, SessionHash: "s" + n})
	return task
}

func TestAStaticIPTakesItsPrefixFromTheServedNetwork(t *testing.T) {
	r := newServedRack(t, 2)
	r.propose(fleet.PutMachines{Edits: []fleet.MachineEdit{{MachineID: "m0", Address: new("10.77.0.10")}, {MachineID: "m1", Address: new("10.5.0.10")}}})
	const static = `{"select":"ser","settings":{"network":{"static":true}}}`
	r.ask("POST /batches/plan", static, 200, `"network_text":"static, IP 10.77.0.10/24"`, "add --gateway 10.77.0.1 --dns 10.77.0.1",
		"machine ser1 has no prefix length")
	r.ask("POST /batches/plan", `{"select":"ser","settings":{"network":{"static":true,"prefix":25,"dns":["10.9.9.9"]}}}`, 200,
		`"network_text":"static, DNS 10.9.9.9"`, `["IP 10.77.0.10/25"]`, `add --gateway 10.77.0.1"`)
	r.serve("n-2", "10.77.0.0/16")
	r.ask("POST /batches/plan", static, 200, "machine ser0 has no prefix length")
}

func TestOnlyTheReviewNamesAValueThatLoses(t *testing.T) {
	r := newServedRack(t, 1)
	r.propose(fleet.PutMachines{Edits: []fleet.MachineEdit{{MachineID: "m0", Address: new("10.77.0.10/24"), Gateway: new("10.77.0.254")}}})
	const settings = `{"network":{"static":true,"prefix":16,"gateway":"10.77.0.253"}}`
	const written = `"network_text":"static, IP 10.77.0.10/24, gateway 10.77.0.254`
	r.ask("POST /batches/plan", `{"select":"ser","settings":`+settings+`}`, 200, written,
		"gateway 10.77.0.253 is not used", "prefix length 16 is not used")
	r.ask("POST /plan", `{"machine_id":"m0","settings":`+settings+`}`, 200, written, "gateway 10.77.0.253 is not used")
	task := r.installWith("0", settings)
	r.ask("GET /machines/m0", "", 200, written, "!10.77.0.253")
	r.propose(fleet.DeleteTask{TaskID: task.ID})
	r.ask("GET /machines/m0", "", 200, written, "going by the current machine record", "!10.77.0.253")
}

func TestADNSChangeIsNotPromisedToStaticMachines(t *testing.T) {
	r := newServedRack(t, 1)
	r.propose(fleet.PutMachines{Edits: []fleet.MachineEdit{{MachineID: "m0", Address: new("10.77.0.10")}}})
	r.installWith("0", `{"network":{"static":true}}`)
	r.node.Leases.Lend(types.Lease{Address: "10.77.0.10", State: shared.LeaseKept, MAC: "52:54:00:07:00:00"})
	const preview = "PATCH /networks/10.77.0.0/24?dry_run=true"
	r.ask(preview, `{"set":{"dns":"10.77.0.53"}}`, 200, `"lease_count":1`, `"effect":"static"`, "!when it renews")
	r.ask(preview, `{"set":{"lease_time":"30m"}}`, 200, `"lease_count":0`)
}
