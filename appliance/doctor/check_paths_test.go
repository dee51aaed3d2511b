package doctor

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/plain/service"
	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/ui/api/types"
)

func TestAMissingRouteIsFoundWithoutANode(t *testing.T) {
	o := newOffice(t)
	interfaces := []config.Interface{{Name: "eth0", Mode: "proxy", Networks: []config.Network{{Network: "10.9.0.0/24"}}}}
	o.run("ip", "route", "add", "10.8.0.0/24", "via", "10.77.0.2")
	const command = "ip route add 10.9.0.0/24 via 10.77.0.2 dev eth0"
	if got := CheckARPAndRoutes(interfaces); got.Verdict != Warn || got.Fix != "sudo "+command {
		t.Fatalf("got %+v, want a warning with the fix %q", got, command)
	}
	o.run(strings.Fields(command)...)
	if got := CheckARPAndRoutes(interfaces); got.Verdict != OK {
		t.Errorf("got %+v after the fix, want ok", got)
	}
}

func TestASecondNICIsNotBlamedOnAnotherDHCPServer(t *testing.T) {
	const problem = "this host also answers ARP for the address of eth0, on eth1"
	view := &types.ClusterView{Alarms: []string{problem},
		Services: []types.ServiceHealth{{Service: service.ARP, Subject: "eth0", State: service.Warning, Problem: problem}}}
	n := &network{h: &Host{node: &running{runs: true, view: view}}, Interface: config.Interface{Name: "eth0"}}
	if got := n.heardByNode(); got.Verdict != OK {
		t.Errorf("got %+v, want ok", got)
	}
}
