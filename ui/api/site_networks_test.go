package api_test

import (
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/netreport/netreporttest"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/apitest"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
)

const networksSite = `networks:
  - network: 10.9.0.0/24
    via: [10.77.0.0/24]
    range: 10.9.0.100-10.9.0.199
    router: [10.9.0.1]
    relays: [10.9.0.1]
  - network: 10.77.0.0/24
    range: 10.77.0.100-10.77.0.220
    dns: []
    permanent_lease_time: 7d
    only_listed: true
`

// networkSiteRig has applied networksSite. Its file has 10.77.0.0/24 with the range .100 to .199.
func networkSiteRig(t *testing.T) *siteRig {
	node := apitest.NewNode()
	server, err := api.New(netreporttest.With(node.Config()))
	if err != nil {
		t.Fatal(err)
	}
	r := &siteRig{t, node, server, people.Admin}
	r.has(r.apply(networksSite, "").Changes, "network 10.9.0.0/24 add", "network 10.77.0.0/24 change")
	return r
}

func (r *siteRig) lease(address string) {
	until := r.node.Clock.Now().Add(time.Hour)
	r.node.Leases.Lend(types.Lease{Address: address, State: shared.LeaseLent, MAC: "52:54:00:00:0a:01", Until: until})
}

func editedNetworks(from, to string) string { return strings.Replace(networksSite, from, to, 1) }

func TestSiteNetworksRoundTrip(t *testing.T) {
	t.Parallel()
	r := networkSiteRig(t)
	r.has(r.export(), networksSite)
	for _, same := range []string{r.export(), editedNetworks("router: [10.9.0.1]", "router: ' 10.9.0.1'")} {
		if changes := r.apply(same, "prune=true").Changes; len(changes) > 0 {
			t.Errorf("got %v, want no changes for:\n%s", changes, same)
		}
	}
	r.has(r.apply(editedNetworks("    dns: []\n", ""), "").Changes, "{dns  10.77.0.1 (configuration file)}")
}

func TestSiteNetworksArePrunedOnlyOnRequest(t *testing.T) {
	t.Parallel()
	r := networkSiteRig(t)
	released := newSiteRig(t).export()
	r.has(r.apply(released, "prune=true").Notes, "has no networks key")
	r.has(r.apply("networks: []", "").Notes, "kept unless you use --prune")
	r.refused(editedNetworks("    via: [10.77.0.0/24]\n", ""), "", 400, "requires via: [10.77.0.0/24]")
	r.has(r.export(), networksSite)

	r.has(r.apply("networks: []", "prune=true").Changes, "no node will respond to DHCP", "runs the agent", "dns reverts to")
	if got := r.export(); got != released {
		t.Errorf("got:\n%s\nwant:\n%s", got, released)
	}
}

func TestSiteNetworksInUseAreNotPruned(t *testing.T) {
	t.Parallel()
	r := networkSiteRig(t)
	for _, command := range []fleet.Body{
		fleet.PutNode{Node: fleet.Node{ID: "n-1", Name: "n1", RegionID: "dc1", Level: fleet.Level}},
		fleet.ClaimPool{NodeID: "n-1", Network: "10.9.0.0/24", First: "10.9.0.100", Last: "10.9.0.199"},
	} {
		if _, err := r.node.Cluster.Propose(t.Context(), command); err != nil {
			t.Fatal(err)
		}
	}
	r.apply("machines: [{name: a, macs: ['52:54:00:00:00:01'], address: 10.9.0.5/24}]", "")
	r.lease("10.77.0.210")
	r.refused("networks: []", "prune=true", 400, "lose 10.9.0.5", "network remove 10.9.0.0/24", "lose 10.77.0.210")
	r.refused("networks: [{network: 10.9.0.0/23}]", "prune=true", 400, "lose 10.9.0.5")

	wider := editedNetworks("10.9.0.0/24", "10.9.0.0/23")
	r.refused(wider, "", 400, "overlaps")
	r.has(r.apply(wider, "prune=true").Changes, "10.9.0.0/24 remove", "10.9.0.0/23 add")
}

func TestSiteNetworksOfAnUnreachableNodeAreNotPruned(t *testing.T) {
	t.Parallel()
	r := networkSiteRig(t)
	far := fleet.Node{ID: "n-9", Name: "far", RegionID: "dc1", Level: fleet.Level, Networks: []string{"10.77.0.0/24"}}
	if _, err := r.node.Cluster.Propose(t.Context(), fleet.PutNode{Node: far}); err != nil {
		t.Fatal(err)
	}
	r.refused("networks: []", "prune=true", 400, "node far is unreachable")
}

func TestSiteNetworksMarkWeakerSettings(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ from, to, want string }{
		{"    only_listed: true\n", "", "runs the agent"},
		{"permanent_lease_time: 7d", `permanent_lease_time: ""`, "short leases"},
		{"permanent_lease_time: 7d", "lease_time: 30m", "short leases"},
		{"    permanent_lease_time: 7d\n", "", ""},
		{"relays: [10.9.0.1]", "relays: []", "additional DHCP relays"},
		{"dns: []", "dns: 10.77.0.53", "control what they boot"},
		{"10.77.0.220", "10.77.0.205", "when they renew: 10.77.0.210"},
		{"10.77.0.220", "10.77.0.230", ""},
	} {
		r := networkSiteRig(t)
		r.lease("10.77.0.210")
		got := strings.Join(r.apply(editedNetworks(c.from, c.to), "").Changes[0].Cautions, "; ")
		if !strings.Contains(got, c.want) || (c.want == "" && got != "") {
			t.Errorf("%q → %q: got %q, want %q", c.from, c.to, got, c.want)
		}
	}
}

func TestSiteNetworksNameEveryBadValue(t *testing.T) {
	t.Parallel()
	r := networkSiteRig(t)
	r.refused(networksSite+"    ntp: [x]\n    lease_time: 9h\npresets: [{name: p}]", "", 400, "s:12:10: ntp", "s:13:17: lease_time")
	r.refused("networks: [{network: 10.9.0.1/24}]", "", 400, "s:1:22: ")
}

func TestSiteNetworksNeedAnAdmin(t *testing.T) {
	t.Parallel()
	r := networkSiteRig(t)
	r.role = people.Operator
	r.apply(networksSite, "prune=true")
	r.refused(editedNetworks("dns: []", "dns: 10.77.0.53"), "", 403, "only an admin can change network")
	r.refused("networks: [{network: 10.8.0.0/24, via: 10.77.0.0/24}]", "", 403, "only an admin can add network")
	r.refused("networks: []", "prune=true", 403, "only an admin can remove network")
}
