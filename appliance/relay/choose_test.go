package relay

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// topology builds a cluster in which n1 leads. Each node is "NAME REGION WORD...", with these words:
//
//	serves=ADDRESS/BITS   a boot network, with its own address
//	has=ADDRESS/BITS      another subnet of its host
//	reached=SUBNET        it has reached a BMC there
//	same=NODE, separate=NODE   what is known about the boot network that it has in common with an earlier node
//	down
//
// Node number N has the cluster address 10.200.0.N.
func topology(nodes ...string) *Topology {
	t := &Topology{Self: "n1", Leader: "n1", Links: map[[2]string][]Link{}, Reached: map[netip.Prefix][]string{}}
	for i, text := range nodes {
		words := strings.Fields(text)
		n := &Node{ID: words[0], Name: words[0], Region: words[1], Reachable: true}
		n.ClusterAddr = netip.AddrFrom4([4]byte{10, 200, 0, byte(i + 1)})
		n.Attached = []netip.Prefix{netip.PrefixFrom(n.ClusterAddr, 24)}
		sharing := map[string]fleet.Sharing{}
		for _, word := range words[2:] {
			key, value, _ := strings.Cut(word, "=")
			prefix, _ := netip.ParsePrefix(value)
			switch key {
			case "serves":
				n.Served = append(n.Served, prefix.Masked())
				n.Attached = append(n.Attached, prefix)
			case "has":
				n.Attached = append(n.Attached, prefix)
			case "reached":
				t.Reached[prefix] = append(t.Reached[prefix], n.ID)
			case "same", "separate":
				sharing[value] = fleet.Sharing(key)
			case "down":
				n.Reachable = false
			}
		}
		for _, other := range t.Nodes {
			for _, subnet := range overlapOf(n.Served, other.Served) {
				t.Links[pairOf(n.ID, other.ID)] = []Link{{subnet, sharing[other.ID]}}
			}
		}
		t.Nodes = append(t.Nodes, n)
	}
	return t
}

// machine builds a machine from these words:
//
//	region=R  it was declared at a node of R    set=R  somebody has set its region
//	address=IP   booted=IP   to=NODE   the node that took its report
//	via=NODE/REGION  its BMC has answered through that node    legacy   scanned   unbound
func machine(text string) *fleet.Machine {
	m := &fleet.Machine{Name: "m"}
	for word := range strings.FieldsSeq(text) {
		key, value, _ := strings.Cut(word, "=")
		switch key {
		case "region":
			m.RegionID = value
		case "set":
			m.Region = value
			m.RegionID = value
		case "address":
			m.Address = value
		case "booted":
			m.AgentIP = value
			m.BootID = "b"
		case "to":
			m.ReportedTo = value
		case "via":
			name, region, _ := strings.Cut(value, "/")
			m.Power.Route = &fleet.BMCRoute{NodeID: name, NodeName: name, Region: region, Bound: true}
		case "replaced":
			m.Power.Route.NodeID = "gone"
		case "unbound":
			m.Power.Route.Bound = false
		case "scanned":
			m.Power.Route.ByScan = true
		case "legacy":
			m.Power.Protocol = "ipmi"
			if m.Power.Route != nil {
				m.Power.Route.Legacy = true
			}
		}
	}
	return m
}

// describe writes "n2,n3 > n1?!": a step ends in ? if it is only for nodes that are down, and in ! if it needs proof.
func describe(plan Plan, err error) string {
	if _, ok := errors.AsType[*SiteError](err); ok {
		return "refused"
	}
	var steps []string
	for _, step := range plan.Steps {
		text := idsOf(step.Nodes)
		if step.OnlyIfDown {
			text += "?"
		}
		if step.NeedsProof {
			text += "!"
		}
		steps = append(steps, text)
	}
	return strings.Join(steps, " > ")
}

func idsOf(nodes []*Node) string {
	var ids []string
	for _, n := range nodes {
		ids = append(ids, n.ID)
	}
	return strings.Join(ids, ",")
}

func TestEmergencyAccessNeedsProofAtAnotherNodesBMC(t *testing.T) {
	t.Parallel()
	local := clusters()["dc1 BMC VLAN"]
	local.LocalOnly = true
	for text, want := range map[string]string{
		"region=dc1 booted=10.1.0.50 via=n1/dc1": "n1",
		"region=dc1 booted=10.2.0.50 via=n2/dc1": "n1!",
		"region=dc1 booted=10.2.0.50":            "n1!",
	} {
		if got := describe(local.Choose(machine(text), netip.MustParseAddr("10.9.0.50"))); got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

func clusters() map[string]*Topology {
	return map[string]*Topology{
		"single":         topology("n1 dc1 serves=10.1.0.1/24"),
		"sites":          topology("n1 r1 serves=10.1.0.1/24", "n2 r2 serves=10.2.0.1/24 has=10.2.9.1/24", "n3 r3 serves=10.3.0.1/24"),
		"sites in dc1":   topology("n1 dc1 serves=10.1.0.1/24", "n2 dc1 serves=10.2.0.1/24"),
		"one LAN":        topology("n1 r1 serves=10.1.0.1/24", "n2 r2 serves=10.1.0.2/24 same=n1"),
		"witness":        topology("n1 dc1", "n2 dc1 serves=10.1.0.2/24"),
		"twins":          topology("n1 r1 serves=10.4.0.1/24", "n2 r2 serves=10.4.0.2/24 separate=n1"),
		"new twins":      topology("n1 r1 serves=10.4.0.1/24", "n2 r2 serves=10.4.0.2/24"),
		"twins in dc1":   topology("n1 dc1 serves=10.4.0.1/24", "n2 dc1 serves=10.4.0.2/24 separate=n1", "n3 dc1"),
		"BMC twins":      topology("n1 r1 serves=10.1.0.1/24 has=10.9.0.1/24", "n2 r2 serves=10.2.0.1/24 has=10.9.0.2/24 down"),
		"dc1 BMC twins":  topology("n1 dc1 serves=10.1.0.1/24 has=10.9.0.1/24", "n2 dc1 serves=10.2.0.1/24 has=10.9.0.1/24"),
		"dc1 BMC VLAN":   topology("n1 dc1 serves=10.1.0.1/24 has=10.9.0.1/24", "n2 dc1 serves=10.2.0.1/24 has=10.9.0.2/24"),
		"routed twins":   topology("n1 r1 serves=10.1.0.1/24 reached=10.9.0.0/24", "n2 r2 serves=10.2.0.1/24 reached=10.9.0.0/24"),
		"half attached":  topology("n1 r1 serves=10.1.0.1/24 has=10.9.0.1/24", "n2 r2 serves=10.2.0.1/24"),
		"two at a site":  topology("n1 r1 serves=10.1.0.1/24", "n2 r2 serves=10.2.0.1/24 down", "n3 r2 serves=10.2.0.2/24 same=n2"),
		"node replacing": topology("n1 r1 serves=10.4.0.1/24", "n3 r3 serves=10.3.0.1/24"),
	}
}

func TestChoose(t *testing.T) {
	t.Parallel()
	all := clusters()
	for _, test := range []struct{ cluster, machine, bmc, want string }{
		{"single", "region=other", "10.9.0.5", "n1"},
		{"single", "set=nowhere", "10.1.0.5", "n1"},
		{"sites", "region=r2", "127.0.0.1", "n1"},

		// By network first, by region second, and then the leader.
		{"sites", "region=r1", "10.2.0.9", "n2 > n1?!"},
		{"sites", "region=r1", "10.2.9.5", "n2 > n1?!"},
		{"sites", "region=r1 address=10.3.0.50", "10.9.0.5", "n3 > n1!"},
		{"sites", "region=r3", "10.9.0.5", "n3 > n1!"},
		{"sites", "set=r3", "10.2.0.9", "n2! > n3 > n1?!"},
		{"sites", "region=gone", "10.9.0.5", "n1"},
		{"sites", "set=nowhere", "10.9.0.5", "n1!"},
		{"sites", "region=r3", "10.200.0.77", "n1,n2,n3"},
		{"sites", "booted=10.3.0.50", "", "n3 > n1!"},
		{"two at a site", "booted=10.2.0.50", "10.2.0.9", "n3,n2 > n1?!"},

		// Existing clusters.
		{"sites in dc1", "region=dc1 booted=10.2.0.50", "10.9.0.5", "n2 > n1"},
		{"sites in dc1", "region=dc1", "10.9.0.5", "n1,n2"},
		{"one LAN", "region=r2 booted=10.1.0.50 to=n2", "10.9.0.5", "n1,n2"},
		{"one LAN", "region=r2", "10.1.0.9", "n1,n2"},
		{"one LAN", "region=r2", "10.9.0.5", "n2 > n1"},
		{"one LAN", "via=n2/r2", "10.1.0.9", "n1,n2"},
		{"witness", "booted=10.1.0.50 via=n2/dc1", "10.1.0.9", "n2,n1"},
		{"sites", "booted=10.2.0.50 legacy", "10.2.9.5", "n2 > n1"},
		{"sites", "booted=10.3.0.50 via=n3/r3 legacy", "10.9.0.5", "n3 > n1?"},

		// One boot subnet at two sites.
		{"twins", "region=r2 booted=10.4.0.50", "10.4.0.9", "n2"},
		{"twins", "region=r2 booted=10.4.0.50 legacy", "10.4.0.9", "n2"},
		{"twins", "set=r2 address=10.4.0.50", "10.4.0.9", "n2"},
		{"twins", "region=r2", "10.4.0.9", "n2!"},
		{"twins", "region=r9", "10.4.0.9", "refused"},
		{"twins", "region=r2 booted=10.4.0.50", "10.9.0.5", "n2"},
		{"twins", "via=n2/r2 legacy", "10.9.0.5", "n2"},
		{"new twins", "region=r2 booted=10.4.0.50", "10.4.0.9", "n2"},
		{"twins in dc1", "region=dc1 booted=10.4.0.50 to=n2", "10.4.0.9", "n2"},
		{"twins in dc1", "region=dc1 booted=10.4.0.50 to=n2", "10.9.0.5", "n2"},
		{"twins in dc1", "region=dc1 address=10.4.0.50", "10.4.0.9", "refused"},
		{"twins in dc1", "region=dc1", "10.9.0.5", "refused"},
		{"twins in dc1", "region=dc1 via=n2", "10.4.0.9", "n2"},

		// One BMC subnet at two sites.
		{"BMC twins", "booted=10.2.0.50", "10.9.0.5", "n2"},
		{"BMC twins", "via=n2/r2 legacy", "10.9.0.5", "n2"},
		{"dc1 BMC twins", "region=dc1 booted=10.2.0.50", "10.9.0.5", "n2"},
		{"dc1 BMC twins", "region=dc1", "10.9.0.5", "refused"},
		{"dc1 BMC VLAN", "region=dc1 booted=10.2.0.50", "10.9.0.5", "n2 > n1?!"},
		{"dc1 BMC VLAN", "region=dc1", "10.9.0.5", "n1,n2!"},
		{"dc1 BMC VLAN", "region=dc1 legacy", "10.9.0.5", "n1,n2"},
		{"dc1 BMC VLAN", "region=dc1 via=n2/dc1", "10.9.0.5", "n2 > n1?!"},
		{"dc1 BMC VLAN", "region=dc1 booted=10.2.0.50 to=gone", "10.9.0.5", "n2 > n1?!"},
		{"sites in dc1", "region=dc1 booted=10.3.0.50 to=gone", "10.9.0.5", "n1,n2!"},
		{"sites in dc1", "region=dc1 address=10.3.0.50 via=gone unbound", "10.9.0.5", "n1,n2!"},
		{"sites in dc1", "region=dc1 address=10.2.0.50 via=gone unbound", "10.9.0.5", "n2 > n1"},
		{"routed twins", "booted=10.2.0.50", "10.9.0.5", "n2"},
		{"half attached", "booted=10.2.0.50", "10.9.0.5", "n2 > n1!"},
		{"half attached", "booted=10.2.0.50 via=n2/r2", "10.9.0.5", "n2"},

		// A BMC stays with the site at which it has answered.
		{"sites", "booted=10.3.0.50 via=n3/r3", "10.9.0.5", "n3"},
		{"sites", "booted=10.2.0.50 via=n2/r2", "10.2.9.5", "n2 > n1?!"},
		{"sites", "booted=10.3.0.50 via=n1/r1", "10.9.0.5", "n1 > n3?!"},
		{"sites", "booted=10.3.0.50 to=n3 via=n1/r1 scanned", "10.9.0.5", "n3 > n1!"},
		{"sites", "set=r1 via=n3/r3", "10.9.0.5", "n1"},
		{"node replacing", "region=r2 booted=10.4.0.50 to=n2 via=n2/r2", "10.4.0.9", "refused"},
		{"node replacing", "region=r2 booted=10.4.0.50 to=n2", "10.4.0.9", "n1!"},
		{"twins", "via=other/r2", "10.4.0.9", "n2"},
		{"twins in dc1", "via=n2 replaced", "10.4.0.9", "n2"},
		{"twins in dc1", "via=other", "10.4.0.9", "refused"},
	} {
		addr, _ := netip.ParseAddr(test.bmc)
		got := describe(all[test.cluster].Choose(machine(test.machine), addr))
		if got != test.want {
			t.Errorf("%s; machine %s; BMC %s:\n got %s\nwant %s", test.cluster, test.machine, test.bmc, got, test.want)
		}
	}
}

func TestWhoProbes(t *testing.T) {
	t.Parallel()
	all := clusters()
	for _, test := range []struct{ cluster, machine, address, want string }{
		{"single", "region=other", "10.9.0.5", "n1"},
		{"sites", "booted=10.2.0.50", "10.2.0.50", "n2"},
		{"sites", "set=r3", "10.2.0.50", "n2"},
		{"sites", "booted=10.2.0.50", "10.77.0.50", "n1,n2"},
		{"sites", "booted=10.2.0.50", "", "n1,n2"},
		{"one LAN", "region=r2 booted=10.1.0.50", "10.1.0.50", "n1,n2"},
		{"twins", "region=r2 booted=10.4.0.50", "10.4.0.50", "n2"},
		{"twins", "region=r2 booted=10.4.0.50", "10.77.0.50", "n2"},
		{"twins in dc1", "region=dc1 booted=10.4.0.50 to=n2", "10.4.0.50", "n2"},
		{"twins in dc1", "region=dc1 booted=10.4.0.50", "10.4.0.50", ""},
		{"half attached", "booted=10.2.0.50", "10.9.0.50", "n2"},
		{"node replacing", "region=r2 booted=10.4.0.50 via=n2/r2", "10.4.0.50", ""},
	} {
		addr, _ := netip.ParseAddr(test.address)
		view := *all[test.cluster]
		probers := filter(view.Nodes, func(n *Node) bool {
			view.Self = n.ID
			return view.MayProbe(machine(test.machine), addr)
		})
		if got := idsOf(probers); got != test.want {
			t.Errorf("%s; machine %s; address %s: got %q, want %q", test.cluster, test.machine, test.address, got, test.want)
		}
	}
}

func TestWhoWakes(t *testing.T) {
	t.Parallel()
	all := clusters()
	for _, test := range []struct{ cluster, machine, want string }{
		{"single", "region=other", "[10.1.0.255 n1]"},
		{"sites", "region=r2", "[10.2.0.255 n2,n1]"},
		{"sites in dc1", "region=dc1", "[10.1.0.255 n1][10.2.0.255 n2,n1]"},
		{"twins", "set=r2", "[10.4.0.255 n2]"},
		{"twins in dc1", "region=dc1", "refused"},
	} {
		broadcasts, err := all[test.cluster].ChooseBroadcasts(machine(test.machine))
		got := describe(Plan{}, err)
		for _, b := range broadcasts {
			got += fmt.Sprintf("[%s %s]", b.Addr, idsOf(b.Nodes))
		}
		if got != test.want {
			t.Errorf("%s; machine %s: got %s, want %s", test.cluster, test.machine, got, test.want)
		}
	}
}

func TestWhoScans(t *testing.T) {
	t.Parallel()
	all := clusters()
	for _, test := range []struct{ cluster, network, region, want string }{
		{"single", "10.9.0.0/24", "", "n1"},
		{"sites", "10.2.9.0/28", "", "n2"},
		{"sites", "10.9.0.0/24", "", "n1,n2,n3"},
		{"sites", "10.9.0.0/24", "r3", "n3"},
		{"sites", "10.9.0.0/24", "r9", "refused"},
		{"one LAN", "10.9.0.0/24", "", "n1"},
		{"twins", "10.4.0.0/24", "", "n1"},
		{"twins", "10.4.0.0/24", "r2", "n2"},
	} {
		scanners, err := all[test.cluster].ChooseScanners(netip.MustParsePrefix(test.network), test.region)
		if got := describe(Plan{Steps: []Step{{Nodes: scanners}}}, err); got != test.want {
			t.Errorf("%s; %s in region %q: got %s, want %s", test.cluster, test.network, test.region, got, test.want)
		}
	}
}

func TestWhereEmergencyAccessMayDial(t *testing.T) {
	t.Parallel()
	all := clusters()
	for _, test := range []struct {
		cluster, machine string
		want             bool
	}{
		{"single", "region=other", true},
		{"twins", "set=r1", true},
		{"twins", "region=r1 via=n1/r1", true},
		{"twins", "region=r1", false},
		{"twins", "set=r2", false},
		{"twins in dc1", "region=dc1 booted=10.4.0.50 to=n2", false},
		{"node replacing", "region=r2 booted=10.4.0.50 via=n2/r2", false},
	} {
		if got := all[test.cluster].MayDialHere(machine(test.machine), netip.MustParseAddr("10.4.0.9")); got != test.want {
			t.Errorf("%s; machine %s: got %t, want %t", test.cluster, test.machine, got, test.want)
		}
	}
}

func TestOnlyStableSubnetsAreReported(t *testing.T) {
	t.Parallel()
	own := parsePrefixes(strings.Fields("127.0.0.1/8 10.9.0.1/24 10.9.0.200/24 10.1.0.1/24 10.5.0.1/32 fe80::1/64 2001:db8::17/64"))
	const want = "[10.1.0.1/24 10.9.0.1/24 2001:db8::/64]"
	if got := fmt.Sprint(listSubnets(own)); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestASuccessorInASharedRegionIsFoundByItsBootNetwork(t *testing.T) {
	t.Parallel()
	bmc := netip.MustParseAddr("10.9.0.50")
	const other = "n1 dc1 serves=10.1.0.1/24 has=10.9.0.1/24"
	for serves, want := range map[string]string{"serves=10.2.0.1/24": "n3", "serves=10.1.0.1/24": "refused"} {
		before := topology(other, "n2 dc1 has=10.9.0.1/24 "+serves)
		m := machine("region=dc1")
		m.Power.Route = before.RouteVia(m, bmc, Step{}, before.node("n2"))
		if got := describe(topology(other).Choose(m, bmc)); got != "refused" {
			t.Errorf("%s, without a successor: got %s, want refused", serves, got)
		}
		if got := describe(topology(other, "n3 dc1 has=10.9.0.1/24 "+serves).Choose(m, bmc)); got != want {
			t.Errorf("%s, with a successor of another name: got %s, want %s", serves, got, want)
		}
	}
}

func TestASiteWithoutANodeKeepsItsOwnCopyOfAnAddress(t *testing.T) {
	t.Parallel()
	left := topology("n1 r1 serves=10.1.0.1/24 has=10.9.0.1/24")
	for text, want := range map[string]bool{"via=n2/r2": true, "via=n2/r1": false, "via=n2": false} {
		if got := left.IsOtherDevice(machine(text), netip.MustParseAddr("10.9.0.50"), left.Own()); got != want {
			t.Errorf("%s, which has been removed: got %t, want %t", text, got, want)
		}
	}
}

func TestAnAddressThatASiteWithoutANodeMayHaveNeedsProof(t *testing.T) {
	t.Parallel()
	boot, bmcs := netip.MustParsePrefix("10.4.0.0/24"), netip.MustParsePrefix("10.9.0.0/24")
	route := func(name, region string) []*fleet.BMCRoute {
		return []*fleet.BMCRoute{{NodeID: "gone", NodeName: name, Region: region, Subnet: bmcs, Bound: true}}
	}
	for _, test := range []struct {
		vacant        []VacantNetwork
		bound         []*fleet.BMCRoute
		machine, want string
	}{
		{nil, nil, "address=10.4.0.50", "n1"},
		{[]VacantNetwork{{boot, "r1"}}, nil, "address=10.4.0.50", "n1!"},
		{[]VacantNetwork{{boot, "r1"}}, nil, "set=r1 address=10.4.0.50", "n1!"},
		{[]VacantNetwork{{boot, "r1"}}, nil, "booted=10.4.0.50 to=gone region=r1", "n1!"},
		{[]VacantNetwork{{boot, "r1"}}, nil, "booted=10.4.0.50 to=n1", "n1"},
		{[]VacantNetwork{{boot, "r1"}}, nil, "address=10.4.0.50 via=n1", "n1"},
		{[]VacantNetwork{{boot, "r2"}}, nil, "set=r1 address=10.4.0.50", "n1"},
		{nil, route("n2", "r2"), "region=r1", "n1!"},
		{nil, route("n2", "r2"), "set=r1", "n1"},
		{nil, route("n2", ""), "set=r1", "n1!"},
		{nil, route("n1", ""), "region=r1", "n1"},
	} {
		const n1 = "n1 r1 serves=10.4.0.1/24 has=10.9.0.1/24"
		for _, left := range []*Topology{topology(n1), topology(n1, "n3 r3 serves=10.3.0.1/24")} {
			left.Vacant, left.Bound = test.vacant, test.bound
			if got := describe(left.Choose(machine(test.machine), netip.MustParseAddr("10.9.0.5"))); got != test.want {
				t.Errorf("%d nodes, %+v: got %s", len(left.Nodes), test, got)
			}
		}
	}
}
