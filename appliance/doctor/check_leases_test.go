package doctor

import (
	"testing"

	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/ui/api/types"
)

func TestALoneNodeWithShortLeasesIsWarnedOfWithExitCode0(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		mode, lease string
		nodes       int
		want        Verdict
	}{{"dhcp", "", 1, Warn}, {"dhcp", "7d", 1, OK}, {"dhcp", "", 3, OK}, {"proxy", "", 1, Skip}} {
		h := &Host{node: &running{view: &types.ClusterView{}}}
		h.node.view.Members = make([]types.Member, c.nodes)
		h.Config.Interfaces = []config.Interface{{Name: "eno1", Mode: c.mode, PermanentLeaseTime: c.lease}}
		r := Examine(t.Context(), []Check{{ID: "leases", Look: h.leases}}, nil)
		if r.Checks[0].Verdict != c.want || r.Exit() != 0 {
			t.Errorf("%+v: %+v", c, r)
		}
	}
}
