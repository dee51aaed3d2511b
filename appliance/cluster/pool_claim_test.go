package cluster

import (
	"net/netip"
	"testing"

	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/netboot"
	"github.com/lpmos/lpmos/netboot/lease"
)

// Behind a relay, nodes hear no hellos, so only the log keeps a node from taking the whole range.
func TestANodeLeasesNothingThatAMemberMayHaveLeased(t *testing.T) {
	consensustest.Bubble(t, func(t *testing.T) {
		node := consensustest.NewCluster(t, 1, nil).Nodes[0]
		n := newRackNode(t, node, 0, netboot.ModeDHCP)
		propose := func(bodies ...fleet.Body) {
			t.Helper()
			for _, body := range bodies {
				if _, err := node.Propose(t.Context(), body); err != nil {
					t.Fatalf("%T: %v", body, err)
				}
			}
		}
		serve := func(first, last string) {
			in := netboot.Interface{Mode: netboot.ModeDHCP, Range: lease.Range{First: netip.MustParseAddr(first), Last: netip.MustParseAddr(last)}}
			n.SetServed([]netboot.ServedNetwork{{Interface: in, Prefix: rack}})
		}
		wantBlocks := func(when string, want int) {
			t.Helper()
			if got := n.Share(rack); len(got.Blocks) != want || len(got.Spare) > 0 {
				t.Errorf("%s, the share is %+v, want %d blocks and nothing spare", when, got, want)
			}
		}
		propose(fleet.PutNode{Node: fleet.Node{ID: node.ID(), Level: fleet.Level}}, fleet.RaiseLevel{Level: fleet.Level},
			fleet.PutNode{Node: fleet.Node{ID: "other", Level: fleet.Level}},
			fleet.SetNetwork{Network: rack.String(), Via: []string{office.String()}})
		serve("10.77.0.10", "10.77.0.13")
		wantBlocks("before any claim", 0)

		propose(fleet.ClaimPool{NodeID: "other", Network: rack.String(), First: "10.77.0.10", Last: "10.77.0.13"},
			fleet.LeavePool{NodeID: "other", Network: rack.String()})
		n.keeper.reconcile(t.Context())
		wantBlocks("after the other node gave up the range", 0)

		serve("10.77.0.20", "10.77.0.23")
		wantBlocks("before the claim of a moved range", 0)
		n.keeper.reconcile(t.Context())
		wantBlocks("after that claim", 4)

		n.SetServed(nil)
		n.keeper.reconcile(t.Context())
		wantBlocks("after the network was removed", 0)
	})
}
