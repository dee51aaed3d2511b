package presence

import (
	"net/netip"
	"testing"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
)

func TestTheRecordDecidesWhereARPCannot(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		recorded                      string
		static, unseen, noProbe, want bool
	}{
		"moved to another subnet": {recorded: "10.2.0.5", static: true, unseen: true, want: true},
		"probes were disabled":    {recorded: "10.1.0.5", static: true, noProbe: true, want: true},
		"only rebooting":          {recorded: "10.2.0.5", static: true},
		"ARP can confirm it":      {recorded: "10.1.0.5", static: true, unseen: true},
		"the OS uses DHCP":        {recorded: "10.2.0.5", unseen: true},
	} {
		m := &fleet.Machine{Record: fleet.Record{Address: c.recorded}, AgentDone: true, AgentIP: "10.1.0.8",
			Installed: &fleet.Installed{CameUp: time.Unix(1, 0), Address: "10.1.0.9"},
			KeptSpec:  &fleet.Spec{Settings: fleet.Settings{Network: &fleet.NetworkForm{Static: c.static}}}}
		if c.unseen {
			m.Installed.UnseenSince = time.Unix(2, 0)
		}
		silent := target{machine: m, current: netip.MustParseAddr(m.Installed.Address)}
		got := silent.movedOutOfReach([]Network{{Prefix: netip.MustParsePrefix("10.1.0.0/16"), NoProbe: c.noProbe}})
		if got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
