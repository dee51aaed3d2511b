package cluster

import (
	"net/netip"
	"testing"

	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/netboot"
)

func TestADeclaredAddressInTheRangeWaitsForItsLeaseToEnd(t *testing.T) {
	t.Parallel()
	const mac, ip = "52:54:00:00:00:01", "10.77.0.120"
	node := consensustest.NewCluster(t, 1, nil).Nodes[0]
	if _, err := node.Propose(t.Context(), fleet.RaiseLevel{Level: fleet.Level}); err != nil {
		t.Fatal(err)
	}
	keeper := newRackNode(t, node, 0, netboot.ModeDHCP).keeper
	keeper.reconcile(t.Context())
	consensustest.Propose[[]fleet.EditResult](t, node, fleet.PutMachines{Edits: []fleet.MachineEdit{{NewID: "m1", MACs: []string{mac}, Address: new(ip)}}})
	for _, step := range []struct{ conflict, want string }{{"is leased", ""}, {"", ip}} {
		keeper.serveDeclared(t.Context(), func(netip.Addr, []string, []string) string { return step.conflict })
		node.View(func(st *fleet.State) {
			if got := st.MachineByAddress(ip).AddressOf(mac); got != step.want {
				t.Errorf("with conflict %q it gets %q", step.conflict, got)
			}
		})
	}
}

func TestTheOnlyNodeServesADeclaredAddressInARemovedNodesShare(t *testing.T) {
	t.Parallel()
	const mac, ip = "52:54:00:00:00:01", "10.77.0.120"
	node := consensustest.NewCluster(t, 1, nil).Nodes[0]
	n := newRackNode(t, node, 0, netboot.ModeDHCP)
	for _, body := range []fleet.Body{
		fleet.RaiseLevel{Level: fleet.Level},
		fleet.PutNode{Node: fleet.Node{ID: "old", Level: fleet.Level}},
		fleet.ClaimPool{NodeID: "old", Network: rack.String(), First: "10.77.0.100", Last: "10.77.0.195"},
		fleet.RemoveNode{ID: "old"},
		fleet.PutMachines{Edits: []fleet.MachineEdit{{NewID: "m1", MACs: []string{mac}, Address: new(ip)}}},
	} {
		if _, err := node.Propose(t.Context(), body); err != nil {
			t.Fatal(err)
		}
	}
	for _, want := range []string{"", ip} {
		n.contested = want == ""
		n.keeper.serveDeclared(t.Context(), func(netip.Addr, []string, []string) string { return "" })
		node.View(func(st *fleet.State) {
			if got := st.MachineByAddress(ip).AddressOf(mac); got != want {
				t.Errorf("removed node still answers: %v; got %q, want %q", n.contested, got, want)
			}
		})
	}
}
