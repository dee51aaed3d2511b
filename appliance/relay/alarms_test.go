package relay

import (
	"strings"
	"testing"
)

func TestABMCSubnetAtTwoSitesRaisesAnAlarm(t *testing.T) {
	t.Parallel()
	const first = "n1 dc1 serves=10.1.0.1/24 has=10.9.0.1/24 has=172.17.0.1/16 reached=10.9.0.0/24"
	got := topology(first, "n2 dc1 serves=10.2.0.1/24 has=10.9.0.1/24 has=172.17.0.1/16").Alarms()
	if len(got) != 1 || !strings.Contains(got[0].Problem, "n1 and n2") || !strings.Contains(got[0].Problem, "10.9.0.0/24") {
		t.Errorf("got %q, want one alarm that names both nodes and 10.9.0.0/24", got)
	}
	if got := topology(first, "n2 r2 serves=10.2.0.1/24 has=10.9.0.2/24").Alarms(); len(got) != 0 {
		t.Errorf("on what may be one VLAN: got %q, want no alarm", got)
	}
}
