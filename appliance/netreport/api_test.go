package netreport_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/appliance/netreport"
	"github.com/lpmos/lpmos/appliance/netreport/netreporttest"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/consensus/roster"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/apitest"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

const (
	lan  = "10.77.0.0/24"
	rack = "10.9.0.0/24"
)

type values = map[string]string

// rig is the Go client, talking to an API with fake nodes.
type rig struct {
	*testing.T
	*client.Client
	node *apitest.Node
}

func newRig(t *testing.T, nodes ...netreport.Report) rig {
	t.Parallel()
	r := rig{T: t, node: apitest.NewNode()}
	return r.connect(netreporttest.With(r.node.Config(), nodes...), apitest.Anna)
}

func (r rig) connect(cfg api.Config, caller auth.Caller) rig {
	s, err := api.New(cfg)
	r.check(err)
	server := httptest.NewServer(auth.As(caller, s))
	r.Cleanup(server.Close)
	r.Client, err = client.New(server.URL, nil)
	r.check(err)
	return r
}

func (r rig) check(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r rig) propose(body fleet.Body) {
	r.Helper()
	_, err := r.node.Cluster.Propose(r.Context(), body)
	r.check(err)
}

func (r rig) show(network string) types.Subnet {
	r.Helper()
	v, err := r.Subnet(r.Context(), network)
	r.check(err)
	return v
}

func (r rig) set(network string, set values, dryRun bool) types.SubnetResult {
	r.Helper()
	result, err := r.ChangeSubnet(r.Context(), network, types.SubnetChange{Set: set}, dryRun)
	r.check(err)
	return result
}

// has checks that a value, as fmt prints it, contains each text.
func (r rig) has(got any, texts ...string) {
	r.Helper()
	for _, want := range texts {
		if !strings.Contains(fmt.Sprint(got), want) {
			r.Errorf("got %v, want %q in it", got, want)
		}
	}
}

func (r rig) refused(err error, status int, fields ...string) {
	r.Helper()
	var p *client.Error
	if !errors.As(err, &p) || p.Status != status {
		r.Fatalf("got %v, want status %d for %v", err, status, fields)
	}
	for _, field := range fields {
		r.has(p.Errors, "{body."+field+" ")
	}
}

func peer(name, address string, iface config.Interface, leases ...types.Lease) netreport.Report {
	return netreport.Report{ID: "id-" + name, Name: name, Region: "dc1", File: []config.Interface{iface},
		Own: map[string][]netip.Prefix{iface.Name: {netip.MustParsePrefix(address)}}, Leases: leases}
}

func lent(address string) types.Lease { return types.Lease{Address: address, State: shared.LeaseLent} }

func effects(result types.SubnetResult) (all []string) {
	for _, l := range result.Leases {
		all = append(all, l.Address+":"+l.Node+l.Machine+":"+l.Effect)
	}
	return all
}

func TestSetAndReset(t *testing.T) {
	r := newRig(t)
	change := values{"dns": "10.1.1.1 + 10.1.1.2", "router": "", "only_listed": "False"}
	r.has(r.set(lan, change, true).Changes, "{dns 10.77.0.1 10.1.1.1,10.1.1.2 cluster}")
	r.has(r.show(lan).Settings, "{dns 10.77.0.1 file 10.77.0.1}", "{lease_time 1h default 1h}")

	done := r.set(lan, change, false)
	r.has(r.show(lan), "{dns 10.1.1.1,10.1.1.2 cluster 10.77.0.1}", "{router  cluster 10.77.0.1}", "{n1 dc1 br0 dhcp false false }", apitest.Anna.Name)
	r.has(r.set(lan, change, false).Changed, "false")

	reset := types.SubnetChange{Reset: []string{"dns"}, IfRevision: &done.Network.Revision}
	_, err := r.ChangeSubnet(t.Context(), lan, reset, false)
	r.check(err)
	r.has(r.show(lan).Settings, "{dns 10.77.0.1 file", "{router  cluster")
	_, err = r.ChangeSubnet(t.Context(), lan, reset, false)
	r.refused(err, 412)
	_, err = r.RemoveSubnet(t.Context(), lan, 0, false)
	r.refused(err, 409)
}

func TestABadValueNamesItsFieldAndChangesNothing(t *testing.T) {
	r := newRig(t)
	for _, bad := range []string{"range=10.1.0.5-10.1.0.9", "range=10.77.0.9-10.77.0.5", "router=10.1.0.1", "dns=::1", "ntp=pool.example",
		"domain=a b", "lease_time=3h", "permanent_lease_time=1h", "only_listed=maybe", "relays=10.77.0.3", "mode=proxy", "next_server=",
		"mtu=90", "mtu=big", "search=a_b!", "routes=10.5.0.0/16", "routes=10.5.0.0/16 via 10.1.0.1",
		"dns=" + strings.Repeat("10.1.1.1,", 200)} {
		key, value, _ := strings.Cut(bad, "=")
		set := values{"domain": "good.example"}
		set[key] = value
		_, err := r.ChangeSubnet(t.Context(), lan, types.SubnetChange{Set: set}, false)
		r.refused(err, 400, "set."+key)
		r.has(err, key)
	}
	for field, change := range map[string]types.SubnetChange{"reset": {Reset: []string{"dsn"}}, "via": {Via: []string{lan}}} {
		_, err := r.ChangeSubnet(t.Context(), lan, change, false)
		r.refused(err, 400, field)
	}
	_, err := r.ChangeSubnet(t.Context(), rack, types.SubnetChange{Set: values{"dns": ""}}, false)
	r.refused(err, 404)
	if got := r.show(lan); got.Revision != 0 {
		t.Errorf("got %+v, want no stored settings", got)
	}
}

func TestChangesNeedAnAdmin(t *testing.T) {
	r := newRig(t)
	r = r.connect(netreporttest.With(r.node.Config()), auth.Caller{Name: "otto", UserID: "otto", Role: people.Operator})
	r.show(lan)
	_, err := r.ChangeSubnet(t.Context(), lan, types.SubnetChange{}, true)
	r.refused(err, 403)
	_, err = r.AddSubnet(t.Context(), types.NewSubnet{Network: rack}, true)
	r.refused(err, 403)
	_, err = r.RemoveSubnet(t.Context(), lan, 0, true)
	r.refused(err, 403)
}

func TestAddAndRemoveARelayedNetwork(t *testing.T) {
	r := newRig(t)
	network := types.NewSubnet{Network: rack, Set: values{"range": "10.9.0.0-10.9.0.255", "dns": "10.9.0.53"}}
	added, err := r.AddSubnet(t.Context(), network, false)
	r.check(err)
	r.has(added.Warnings, "has no router")
	r.node.Leases.Lend(lent("10.9.0.7"))
	r.has(r.show(rack).Via, lan)
	r.has(r.show(rack).Usage, "{253 1 252}")

	_, err = r.AddSubnet(t.Context(), network, false)
	r.refused(err, 409, "network")
	for _, bad := range []string{"10.9.0.0/16", "10.77.0.128/25", "10.8.0.1/24", "0.0.0.0/0", "224.0.0.0/24", "fd00::/64", ""} {
		_, err = r.AddSubnet(t.Context(), types.NewSubnet{Network: bad}, false)
		r.refused(err, 400, "network")
	}

	removed, err := r.RemoveSubnet(t.Context(), rack, added.Network.Revision, false)
	r.check(err)
	r.has(removed.Removed, "true")
	r.has(effects(removed), "[10.9.0.7:n1:ends]")
	_, err = r.Subnet(t.Context(), rack)
	r.refused(err, 404)
}

func TestViaChoosesTheNodes(t *testing.T) {
	r := newRig(t, netreporttest.Node(), peer("far", "10.5.0.2/24", config.Interface{Name: "eno2", Mode: "proxy"}),
		peer("quiet", "10.6.0.2/24", config.Interface{Name: "eno3", Mode: "direct"}))
	for _, via := range [][]string{nil, {"eno3"}, {"10.6.0.0/24"}, {""}} {
		_, err := r.AddSubnet(t.Context(), types.NewSubnet{Network: rack, Via: via}, true)
		r.refused(err, 400, "via")
		r.has(err, "10.5.0.0/24, 10.77.0.0/24")
	}
	for _, via := range []string{"eno2", "10.5.0.2", "10.5.0.0/24"} {
		added, err := r.AddSubnet(t.Context(), types.NewSubnet{Network: rack, Via: []string{via}}, true)
		r.check(err)
		r.has(added.Nodes, "[{far dc1 eno2 proxy false false }]")
	}
	_, err := r.ChangeSubnet(t.Context(), "10.5.0.0/24", types.SubnetChange{Set: values{"range": "10.5.0.5-10.5.0.9"}}, false)
	r.refused(err, 400, "set.range")
}

func TestThePreviewCoversAllNodes(t *testing.T) {
	iface := netreporttest.Node().File[0]
	iface.Domain = "other.example"
	second := peer("n2", "10.77.0.2/24", iface, lent("10.77.0.180"), lent("10.77.0.101"), types.Lease{Address: "10.77.0.181", State: shared.LeaseEnded})
	second.Running = second.File
	second.Reservations = []api.FileReservation{{Machine: "SER1", Address: "10.77.0.9", Options: values{"ntp": "10.2.2.3"}}}
	r := newRig(t, netreporttest.Node(), second)
	r.node.Leases.Lend(lent("10.77.0.101"))
	r.propose(fleet.PutNode{Node: fleet.Node{ID: "id-n3", Name: "n3", RegionID: "dc1", Level: fleet.Level, Networks: []string{lan}}})
	r.propose(fleet.ClaimPool{NodeID: "id-n3", Network: lan, First: "10.77.0.100", Last: "10.77.0.199"})
	r.propose(fleet.PutMachines{Edits: []fleet.MachineEdit{{NewID: "m-1", Name: "db", MACs: []string{"52:54:00:00:00:01"},
		Address: new("10.77.0.20"), DHCP: values{"ntp": "10.2.2.2", "lease_time": "5m"}}}})
	r.propose(fleet.ServeAddresses{NodeID: "id-n3", Addresses: []string{"10.77.0.20"}})
	r.has(r.show(lan).Usage, "{100 2 98}")

	result := r.set(lan, values{"range": "10.77.0.100-10.77.0.149", "ntp": "10.1.1.1"}, false)
	r.has(effects(result), "[10.77.0.180:n2:moves 10.77.0.101:n1:updated]")
	r.has(result.Overrides, "[{ SER1 ntp 10.2.2.3} {m-1 db ntp 10.2.2.2}]")
	r.has(result.Warnings, "node n3 is unreachable", "50 of the 50 addresses", "domain is none on node n1 and other.example on node n2")
	r.has(r.show(lan).Nodes, "{n1 dc1 br0 dhcp false false }", "{n2 dc1 br0 dhcp false true }", "{n3 dc1   true false }")
	r.has(effects(r.set(lan, values{"router": "10.77.0.20"}, true)), "10.77.0.20:db:moves")
	r.has(r.set(lan, values{"permanent_lease_time": "7d"}, true).Overrides, "[{m-1 db lease_time 5m}]")
}

func TestNetworksWithoutARespondingNode(t *testing.T) {
	r := newRig(t)
	r.propose(fleet.SetNetwork{Network: rack, Values: values{"dns": "10.1.1.1"}})
	r.propose(fleet.PutNode{Node: fleet.Node{ID: "id-far", Name: "far", RegionID: "dc2", Level: fleet.Level, Networks: []string{"10.5.0.0/24"}}})
	list, err := r.Subnets(t.Context())
	r.check(err)
	r.has(list, "[{10.5.0.0/24 ", "no node serves this network", "{dns 10.1.1.1 cluster }", "[far]")
	r.has(r.set("10.5.0.0/24", values{"dns": "10.1.1.1"}, false).Warnings, "node far is unreachable")
	removed, err := r.RemoveSubnet(t.Context(), rack, 0, false)
	r.check(err)
	r.has(removed.Removed, "true")
}

// racingCluster lets another admin's first edit of the LAN commit just before a proposal.
type racingCluster struct{ api.Cluster }

func (c racingCluster) Propose(ctx context.Context, body fleet.Body) (any, error) {
	_, _ = c.Cluster.Propose(ctx, fleet.SetNetwork{Network: lan, Values: values{"domain": "first.example"}, IfRevision: new(uint64(0))})
	return c.Cluster.Propose(ctx, body)
}

func TestConcurrentEditsAreMerged(t *testing.T) {
	r := newRig(t)
	cfg := netreporttest.With(r.node.Config())
	cfg.Cluster = racingCluster{cfg.Cluster}
	r.connect(cfg, apitest.Anna).set(lan, values{"ntp": "10.1.1.1"}, false)
	r.has(r.show(lan).Settings, "{ntp 10.1.1.1 cluster", "{domain first.example cluster")
}

// httpPeers is a cluster whose other members are test servers.
type httpPeers struct {
	id      string
	servers map[string]*httptest.Server
}

func (p httpPeers) ID() string { return p.id }

func (p httpPeers) Status() (status roster.Status) {
	for id := range p.servers {
		status.Members = append(status.Members, roster.Member{ID: id, Reachable: true})
	}
	return status
}

func (p httpPeers) Call(id string) (*http.Client, string, error) {
	return p.servers[id].Client(), p.servers[id].URL, nil
}

func TestReportsCrossTheWire(t *testing.T) {
	r := newRig(t)
	iface := config.Interface{Name: "eno2", Mode: "dhcp", OnlyListed: true,
		Networks: []config.Network{{Network: rack, Range: "10.9.0.10-10.9.0.19", OnlyListed: new(false)}}}
	far := httptest.NewServer(netreport.Exchange{Cluster: httpPeers{id: "far"},
		Own:    func() netreport.Report { return peer("far", "10.5.0.2/24", iface) },
		Leases: func() []types.Lease { return []types.Lease{lent("10.9.0.11")} }})
	defer far.Close()
	older := httptest.NewServer(http.NotFoundHandler())
	defer older.Close()
	exchange := netreport.Exchange{Cluster: httpPeers{"n-1", map[string]*httptest.Server{"far": far, "older": older}},
		Own: netreporttest.Node, Leases: r.node.Leases.Leases, Log: slog.New(slog.DiscardHandler)}
	cfg := r.node.Config()
	cfg.Networks = netreport.Source(exchange.Reports)
	got := r.connect(cfg, apitest.Anna).show(rack)
	r.has(got.Usage, "{10 1 9}")
	r.has(got.Settings, "{only_listed false file false}")
}

func TestThePreviewWarnsOfAMissingRoute(t *testing.T) {
	second := peer("n2", "10.77.0.2/24", netreporttest.Node().File[0])
	second.RouteWarnings = map[string]string{"br0": "no route", "other0": "not its interface"}
	r := newRig(t, netreporttest.Node(), second)
	network := types.NewSubnet{Network: rack, Set: values{"range": "10.9.0.10-10.9.0.20", "router": "10.9.0.1", "dns": "10.9.0.53"}}
	added, err := r.AddSubnet(t.Context(), network, true)
	r.check(err)
	r.has(added.Warnings, "[node n2: no route]")
}

func TestIPv6NetworksAreListedButNotEditable(t *testing.T) {
	only := config.Interface{Name: "eth0", Mode: "ipv6", IPv6: []string{"fd00:1::/64", "fd00:9::/64"}}
	r := newRig(t, netreport.Report{ID: "n2", Name: "n2", File: []config.Interface{only}})
	for network, relayed := range map[string]bool{"fd00:1::/64": false, "fd00:9::/64": true} {
		got := r.show(network)
		if got.Mode != "ipv6" || got.Relayed != relayed || len(got.Nodes) != 1 || got.Nodes[0].Pending || len(got.Settings)+len(got.Warnings) > 0 {
			t.Errorf("got %+v, want mode ipv6 on one node, relayed %v, with no settings or warnings", got, relayed)
		}
	}
	_, err := r.ChangeSubnet(t.Context(), "fd00:1::/64", types.SubnetChange{Set: values{"only_listed": "true"}}, false)
	r.refused(err, http.StatusBadRequest)
}
