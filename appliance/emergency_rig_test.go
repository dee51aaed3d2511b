package appliance

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"testing/fstest"
	"time"

	"github.com/lpmos/lpmos/appliance/agents"
	"github.com/lpmos/lpmos/appliance/cluster"
	"github.com/lpmos/lpmos/appliance/emergency"
	"github.com/lpmos/lpmos/appliance/power"
	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/appliance/trust"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/consensus/roster"
	"github.com/lpmos/lpmos/netboot"
	"github.com/lpmos/lpmos/ui"
	"github.com/lpmos/lpmos/ui/api/apitest"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

const branchPassword = "correct horse battery"

var branchPasswordHash = sync.OnceValues(func() (people.Secret, error) {
	return auth.New(auth.Config{}).Hash(context.Background(), branchPassword)
})

// fakeBMC records what is done to its machine, whose OS ignores a shutdown.
type fakeBMC struct {
	mu      sync.Mutex
	uuid    string
	on      bool
	netboot bool
	did     []string
}

func (b *fakeBMC) Status(context.Context) (bmc.Status, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return bmc.Status{On: b.on, Protocol: bmc.IPMI, UUID: b.uuid}, nil
}

func (b *fakeBMC) Power(_ context.Context, action bmc.Action) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if action == bmc.On && b.netboot {
		b.did = append(b.did, "netboot")
	} else {
		b.did = append(b.did, string(action))
	}
	b.on = action != bmc.Off
	return nil
}

func (b *fakeBMC) NetbootOnce(context.Context, bmc.BootMode) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.netboot = true
	return nil
}

func (b *fakeBMC) history() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return strings.Join(b.did, " ")
}

func (*fakeBMC) MACs(context.Context) ([]string, error)  { return nil, nil }
func (*fakeBMC) Check(context.Context, bmc.Action) error { return nil }
func (*fakeBMC) Identify(context.Context, bool) error    { return nil }
func (*fakeBMC) Close() error                            { return nil }

// branchOffice is a cluster of three nodes, the last of which has a dashboard and emergency access. Machines 1 to 3
// are at its site. The first node leads, and reaches their BMCs too.
type branchOffice struct {
	*consensustest.Cluster
	t       *testing.T
	dataDir string
	secret  trust.Secret
	bmcs    map[string]*fakeBMC // by machine

	mu      sync.Mutex
	node    *node
	waiting []emergency.WaitingAgent
	stop    func()

	neighbor string // the id of a node with quorum on the same network

	listening  []netboot.Listening
	agentWaits time.Duration // how long every agent has been repeating its report
}

const branchNode = 2

func newBranchOffice(t *testing.T) *branchOffice {
	o := &branchOffice{t: t, dataDir: t.TempDir(), secret: trust.NewSecret(), bmcs: map[string]*fakeBMC{}}
	o.Cluster = consensustest.NewCluster(t, 3, func(i int, c *consensus.Config) {
		if i == branchNode {
			c.Describe = o.describe
		}
	})
	hash, err := branchPasswordHash()
	o.check(err)
	leader := o.controller(o.Nodes[0])
	leader.InEmergency = func(id string) bool { return isInEmergency(o.Nodes[0].Status(), id) }
	o.do(fleet.RaiseLevel{Level: fleet.Level})
	o.do(consensustest.Image())
	o.do(consensustest.OneWord())
	o.do(fleet.PutUser{ID: "u-0000000000000001", Name: "ada", Role: people.Admin, PasswordHash: hash})
	o.do(fleet.PutBMCNetwork{Network: netip.MustParsePrefix("10.9.0.0/24"), User: new("admin"), Password: new(leader.Seal("secret"))})
	for n := 1; n <= 3; n++ {
		consensustest.Server(n, o.do)
		id := consensustest.MachineID(n)
		o.bmcs[id] = &fakeBMC{uuid: o.stored(n).IDs.UUID, on: true}
		o.do(fleet.PutBMC{MachineID: id, Address: new(fmt.Sprint("ipmi://10.9.0.", n))})
	}
	var running sync.WaitGroup
	running.Go(func() { _ = leader.Run(t.Context()) })
	t.Cleanup(running.Wait)
	o.Until("the BMCs have answered", func() bool { return o.isIdle(1) && o.isIdle(2) && o.isIdle(3) })
	o.startBranch()
	t.Cleanup(func() { o.stop() })
	return o
}

func (o *branchOffice) isIdle(n int) bool {
	p := o.stored(n).Power
	return p.Request == nil && p.State != ""
}

func (o *branchOffice) controller(n *consensus.Node) *power.Controller {
	cfg := power.Config{Cluster: n, Secret: o.secret, Log: slog.New(slog.DiscardHandler),
		Contact: func(string) time.Time { return time.Time{} },
		Asked:   func(string, time.Time) (firmware, system bool) { return true, false }}
	open := func(_ context.Context, t bmc.Target) (bmc.Driver, error) { return o.bmcs[t.MachineID], nil }
	return power.Simulated(cfg, open, 200*time.Millisecond)
}

func (o *branchOffice) describe() (d roster.Described) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.node != nil {
		d.InEmergency = o.node.emergency.Unreported()
	}
	return d
}

func (o *branchOffice) neighborWithQuorum() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.neighbor
}

func (o *branchOffice) listeningOn() []netboot.Listening {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.listening
}

func (o *branchOffice) unrecorded(string) (_ agents.WaitingAgent, waits, rebooted bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return agents.WaitingAgent{Since: time.Now().Add(-o.agentWaits), HeardAt: time.Now()}, o.agentWaits > 0, false
}

func (o *branchOffice) startBranch() {
	state := o.Nodes[branchNode]
	n := &node{member: &cluster.Member{Node: state}, power: o.controller(state)}
	var err error
	n.emergency, err = emergency.Open(emergency.Config{DataDir: o.dataDir, Node: state, Power: n.power,
		ConsoleSettings: func(string) string { return "" }, Waiting: o.waitingAgents,
		RestartAgent: func(string, string) bool { return false }, NeighborWithQuorum: o.neighborWithQuorum,
		Listening: o.listeningOn, Unrecorded: o.unrecorded, Now: time.Now, Log: n.power.Log})
	o.check(err)
	cfg := apitest.NewNode().Config()
	cfg.Cluster = shownCluster{clusterAdapter{state}, n.emergency}
	cfg.Membership = memberAdapter{n.member}
	cfg.Emergency = n.emergency
	cfg.Sealer = o.secret
	cfg.Now = time.Now
	n.page, err = ui.New(ui.Config{API: cfg, Static: fstest.MapFS{"index.html": {}}})
	o.check(err)

	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { _ = n.emergency.Run(ctx) })
	o.mu.Lock()
	defer o.mu.Unlock()
	o.node = n
	o.stop = func() {
		cancel()
		running.Wait()
		n.page.Close()
	}
}

func (o *branchOffice) waitingAgents() []emergency.WaitingAgent {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.waiting
}

func (o *branchOffice) restartBranch() {
	o.stop()
	o.check(o.Stop(branchNode))
	o.Start(branchNode)
	o.startBranch()
}

// cut waits until the branch has all of the log, and disconnects it.
func (o *branchOffice) cut() {
	o.Until("the branch has caught up", func() bool { return o.Nodes[branchNode].Status().Applied == o.Nodes[0].Status().Applied })
	time.Sleep(time.Second) // it learns what is committed
	o.Isolate(branchNode)
	o.awaitOutage()
}

func (o *branchOffice) awaitOutage() {
	o.Until("the branch is disconnected", func() bool { return !o.node.emergency.Since().IsZero() })
}

func (o *branchOffice) heal() {
	o.Net.Heal()
	o.Until("the branch is connected", func() bool { return o.node.emergency.Since().IsZero() })
}

func (o *branchOffice) check(err error) {
	o.t.Helper()
	if err != nil {
		o.t.Fatal(err)
	}
}

func (o *branchOffice) do(b fleet.Body) any {
	o.t.Helper()
	return consensustest.Propose[any](o.t, o.Nodes[0], b)
}

// stored returns machine n as the leader has it.
func (o *branchOffice) stored(n int) (m *fleet.Machine) {
	o.Nodes[0].View(func(s *fleet.State) { m = s.Machine(consensustest.MachineID(n)) })
	return m
}

// records returns the leader's audit records whose kind begins with the prefix.
func (o *branchOffice) records(prefix string) (records []*audit.Record) {
	o.Nodes[0].View(func(s *fleet.State) {
		for _, r := range s.AuditTrail() {
			if strings.HasPrefix(r.Kind, prefix) {
				records = append(records, r)
			}
		}
	})
	return records
}

// credential is a cookie, an API token, or asRoot.
type credential string

const asRoot credential = "socket"

// ask sends a request to the branch, and checks its status and that its body has the texts.
func (o *branchOffice) ask(as credential, route, body string, status int, texts ...string) *httptest.ResponseRecorder {
	o.t.Helper()
	method, path, _ := strings.Cut(route, " ")
	r := httptest.NewRequest(method, "http://127.0.0.1:8080/api/v1"+path, strings.NewReader(body))
	r.Header.Set("Content-Type", "application/json")
	handler := http.Handler(o.node.page)
	switch {
	case as == asRoot:
		handler = auth.AtTheNode(handler)
	case strings.HasPrefix(string(as), "lpat_"):
		r.Header.Set("Authorization", "Bearer "+string(as))
	default:
		r.Header.Set("Cookie", string(as))
	}
	w := httptest.NewRecorder()
	handler.ServeHTTP(w, r)
	if w.Code != status {
		o.t.Fatalf("%s: got %d %.300s, want %d", route, w.Code, w.Body, status)
	}
	for _, text := range texts {
		if !strings.Contains(w.Body.String(), text) {
			o.t.Errorf("%s: got %.600s, want %q in it", route, w.Body, text)
		}
	}
	return w
}

func decoded[T any](o *branchOffice, w *httptest.ResponseRecorder) (v T) {
	o.t.Helper()
	o.check(json.Unmarshal(w.Body.Bytes(), &v))
	return v
}

func (o *branchOffice) signIn(body string) credential {
	o.t.Helper()
	cookie := o.ask("", "POST /session", body, 200).Result().Cookies()[0]
	return credential(cookie.Name + "=" + cookie.Value)
}

func (o *branchOffice) byPassword() credential {
	o.t.Helper()
	return o.signIn(fmt.Sprintf(`{"name": "ada", "password": %q}`, branchPassword))
}

// link returns the body that redeems a new login link.
func (o *branchOffice) link(user string) string {
	o.t.Helper()
	code := decoded[types.SignInCode](o, o.ask(asRoot, "POST /login-links", fmt.Sprintf(`{"user": %q}`, user), 201))
	return fmt.Sprintf(`{"code": %q}`, code.Code)
}

func machinePath(n int) string { return "/machines/" + consensustest.MachineID(n) }

func (o *branchOffice) bmc(n int) *fakeBMC { return o.bmcs[consensustest.MachineID(n)] }

// settled waits until the branch shows no power request for machine n.
func (o *branchOffice) settled(n int) (m types.Machine) {
	o.t.Helper()
	o.Until("the power request ends", func() bool {
		time.Sleep(500 * time.Millisecond)
		m = decoded[types.Machine](o, o.ask(asRoot, "GET "+machinePath(n), "", 200))
		return m.Power.Doing == ""
	})
	return m
}

func (o *branchOffice) wantHistory(n int, want string) {
	o.t.Helper()
	if got := o.bmc(n).history(); got != want {
		o.t.Errorf("machine %d: got %q, want %q", n, got, want)
	}
}
