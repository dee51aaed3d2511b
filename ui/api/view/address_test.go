package view

import (
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

func TestCurrentAddress(t *testing.T) {
	t.Parallel()
	const mac, recorded, ofAgent, ofOS = "52:54:00:00:00:01", "192.0.2.110", "10.0.0.100", "10.0.0.101"
	const file = "version: 2\nethernets:\n  eth0:\n    addresses: [10.0.0.101/24]\n"
	for name, c := range map[string]struct {
		change func(*fleet.Machine, *fleet.Task)
		want   string
	}{
		"installed with DHCP": {func(*fleet.Machine, *fleet.Task) {}, ofOS},
		"OS has not reported": {func(_ *fleet.Machine, t *fleet.Task) { t.CameUp = nil }, ofAgent},
		"served":              {func(m *fleet.Machine, _ *fleet.Task) { m.ServedOn = mac }, recorded},
		"static":              {func(_ *fleet.Machine, t *fleet.Task) { t.Spec.Network = &fleet.NetworkForm{Static: true} }, recorded},
		"declared":            {func(m *fleet.Machine, _ *fleet.Task) { m.Installed, m.AgentIP = nil, "" }, recorded},
		"adopted":             {func(m *fleet.Machine, _ *fleet.Task) { m.Installed, m.BootsBy = nil, "disk" }, recorded},
		"only another NIC is served": {func(m *fleet.Machine, _ *fleet.Task) {
			m.OtherAddresses = map[string]string{"52:54:00:00:00:02": "10.1.0.5"}
		}, ofOS},
		"network file ignores DHCP": {func(m *fleet.Machine, t *fleet.Task) {
			m.ServedOn, t.CameUp, t.Plan.FirstBoot.NetworkConfig = mac, nil, file
		}, ofOS},
	} {
		m := &fleet.Machine{IDs: fleet.IDs{MACs: []string{mac}}, Record: fleet.Record{Address: recorded + "/24"},
			AgentIP: ofAgent, Installed: &fleet.Installed{TaskID: "t-1"}}
		install := &fleet.Task{ID: "t-1", CameUp: &fleet.CameUp{IP: ofOS}, Consent: fleet.Consent{Plan: &wire.Plan{}}}
		c.change(m, install)
		present := Presenter{FindTask: func(string) *fleet.Task { return install }}
		for _, latest := range []*fleet.Task{install, {ID: "t-cancelled"}} {
			if got := present.Address(m, latest); got != c.want {
				t.Errorf("%s, after task %s: got %s, want %s", name, latest.ID, got, c.want)
			}
		}
	}
}
