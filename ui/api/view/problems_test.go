package view

import (
	"fmt"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

func TestMachineWithoutOSHasNoBootLoop(t *testing.T) {
	t.Parallel()
	l := Presenter{Stall: func(string) *types.Stall { return &types.Stall{ID: diskLoop} }}
	m := &fleet.Machine{Inventory: &wire.Inventory{Version: wire.InventoryVersion, Disks: []wire.Disk{{Name: "sda", Serial: "A", SizeBytes: 1 << 40,
		Contents: wire.Contents{Signatures: []string{"xfs"}}}}}}
	m.IDs.MACs = []string{"looping"}
	if stall := l.MachineStall(m, nil); stall != nil {
		t.Errorf("a machine with only data has the stall %+v", stall)
	}
	m.Protected = true
	if stall := l.MachineStall(m, nil); stall != nil {
		t.Errorf("a protected machine with only data has the stall %+v", stall)
	}
	m.Installed = &fleet.Installed{Image: "os"}
	if l.MachineStall(m, nil) == nil {
		t.Error("an installed machine has no stall")
	}
}

func TestWhichOutagesNeedAttention(t *testing.T) {
	t.Parallel()
	unseen := func(m *fleet.Machine) { m.Installed.UnseenSince = time.Unix(2, 0) }
	dead := func(m *fleet.Machine) { m.Monitoring.Down = fleet.DownOutage }
	off := func(m *fleet.Machine) { m.Power.State, m.Monitoring.Down = fleet.PowerOff, fleet.DownOrdered }
	wasOff := func(m *fleet.Machine) { m.Power.WasOff = true }
	neverAnswered := func(m *fleet.Machine) { m.Power.Protocol = "" }
	rebooting := func(m *fleet.Machine) { m.Power.Request = &fleet.PowerRequest{Action: fleet.PowerCycle} }
	shelved := func(m *fleet.Machine) { m.OutOfService = "spare" }
	looping := func(m *fleet.Machine) { m.IDs.MACs = []string{"looping"} }
	bmc := func(kind string) func(*fleet.Machine) {
		return func(m *fleet.Machine) {
			m.Power.State, m.Power.Problem = "", &fleet.PowerProblem{Kind: kind, Text: kind}
		}
	}
	type changes = []func(*fleet.Machine)
	for name, c := range map[string]struct {
		changes changes
		want    string
	}{
		"healthy":                     {nil, "[]"},
		"a dead OS":                   {changes{unseen, dead}, "[unreachable]"},
		"a dead rack":                 {changes{unseen, dead, bmc("unreachable")}, "[unreachable bmc]"},
		"powered off":                 {changes{unseen, off}, "[]"},
		"powered off, with a bad BMC": {changes{unseen, wasOff, bmc("password")}, "[bmc]"},
		"rebooting":                   {changes{unseen, rebooting}, "[]"},
		"unplugged and shelved":       {changes{unseen, bmc("unreachable"), shelved}, "[]"},
		"a new certificate":           {changes{bmc("certificate")}, "[bmc]"},
		"a BMC that never answered":   {changes{bmc("unreachable"), neverAnswered}, "[]"},
		"a BMC without credentials":   {changes{bmc("setup")}, "[]"},
		"a disconnected site":         {changes{bmc("disconnected")}, "[]"},
		"a loop, and off":             {changes{looping, off}, "[stalled]"},
		"a loop, and shelved":         {changes{looping, shelved}, "[stalled]"},
		"a loop, off and shelved":     {changes{looping, off, shelved}, "[]"},
	} {
		m := &fleet.Machine{ID: "m1", AgentDone: true, Installed: &fleet.Installed{Image: "os", CameUp: time.Unix(1, 0)}}
		m.BMC, m.Power.State, m.Power.Protocol = "192.0.2.1", fleet.PowerOn, "redfish"
		for _, change := range c.changes {
			change(m)
		}
		l := Presenter{Stall: func(string) *types.Stall { return &types.Stall{ID: "disk-loop"} }}
		var listed, counted []types.ProblemKind
		for _, p := range l.Machine(m, nil).Problems {
			listed = append(listed, p.Kind)
		}
		for _, group := range l.Count(&Picture{Machines: []*fleet.Machine{m}}).Problems {
			counted = append(counted, group.Kind)
		}
		if fmt.Sprint(listed) != c.want || fmt.Sprint(counted) != c.want {
			t.Errorf("%s: the list has %v and the count has %v, want %s", name, listed, counted, c.want)
		}
	}
}
