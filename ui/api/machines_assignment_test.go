package api_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/apitest"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
)

// patternRack has the machines r-1, r-2 and so on, with the label rack=r7 and their names as IDs.
type patternRack struct {
	api.Cluster
	api.Networks
	t      testing.TB
	server *api.Server
	nodes  []api.NetworkNode
	// beforeProposal runs once, after the node has planned a command.
	beforeProposal func()
}

func (r *patternRack) Nodes(context.Context, netip.Prefix) []api.NetworkNode { return r.nodes }

func (r *patternRack) Propose(ctx context.Context, body fleet.Body) (any, error) {
	if before := r.beforeProposal; before != nil {
		r.beforeProposal = nil
		before()
	}
	return r.Cluster.Propose(ctx, body)
}

func newPatternRack(t testing.TB, machines int) *patternRack {
	cfg := apitest.NewNode().Config()
	r := &patternRack{Cluster: cfg.Cluster, t: t}
	cfg.Cluster, cfg.Networks = r, r
	server, err := api.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	r.server = server
	r.do(fleet.RaiseLevel{Level: fleet.Level})
	for i := 1; i <= machines; i++ {
		name := fmt.Sprint("r-", i)
		r.edit(fleet.MachineEdit{NewID: name, Name: name, MACs: []string{fmt.Sprintf("02:00:00:00:%02x:%02x", i>>8, i&255)},
			Labels: map[string]string{"rack": "r7"}})
	}
	return r
}

func (r *patternRack) do(body fleet.Body) any {
	r.t.Helper()
	result, err := r.Cluster.Propose(r.t.Context(), body)
	if err != nil {
		r.t.Fatal(err)
	}
	return result
}

func (r *patternRack) edit(e fleet.MachineEdit) {
	r.t.Helper()
	if refusal := r.do(fleet.PutMachines{Edits: []fleet.MachineEdit{e}}).([]fleet.EditResult)[0].Refusal; refusal != nil {
		r.t.Fatal(refusal)
	}
}

// set edits the rack. more has further fields of the request.
func (r *patternRack) set(status int, record string, more ...string) (out types.Outcomes, problem types.Problem) {
	r.t.Helper()
	body := `{"action":"edit","select":"rack=r7",` + strings.Join(append(more, `"record":`+record), ",") + "}"
	w := call(r.server, "POST", machinesURL+"actions", body)
	var into any = &out
	if w.Code != http.StatusOK {
		into = &problem
	}
	if err := json.Unmarshal(w.Body.Bytes(), into); err != nil || w.Code != status {
		r.t.Fatalf("%s: got %d, want %d: %v: %.500s", body, w.Code, status, err, w.Body)
	}
	return out, problem
}

// has checks a field or label of r-1, r-2 and so on.
func (r *patternRack) has(key string, want ...string) {
	r.t.Helper()
	var got []string
	r.View(func(st *fleet.State) {
		for i := range want {
			m := st.Machine(fmt.Sprint("r-", i+1))
			value := m.Labels[key]
			if field, isField := fleet.RecordFieldOf(key); isField {
				value = field.Get(m)
			}
			got = append(got, value)
		}
	})
	if !slices.Equal(got, want) {
		r.t.Errorf("%s: got %q, want %q", key, got, want)
	}
}

const (
	rackPattern = `{"address":"10.0.7.{11..50}/24"}`
	onlyPreview = `"dry_run":true`
)

func TestPatternsAssignInTheOrderOfNamesAndOnlyOnce(t *testing.T) {
	t.Parallel()
	r := newPatternRack(t, 10)
	r.edit(fleet.MachineEdit{MachineID: "r-2", Address: new("10.0.7.11")})
	r.do(fleet.ProtectMachine{MachineID: "r-3", Protected: true, By: "ann"})
	const record = `{"address":"10.0.7.{11..19}/24","address6":"2001:db8::{0..9}/64","labels":{"SAN":"10.0.30.{11..50}","role":"db"}}`
	preview, _ := r.set(200, record, onlyPreview)
	r.has("address", "", "10.0.7.11", "")
	done, _ := r.set(200, record)
	if done.Assignment != preview.Assignment || done.Machines[2].LeftOut == "" {
		t.Errorf("got %+v, want %+v with r-3 left out", done, preview)
	}
	r.has("address", "10.0.7.12/24", "10.0.7.11/24", "", "10.0.7.13/24", "10.0.7.14/24", "10.0.7.15/24", "10.0.7.16/24",
		"10.0.7.17/24", "10.0.7.18/24", "10.0.7.19/24")
	r.has("address6", "2001:db8::1/64", "2001:db8::2/64", "", "2001:db8::3/64")
	r.has("san", "10.0.30.11", "10.0.30.12", "", "10.0.30.13")
	r.has("role", "db", "db", "")
	for _, record := range []string{record, `{"address":"10.0.7.{11..19}"}`} {
		again, _ := r.set(200, record)
		if slices.ContainsFunc(again.Machines, func(o types.Outcome) bool { return o.Result != "unchanged" }) {
			t.Errorf("%s changed something: %+v", record, again.Machines)
		}
	}
}

func TestPatternsSkipUsedAddresses(t *testing.T) {
	t.Parallel()
	other := func(e fleet.MachineEdit) func(*patternRack) {
		e.NewID, e.MACs = "other", []string{"02:09:00:00:00:01"}
		return func(r *patternRack) { r.edit(e) }
	}
	node := func(n api.NetworkNode, values map[string]string) func(*patternRack) {
		n.Subnets = []netip.Prefix{netip.MustParsePrefix("10.0.7.0/24")}
		n.Serve = func(fleet.NetworkSettings) []api.NetworkService { return []api.NetworkService{{Values: values}} }
		return func(r *patternRack) { r.nodes = append(r.nodes, n) }
	}
	lease := func(state string) func(*patternRack) {
		return node(api.NetworkNode{Region: "far", Leases: []types.Lease{{Address: "10.0.7.11", State: state, MAC: "02:09:00:00:00:02"}}}, nil)
	}
	silentNode := func(n fleet.Node) func(*patternRack) {
		n.ID, n.Name = "n9", "n9"
		return func(r *patternRack) { r.do(fleet.PutNode{Node: n}) }
	}
	for name, use := range map[string]func(*patternRack){
		"machine":       other(fleet.MachineEdit{Address: new("10.0.7.11/24")}),
		"other NIC":     other(fleet.MachineEdit{OtherAddresses: map[string]string{"02:09:00:00:00:01": "10.0.7.11"}}),
		"label":         other(fleet.MachineEdit{Labels: map[string]string{"vip": "10.0.7.11/24"}}),
		"gateway":       other(fleet.MachineEdit{Gateway: new("10.0.7.11")}),
		"DNS server":    other(fleet.MachineEdit{DNS: &[]string{"10.0.7.11"}}),
		"BMC":           other(fleet.MachineEdit{BMC: new("redfish://10.0.7.11:8443/x")}),
		"lease":         lease(shared.LeaseLent),
		"reservation":   lease(shared.LeaseReserved),
		"node":          node(api.NetworkNode{Addresses: []netip.Addr{netip.MustParseAddr("10.0.7.11")}}, nil),
		"served router": node(api.NetworkNode{}, map[string]string{"router": "10.0.7.11", "range": "10.0.7.12-10.0.7.99"}),
		"broadcast":     silentNode(fleet.Node{Networks: []string{"10.0.7.8/30"}}),
		"silent node":   silentNode(fleet.Node{BootURLs: []string{"http://10.0.7.11:8081"}}),
		"silent node's range": func(r *patternRack) {
			silentNode(fleet.Node{})(r)
			r.do(fleet.ClaimPool{NodeID: "n9", Network: "10.0.7.0/24", First: "10.0.7.4", Last: "10.0.7.11"})
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newPatternRack(t, 1)
			use(r)
			preview, _ := r.set(200, `{"labels":{"san":"10.0.7.{11..50}"}}`, onlyPreview)
			if got := preview.Machines[0].Changes; len(got) != 1 || !strings.HasSuffix(got[0], "10.0.7.12") {
				t.Errorf("the label's change is %q, want 10.0.7.12", got)
			}
			r.set(200, rackPattern)
			r.has("address", "10.0.7.12/24")
		})
	}
}

func TestLabelPatternsSkipDHCPRanges(t *testing.T) {
	t.Parallel()
	r := newPatternRack(t, 1)
	r.nodes = []api.NetworkNode{{ID: "n9", Serve: func(fleet.NetworkSettings) []api.NetworkService { return nil }}}
	r.do(fleet.PutNode{Node: fleet.Node{ID: "n9", Name: "n9"}})
	r.do(fleet.ClaimPool{NodeID: "n9", Network: "10.0.7.0/24", First: "10.0.7.4", Last: "10.0.7.19"})
	r.set(200, `{"address":"10.0.7.{11..50}","labels":{"san":"10.0.7.{11..50}"}}`)
	r.has("address", "10.0.7.11")
	r.has("san", "10.0.7.20")
}

func TestPatternsSkipTheRequestsOwnAddresses(t *testing.T) {
	t.Parallel()
	r := newPatternRack(t, 2)
	r.set(200, `{"address":"10.0.7.{0..255}/24","gateway":"10.0.7.1","labels":{"san":"10.0.7.{0..255}"}}`)
	r.has("address", "10.0.7.2/24", "10.0.7.3/24")
	r.has("san", "10.0.7.4", "10.0.7.5")
}

func TestPatternsReplaceOnlyWhatWasShown(t *testing.T) {
	t.Parallel()
	r := newPatternRack(t, 2)
	r.edit(fleet.MachineEdit{MachineID: "r-2", Address: new("10.0.9.9")})
	if _, problem := r.set(409, rackPattern); problem.Kind != types.ErrorReplacesAddresses {
		t.Errorf("got %+v, want a request to confirm", problem)
	}
	shown, _ := r.set(200, rackPattern, onlyPreview)
	if got := shown.Machines[1].Replaces; !slices.Equal(got, []string{"10.0.9.9"}) {
		t.Errorf("r-2 loses %q, want 10.0.9.9", got)
	}
	r.edit(fleet.MachineEdit{NewID: "other", Serial: "OTHER", Address: new("10.0.7.11")})
	r.set(409, rackPattern, `"assignment":"`+shown.Assignment+`"`)
	r.has("address", "", "10.0.9.9")
	shown, _ = r.set(200, rackPattern, onlyPreview)
	r.set(200, rackPattern, `"assignment":"`+shown.Assignment+`"`)
	r.has("address", "10.0.7.12/24", "10.0.7.13/24")
}

func TestPatternsRespectTheAddressOfAnInstalledMachine(t *testing.T) {
	t.Parallel()
	_, s := recordGallery(t)
	var installed types.MachineList
	if err := json.Unmarshal(call(s, "GET", "/api/v1/machines?phase=installed", "").Body.Bytes(), &installed); err != nil {
		t.Fatal(err)
	}
	i := slices.IndexFunc(installed.Machines, func(m types.Machine) bool { return !m.Protected && m.Address == "" && m.CurrentAddress != "" })
	if i < 0 {
		t.Fatal("no installed machine has only a DHCP address")
	}
	m := installed.Machines[i]
	set := func(pattern string, status int) {
		t.Helper()
		answer(t, s, "POST", machinesURL+"actions", fmt.Sprintf(`{"action":"edit","machines":[%q],"record":{"address":%q}}`, m.ID, pattern), status)
	}
	set("10.0.7.{11..50}", 409)
	set(m.CurrentAddress[:strings.LastIndex(m.CurrentAddress, ".")]+".{2..254}", 200)
	if got := answer(t, s, "GET", machinesURL+m.ID, "", 200)["address"]; got != m.CurrentAddress {
		t.Errorf("got address %v, want %s", got, m.CurrentAddress)
	}
}

func TestPatternsSeparateMachinesThatShareALabel(t *testing.T) {
	t.Parallel()
	r := newPatternRack(t, 2)
	r.set(200, `{"labels":{"san":"10.0.30.12"}}`)
	const record = `{"labels":{"san":"10.0.30.{11..12}"}}`
	shown, _ := r.set(200, record, onlyPreview)
	r.set(409, record)
	r.set(200, record, `"assignment":"`+shown.Assignment+`"`)
	r.has("san", "10.0.30.12", "10.0.30.11")
}

func TestPatternsApplyNothingAfterAConcurrentChange(t *testing.T) {
	t.Parallel()
	edit := func(e fleet.MachineEdit) fleet.Body { return fleet.PutMachines{Edits: []fleet.MachineEdit{e}} }
	for name, change := range map[string]fleet.Body{
		"given an address": edit(fleet.MachineEdit{MachineID: "r-2", Address: new("10.0.9.9")}),
		"protected":        fleet.ProtectMachine{MachineID: "r-2", Protected: true, By: "bob"},
		"address taken":    edit(fleet.MachineEdit{NewID: "other", Serial: "OTHER", Address: new("10.0.7.12")}),
		"taken by a label": edit(fleet.MachineEdit{NewID: "other", Serial: "OTHER", Labels: map[string]string{"vip": "10.0.7.12"}}),
		"taken by a node":  fleet.PutNode{Node: fleet.Node{ID: "n9", Name: "n9", BootURLs: []string{"http://10.0.7.12:8081"}}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newPatternRack(t, 2)
			r.beforeProposal = func() { r.do(change) }
			r.set(409, rackPattern)
			r.has("address", "")
		})
	}
}

func TestPatternsThatCannotBeAppliedChangeNothing(t *testing.T) {
	t.Parallel()
	r := newPatternRack(t, 3)
	for record, status := range map[string]int{
		`{"address":"10.0.7.{11..12}"}`:                                      409,
		`{"address":"10.0.7.{253..255}/24"}`:                                 409,
		`{"address":"10.0.7.{11..50}","labels":{"san":"10.0.30.{11..12}"}}`:  409,
		`{"address":"10.0.7.{11..50}","bond_macs":"02:00:00:00:00:01,junk"}`: 400,
		`{"address":"127.0.0.{11..50}"}`:                                     409,
		`{"address":"10.0.7.{1..999999999}"}`:                                400,
		`{"address6":"2001:db8::{1..999999999}"}`:                            400,
		`{"address":"10.0.7.{1..99999999999999999999}"}`:                     400,
		`{"address":"10.0.7.{01..09}"}`:                                      400,
		`{"address":"10.0.7.{unit}"}`:                                        400,
		`{"address":"10.0.7.{11..50"}`:                                       400,
		`{"address":"2001:db8::{1..9}"}`:                                     400,
		`{"address6":"10.0.7.{1..9}"}`:                                       400,
		`{"labels":{"san":"10.0.30.{50..11}"}}`:                              400,
		`{"labels":{"san":"10.0.{1..2}.{1..9}"}}`:                            400,
		`{"labels":{"san":"10.0.30.{200..300}"}}`:                            400,
		`{"labels":{"san":"10.0.300.{11..50}"}}`:                             400,
		`{"labels":{"san":"10.0.30.{11..50}/244"}}`:                          400,
		`{"address6":"2001:db8::5/{48..64}"}`:                                400,
		`{"address6":"2001:db8::5"}`:                                         400,
		`{"address":"10.0.7.{11..50}","address6":"2001:db8::5"}`:             400,
	} {
		r.set(status, record)
	}
	r.has("address", "", "", "")
	r.has("san", "", "", "")
	newPatternRack(t, fleet.MaxEdits+1).set(400, `{"address6":"2001:db8::{1..9999}"}`)
}

func TestLabelsThatAreNoAddressPatternsStayText(t *testing.T) {
	t.Parallel()
	r := newPatternRack(t, 2)
	for _, text := range []string{"{1..40}", "web-{01..40}", "{a}", "{", "10.0.7.{unit}", "see 10.0.7.{1..9}", "v1.{1..3}", "10.0.7.{1..9}/x"} {
		r.set(200, fmt.Sprintf(`{"labels":{"x":%q}}`, text))
		r.has("x", text, text)
	}
}

func FuzzAddressPatterns(f *testing.F) {
	for _, seed := range []string{"10.0.7.{11..50}/24", "2001:db8::{1..9}", "::ffff:10.0.0.{1..9}", "{1..2}.0.0.1/0", "fe80::{1..9}%x", "{"} {
		f.Add(seed)
	}
	r := newPatternRack(f, 2)
	f.Fuzz(func(t *testing.T, text string) {
		for _, record := range []types.MachineRecord{{Address: &text}, {Address6: &text}, {Labels: map[string]string{"x": text}}} {
			body, _ := json.Marshal(types.MachinesAction{Select: "*", Action: "edit", Record: &record, DryRun: true})
			if w := call(r.server, "POST", machinesURL+"actions", string(body)); w.Code >= 500 {
				t.Errorf("got %d: %s", w.Code, w.Body)
			}
		}
	})
}

// BenchmarkAddressPatterns gives each machine two IPv6 addresses, because one IPv4 range has at most 256.
func BenchmarkAddressPatterns(b *testing.B) {
	for _, machines := range []int{100, 1000} {
		b.Run(fmt.Sprint(machines), func(b *testing.B) {
			b.ReportAllocs()
			body := fmt.Sprintf(`{"action":"edit","select":"rack=r7","record":`+
				`{"address6":"2001:db8::{1..%d}/64","labels":{"san":"2001:db8:1::{1..%[1]d}"}}}`, machines)
			for b.Loop() {
				b.StopTimer()
				r, w := newPatternRack(b, machines), httptest.NewRecorder()
				request := httptest.NewRequest("POST", machinesURL+"actions", strings.NewReader(body))
				request.Header.Set("Content-Type", "application/json")
				b.StartTimer()
				apitest.SignedIn(r.server).ServeHTTP(w, request)
				if changed := strings.Count(w.Body.String(), `"changed"`); changed != machines {
					b.Fatalf("%d machines changed: %.300s", changed, w.Body)
				}
			}
		})
	}
}
