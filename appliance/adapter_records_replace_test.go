package appliance

import (
	"slices"
	"testing"
	"time"

	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
)

func TestAReplacementEndsTheLeasesOnEveryNode(t *testing.T) {
	t.Parallel()
	consensustest.Bubble(t, func(t *testing.T) {
		const address = "10.77.0.100"
		old, spare := clientMAC(1), clientMAC(2)
		c := consensustest.NewCluster(t, 3, func(int, *consensus.Config) {})
		remote := c.Others(c.Leader())[0] // the machines' site, in another region than the leader
		r := &leaseRack{t: t, node: c.Nodes[remote]}
		var node fleet.Node
		r.node.View(func(s *fleet.State) { node = *s.Node(r.node.ID()) })
		node.RegionID = "dc2"
		r.propose(fleet.PutNode{Node: node}, fleet.RaiseLevel{Level: fleet.Level},
			fleet.ClaimPool{NodeID: node.ID, Network: "10.77.0.0/24", First: address, Last: "10.77.0.199"},
			fleet.PutMachines{Edits: []fleet.MachineEdit{
				{NewID: "m1", Name: "dead", MACs: []string{old}, Address: new(address), Region: new("dc2")},
				{NewID: "m2", MACs: []string{spare}, Region: new("dc2")},
			}},
			fleet.ServeAddresses{NodeID: node.ID, Addresses: []string{address}},
			fleet.ExtendLease{MAC: old, Address: address, Until: time.Now().Add(48 * time.Hour)})
		replace := fleet.ReplaceMachine{MachineID: "m1", SpareID: "m2"}
		var plan *fleet.Replacement
		var err error
		r.node.View(func(s *fleet.State) { plan, err = s.PlanReplacement(replace) })
		r.do(err)
		replace.Hash = plan.Hash
		r.propose(replace)

		for _, n := range c.Nodes {
			c.Until("the node has forgotten the old machine", func() (isDone bool) {
				n.View(func(s *fleet.State) { isDone = s.Machine("m1") == nil && s.Machine("m2") != nil })
				return isDone
			})
			adapter := fleetAdapter{n, time.Now}
			if got, _ := adapter.Address(spare); got.String() != address {
				t.Errorf("node %s gives the spare %s, want %s", n.ID(), got, address)
			}
			if got, hasOne := adapter.Address(old); hasOne {
				t.Errorf("node %s gives the old machine %s, want no fixed address", n.ID(), got)
			}
			if got := adapter.record(spare).Replaced; !slices.Equal(got, []string{old}) {
				t.Errorf("node %s ignores the short leases of %v, want %s", n.ID(), got, old)
			}
		}
	})
}
