package doctor

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/ui/api/types"
)

func TestDropsAndMissingRoutersWarnWithoutChangingTheExitCode(t *testing.T) {
	t.Parallel()
	h := &Host{
		activity: types.Network{Dropped: []types.DroppedRequests{
			{Kind: "unknown-relay", Problem: true, Text: "relay 10.9.0.2", Fix: "add it", Interface: "eth0", Node: "n2"},
			{Kind: "no-range", Text: "a stranger", Fix: "set a range"},
		}},
		subnets: []types.Subnet{
			{Network: "10.1.0.0/24", Mode: "dhcp"},
			{Network: "10.2.0.0/24", Mode: "proxy", Relayed: true},
			{Network: "10.3.0.0/24", Mode: "dhcp", Relayed: true, Settings: []types.SubnetSetting{{Key: "router", Value: "10.3.0.1"}}},
			{Network: "10.4.0.0/24", Mode: "dhcp", Relayed: true, Settings: []types.SubnetSetting{{Key: "router", FileValue: "10.4.0.1"}}},
		},
	}
	var out strings.Builder
	report := Examine(t.Context(), []Check{h.dropped(), {ID: "routers", Look: h.routers}}, Printer{Out: &out}.Line)
	if report.Exit() != 0 {
		t.Errorf("got exit code %d, want 0", report.Exit())
	}
	for _, want := range []string{
		"warn eth0 dropped: relay 10.9.0.2", "on node n2", "fix: add it", "ok   dropped: a stranger", "set a range",
		"warn routers: no router is set for 10.4.0.0/24;", "fix: lpmos network set 10.4.0.0/24 --gateway IP",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("%q is missing from:\n%s", want, &out)
		}
	}
}
