package cluster

import (
	"net/netip"
	"testing"

	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/netboot"
)

func TestAReservationIsSharedOnceItsAddressIsFree(t *testing.T) {
	t.Parallel()
	const mac, ip = "52:54:00:00:00:01", "10.77.0.20"
	node := consensustest.NewCluster(t, 1, nil).Nodes[0]
	for _, body := range []fleet.Body{
		fleet.RaiseLevel{Level: fleet.Level},
		fleet.PutNode{Node: fleet.Node{ID: node.ID(), Level: fleet.Level}},
		fleet.PutMachines{Edits: []fleet.MachineEdit{{NewID: "m1", MACs: []string{mac}}}},
	} {
		if _, err := node.Propose(t.Context(), body); err != nil {
			t.Fatal(err)
		}
	}
	keeper := newRackNode(t, node, 0, netboot.ModeDHCP).keeper
	keeper.reconcile(t.Context())
	for _, step := range []struct{ conflict, want string }{{"is leased", ""}, {"", ip}} {
		keeper.shareReservations(t.Context(), map[string]fleet.Reservation{mac: {Address: ip}}, func(netip.Addr, []string, []string) string { return step.conflict })
		node.View(func(st *fleet.State) {
			if got := st.MachineByMAC(mac).AddressOf(mac); got != step.want {
				t.Errorf("with conflict %q it gets %q", step.conflict, got)
			}
		})
	}
}
