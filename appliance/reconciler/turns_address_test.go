package reconciler

import (
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

func TestReadinessChecksFollowOnlyTheNewOS(t *testing.T) {
	t.Parallel()
	task := &fleet.Task{ID: "new", CameUp: &fleet.CameUp{IP: "10.0.0.1"}}
	for installedBy, want := range map[string]string{"new": "10.0.0.2", "old": "10.0.0.1"} {
		m := &fleet.Machine{Installed: &fleet.Installed{TaskID: installedBy, Address: "10.0.0.2"}}
		if got := addressOf(m, task); got != want {
			t.Errorf("installed by task %s: got %s, want %s", installedBy, got, want)
		}
	}
}

func TestWhereReadinessIsCheckedAfterABootOverIPv6(t *testing.T) {
	t.Parallel()
	const mac, agent = "52:54:00:12:34:56", "2001:db8:1:0:5054:ff:fe12:3456"
	task := &fleet.Task{}
	task.Plan = &wire.Plan{}
	m := &fleet.Machine{AgentMAC: mac, AgentIP: agent, DualStack: true, Addresses: map[string]string{mac: "10.0.0.7"}}
	if got := addressOf(m, task); got != "10.0.0.7" {
		t.Errorf("dual stack: got %s, want the lease 10.0.0.7", got)
	}
	m.DualStack, m.Address = false, "10.0.0.5/24"
	task.Plan.FirstBoot.NetworkConfig = `addresses: ["` + agent + `/64"]`
	if got := addressOf(m, task); got != agent {
		t.Errorf("without IPv4: got %s, want %s instead of the unused address in the record", got, agent)
	}
}
