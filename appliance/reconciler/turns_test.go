package reconciler

import (
	"context"
	"errors"
	"net/netip"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/relay"
	"github.com/lpmos/lpmos/consensus/fleet"
)

func TestOnlyTheMachinesSiteProbesASubnetThatExistsTwice(t *testing.T) {
	t.Parallel()
	subnet := netip.MustParsePrefix("10.4.0.0/24")
	topology := &relay.Topology{Leader: "n1",
		Links: map[[2]string][]relay.Link{{"n1", "n2"}: {{Subnet: subnet, Sharing: fleet.SharingSeparate}}},
		Nodes: []*relay.Node{
			{ID: "n1", Name: "n1", Region: "r1", Served: []netip.Prefix{subnet}},
			{ID: "n2", Name: "n2", Region: "r2", Served: []netip.Prefix{subnet}},
			{ID: "n3", Name: "n3", Region: "r3"},
		}}
	deadline := time.Now()
	everywhere := question{deadline: deadline, addr: netip.MustParseAddr("10.4.0.50"), put: func(context.Context) error { return nil },
		probed: &fleet.Machine{RegionID: "r2", BootID: "b", AgentIP: "10.4.0.50"}}
	questionsOf := func(node string) []question {
		topology.Self = node
		return forThisSite(topology, node == topology.Leader, []question{everywhere})
	}

	if got := questionsOf("n2"); len(got) != 1 || got[0].put(t.Context()) != nil {
		t.Errorf("the site's node has the questions %v, want the probe", got)
	}
	if got := questionsOf("n3"); len(got) != 0 {
		t.Errorf("a third node has the questions %v, want none", got)
	}
	got := questionsOf("n1")
	if len(got) != 1 || !errors.Is(got[0].put(t.Context()), errSiteSilent) || !got[0].deadline.After(deadline) {
		t.Errorf("the leader has the questions %v, want only a later timeout", got)
	}
}
