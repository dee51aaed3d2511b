package appliance

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/netboot/lease"
)

func TestBothPortsOfABondGetTheSameAnswers(t *testing.T) {
	t.Parallel()
	r := &leaseRack{t: t, node: consensustest.Open(t, consensustest.Config(t.TempDir()))}
	first, second, lone := clientMAC(1), clientMAC(2), clientMAC(3)
	addr := netip.MustParseAddr("10.77.0.5")
	r.propose(fleet.PutNode{Node: fleet.Node{ID: r.node.ID(), Name: "n1", Level: fleet.Level}}, fleet.RaiseLevel{Level: fleet.Level},
		fleet.ClaimPool{NodeID: r.node.ID(), Network: "10.77.0.0/24", First: "10.77.0.100", Last: "10.77.0.101"},
		fleet.PutMachines{Edits: []fleet.MachineEdit{{NewID: "m1", Name: "kvm", MACs: []string{first, second, lone},
			Address: new(addr.String()), BondMACs: new(first + " " + second),
			Gateway: new("10.77.0.254"), DNS: &[]string{"2001:db8::1", "10.77.0.3"}}}})
	adapter, long := fleetAdapter{r.node, r.now}, &longLeases{cluster: r.node, now: r.now}
	r.do(long.Extend(t.Context(), lease.Lease{MAC: first, Addr: addr, Until: r.now().Add(48 * time.Hour)}))
	expect := func(mac, want string) {
		t.Helper()
		given, _ := adapter.Address(mac)
		o := adapter.record(mac).Options
		got := fmt.Sprintf("%v long=%t name=%s %v %v", given, !long.Until(mac, addr).IsZero(), o.Custom[12], o.OwnRouters, o.OwnDNS)
		if got != want {
			t.Errorf("%s gets %s, want %s", mac, got, want)
		}
	}
	expect(second, "10.77.0.5 long=true name= [] []") // it has not opted in

	r.propose(fleet.PutMachines{Edits: []fleet.MachineEdit{{MachineID: "m1",
		DHCP: map[string]string{"hostname": "{name}", "router": "{gateway}", "dns": "10.1.0.2", "dns@" + first: "{dns}"}}}})
	expect(second, "10.77.0.5 long=true name=kvm [10.77.0.254] [10.77.0.3]")
	expect(lone, "invalid IP long=false name=kvm [10.77.0.254] [10.1.0.2]")
}

func TestBadHostnamesAndServersAreRefused(t *testing.T) {
	t.Parallel()
	for _, bad := range []map[string]string{{"hostname": "a b"}, {"router": "0.0.0.0"}, {"router": "{dns}"}, {"dns": "2001:db8::1"}} {
		if checkMachineOptions(bad) == nil {
			t.Errorf("%v is accepted", bad)
		}
	}
}
