package cluster

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/roster"
	"github.com/lpmos/lpmos/netboot"
)

func TestWhomMachinesMayTurnTo(t *testing.T) {
	t.Parallel()
	st := fleet.NewState()
	put := func(id, region string, networks []string, urls ...string) {
		n := fleet.Node{ID: id, Name: "node-" + id, RegionID: region, BootURLs: urls, Networks: networks}
		if _, _, err := st.Apply(st.Index()+1, fleet.Command{At: time.Now(), Body: fleet.PutNode{Node: n}}); err != nil {
			t.Fatal(err)
		}
	}
	both := []string{rack.String(), office.String()}
	put("me", "dc1", both, "http://10.77.0.1:80", "http://10.78.0.1:80")
	put("far", "dc2", []string{"10.99.0.0/24"}, "http://10.99.0.1:80")
	put("region", "dc1", []string{"10.98.0.0/24"}, "http://10.98.0.1:80")
	put("rack", "dc1", both, "http://10.78.0.2:80", "http://10.77.0.2:80")
	put("dead", "dc1", []string{rack.String()}, "http://10.77.0.3:80")
	put("blind", "dc1", nil)
	n := &Peers{self: "me", view: func(f func(*fleet.State)) { f(st) }, alive: map[string]bool{}}
	n.SetServed([]netboot.ServedNetwork{{Addr: netip.MustParseAddr("10.77.0.1"), Prefix: rack}, {Addr: netip.MustParseAddr("10.78.0.1"), Prefix: office}})
	n.setAlive(roster.Status{Members: []roster.Member{{ID: "far", Reachable: true}, {ID: "region", Reachable: true}, {ID: "rack", Reachable: true}, {ID: "dead"}, {ID: "blind", Reachable: true}}})
	for own, want := range map[string][]string{
		"https://10.77.0.1:80": {"https://10.77.0.2:80", "https://10.98.0.1:80", "https://10.99.0.1:80", "https://10.77.0.3:80"},
		"https://10.78.0.1:80": {"https://10.78.0.2:80", "https://10.98.0.1:80", "https://10.99.0.1:80", "https://10.77.0.3:80"},
		"https://me":           nil,
	} {
		if got := n.NodesOf(own); !slices.Equal(got, want) {
			t.Errorf("machines that came to %s may turn to %v, want %v", own, got, want)
		}
	}
	got := n.Addresses()
	slices.SortFunc(got, netip.Addr.Compare)
	if want := "[10.77.0.2 10.77.0.3 10.78.0.2 10.98.0.1 10.99.0.1]"; fmt.Sprint(got) != want {
		t.Errorf("the other nodes have %v, want %s", got, want)
	}
	for _, c := range []struct {
		a, b string
		want bool
	}{{"10.77.0.5", "10.77.0.9", true}, {"10.99.0.5", "10.99.0.9", true}, {"10.77.0.5", "10.78.0.5", false}, {"10.55.0.5", "10.55.0.5", false}} {
		if got := n.SameNetwork(netip.MustParseAddr(c.a), netip.MustParseAddr(c.b)); got != c.want {
			t.Errorf("%s and %s are of one network: %v", c.a, c.b, got)
		}
	}
	if _, _, err := st.Apply(st.Index()+1, fleet.Command{At: time.Now(), Body: fleet.ClaimPool{NodeID: "me", Network: rack.String(), First: "10.77.0.100", Last: "10.77.0.199"}}); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		network netip.Prefix
		mode    netboot.Mode
		want    string
	}{
		{rack, netboot.ModeDHCP, "[me]"},    // the others lease nothing there
		{rack, netboot.ModeProxy, "[rack]"}, // and this one is not a proxy
		{office, netboot.ModeProxy, "[me rack]"},
		{office, netboot.ModeDHCP, "[]"},
	} {
		self, alive := n.Answering(c.network, c.mode)
		slices.Sort(alive)
		if self != "me" || fmt.Sprint(alive) != c.want {
			t.Errorf("%s %s: %v, want %s", c.network, c.mode, alive, c.want)
		}
	}
}
