package api_test

import (
	"cmp"
	"encoding/json"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/netreport/netreporttest"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/planner"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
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
	r.propose(fleet.PutNode{Node: fleet.Node{ID: node, Name: node, RegionID: "dc1", Level: fleet.Level, Networks: []string{network},
		DHCPOptions: map[string]map[string]string{network: {"router": "10.77.0.1", "dns": "10.77.0.1"}}}})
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
	r.ask("POST /batches/plan", static, 200, `"network_text":"static, IP 10.77.0.10/24, gateway 10.77.0.1, DNS 10.77.0.1"`,
		"machine ser1 has no prefix length")
	r.ask("POST /batches/plan", `{"select":"ser","settings":{"network":{"static":true,"prefix":25,"dns":["10.9.9.9"]}}}`, 200,
		`"network_text":"static, DNS 10.9.9.9"`, `["IP 10.77.0.10/25, gateway 10.77.0.1"]`)
	r.serve("n-2", "10.77.0.0/16")
	r.ask("POST /batches/plan", static, 200, "machine ser0 has no prefix length")
}

func TestAStaticIPTakesTheOtherValuesOfTheServedNetwork(t *testing.T) {
	t.Parallel()
	const all = "gateway 10.77.0.1, DNS 10.77.0.53 10.77.0.54, search lab.example"
	for name, c := range map[string]struct {
		form   string
		record fleet.MachineEdit
		want   string
	}{
		"nothing given":      {want: all},
		"all given":          {form: `,"gateway":"10.77.0.2","dns":["10.9.9.9"],"search":["a.example","b"]`, want: "gateway 10.77.0.2, DNS 10.9.9.9, search a.example b"},
		"no gateway":         {form: `,"gateway":"none"`, want: "DNS 10.77.0.53 10.77.0.54, search lab.example"},
		"no DNS":             {form: `,"dns":["none"]`, want: "gateway 10.77.0.1, search lab.example"},
		"no search":          {form: `,"search":["none"]`, want: "gateway 10.77.0.1, DNS 10.77.0.53 10.77.0.54"},
		"own default route":  {form: `,"routes":[{"to":"default","via":"10.77.0.9"}]`, want: strings.Replace(all, "0.1,", "0.9,", 1)},
		"DHCP on a VLAN":     {form: `,"more":[{"vlan":20,"dhcp":true}]`, want: "DNS 10.77.0.53 10.77.0.54, search lab.example"},
		"gateway off subnet": {record: fleet.MachineEdit{Address: new("10.77.0.200/25")}, want: "DNS 10.77.0.53 10.77.0.54, search lab.example"},
		"another network":    {record: fleet.MachineEdit{Address: new("10.78.0.10/24")}, want: "gateway 10.78.0.1, search a.example b.example"},
		"not served":         {record: fleet.MachineEdit{Address: new("10.5.0.10/24")}},
		"the record":         {record: fleet.MachineEdit{Gateway: new("10.77.0.3"), DNS: &[]string{"10.1.1.1"}}, want: "gateway 10.77.0.3, DNS 10.1.1.1, search lab.example"},
		"own DHCP options": {record: fleet.MachineEdit{DHCP: map[string]string{"search": "x.example+y.example", "router": "none"}},
			want: "DNS 10.77.0.53 10.77.0.54, search x.example y.example"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newServedRack(t, 1)
			r.propose(fleet.SetNetwork{Network: "10.77.0.0/24", Values: map[string]string{"dns": "10.77.0.53,10.77.0.54", "domain": "lab.example"}})
			r.propose(fleet.PutNode{Node: fleet.Node{ID: "n-2", Level: fleet.Level, Networks: []string{"10.78.0.0/24"},
				DHCPOptions: map[string]map[string]string{"10.78.0.0/24": {"router": "10.78.0.1", "domain": "c.example", "search": "a.example.,b.example"}}}})
			c.record.MachineID = "m0"
			c.record.Address = cmp.Or(c.record.Address, new("10.77.0.10"))
			r.propose(fleet.PutMachines{Edits: []fleet.MachineEdit{c.record}})

			config := r.installWith("0", `{"network":{"static":true`+c.form+`}}`).Plan.FirstBoot.NetworkConfig
			got := strings.Join(view.AddressingParts(planner.AddressingIn(config))[1:], ", ")
			if got != c.want || strings.Contains(config, "none") {
				t.Errorf("got %q, want %q, in:\n%s", got, c.want, config)
			}
		})
	}
}

func TestNoneAndSearchAreChecked(t *testing.T) {
	r := newServedRack(t, 1)
	for form, field := range map[string]string{
		`{"gateway":"none"}`:                        "network.gateway",
		`{"static":true,"dns":["none","10.0.0.1"]}`: "network.dns",
		`{"static":true,"search":["none","a"]}`:     "network.search",
		`{"search":["a;b"]}`:                        "network.search",
	} {
		r.ask("PUT /presets/web", `{"network":`+form+`}`, 400, field)
	}
	const form = `"network":{"static":true,"gateway":"none","dns":["none"],"search":["lab.example"]}`
	r.ask("PUT /presets/web", "{"+form+"}", 200, form)
}

func TestAnApprovedPlanKeepsItsNetworkWhenTheServedOneChanges(t *testing.T) {
	r := newServedRack(t, 1)
	r.propose(fleet.PutMachines{Edits: []fleet.MachineEdit{{MachineID: "m0", Address: new("10.77.0.10")}}})
	task := r.task(r.ask("POST /tasks", `{"machine_id":"m0","settings":{"network":{"static":true}}}`, 201))
	r.ask("PUT /tasks/"+task.ID+"/approve", types.Decision{Approved: true, PlanHash: task.PlanHash}, 200)
	r.propose(fleet.SetNetwork{Network: "10.77.0.0/24", Values: map[string]string{"router": "10.77.0.254"}})
	r.netboot(0, "")
	r.ask("GET /tasks/"+task.ID, "", 200, `"status":"approved"`, task.PlanHash, "!10.77.0.254")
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

func TestTheReviewShowsWhatAStaticIPInherits(t *testing.T) {
	r := newServedRack(t, 1)
	options := map[string]string{"mtu": "1400", "routes": "10.8.0.0/16 via 10.77.0.253", "ntp": "10.77.0.123"}
	r.propose(fleet.PutMachines{Edits: []fleet.MachineEdit{{MachineID: "m0", Address: new("10.77.0.10"), DHCP: options}}})
	r.ask("POST /batches/plan", `{"select":"ser","settings":{"network":{"static":true}}}`, 200,
		"DNS 10.77.0.1, MTU 1400, route 10.8.0.0/16 via 10.77.0.253", "servers: [10.77.0.123]")
	r.ask("POST /batches/plan", `{"select":"ser","settings":{"network":{"static":true,"no_mtu":true,"no_routes":true}}}`, 200,
		`no served routes, IP 10.77.0.10/24, gateway 10.77.0.1, DNS 10.77.0.1"`)
}
