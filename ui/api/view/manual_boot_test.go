package view

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

func TestWhichTasksWaitForAPerson(t *testing.T) {
	t.Parallel()
	const bmc = "192.0.2.1"
	for name, c := range map[string]struct {
		change func(*fleet.Machine, *fleet.Task)
		want   string
	}{
		"a PC":                   {func(*fleet.Machine, *fleet.Task) {}, "boot menu"},
		"Wake-on-LAN":            {func(m *fleet.Machine, t *fleet.Task) { m.BMC, t.Restart = fleet.WakeOnLAN, true }, "boot menu"},
		"a BMC, but no reboot":   {func(m *fleet.Machine, _ *fleet.Task) { m.BMC = bmc }, "reboot the machine to start"},
		"a BMC that reboots it":  {func(m *fleet.Machine, t *fleet.Task) { m.BMC, t.Restart = bmc, true }, ""},
		"booting already":        {func(m *fleet.Machine, _ *fleet.Task) { m.Netboots = 1 }, ""},
		"started over SSH":       {func(_ *fleet.Machine, t *fleet.Task) { t.OverSSH = true }, ""},
		"waiting for its turn":   {func(_ *fleet.Machine, t *fleet.Task) { t.WaitsForTurn = true }, ""},
		"writing the disk again": {func(_ *fleet.Machine, t *fleet.Task) { t.Status = wire.StatusInstalling }, ""},
	} {
		m, task := &fleet.Machine{Name: "pc", AgentDone: true}, &fleet.Task{Status: wire.StatusApproved}
		c.change(m, task)
		if got := manualBootText(m, task); (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
