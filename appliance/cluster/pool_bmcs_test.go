package cluster

import (
	"maps"
	"net/netip"
	"testing"

	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/netboot"
)

func TestALeasedAddressIsKeptWhileItsBMCIsRegistered(t *testing.T) {
	t.Parallel()
	const mac, ip = "52:54:00:00:0b:01", "10.77.0.120"
	node := consensustest.NewCluster(t, 1, nil).Nodes[0]
	do := func(b fleet.Body) { consensustest.Propose[any](t, node, b) }
	do(fleet.RaiseLevel{Level: fleet.Level})
	keeper := newRackNode(t, node, 0, netboot.ModeDHCP).keeper
	leases := map[string]string{ip: mac, "10.77.0.121": "52:54:00:00:0b:02"}
	want := func(when string, want map[string]string) {
		t.Helper()
		got := keeper.bmcAddressChanges(func(bmc string) string { return bmc }, func(a netip.Addr) string { return leases[a.String()] })
		if !maps.Equal(got, want) {
			t.Fatalf("%s: got %v, want %v", when, got, want)
		}
		if len(got) > 0 {
			do(fleet.KeepBMCAddresses{MACs: got})
		}
	}
	do(fleet.PutMachines{Edits: []fleet.MachineEdit{{NewID: "m1", MACs: []string{"52:54:00:00:00:01"}, BMC: new(ip)},
		{NewID: "m2", MACs: []string{"52:54:00:00:00:02"}, BMC: new("10.77.0.20")}}})
	want("with a lease", map[string]string{ip: mac})
	clear(leases)
	want("after the node's own lease has expired", nil)
	do(fleet.PutBMC{MachineID: "m1", Address: new("")})
	want("without the BMC", map[string]string{ip: ""})
	want("after that", nil)
	do(fleet.PutBMC{MachineID: "m1", Address: new(ip)})
	want("registered again", map[string]string{ip: mac})
}
