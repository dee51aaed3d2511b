package appliance

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/netboot"
	"github.com/lpmos/lpmos/netboot/pxe"
	"github.com/lpmos/lpmos/netboot/stall"
)

// Every node gives an assigned address to its machine, and to no other.
func TestEveryNodeGivesTheAddressThatAPersonHasChosen(t *testing.T) {
	consensustest.Bubble(t, func(t *testing.T) {
		c := consensustest.NewCluster(t, 3, nil)
		const mac = "52:54:00:aa:bb:01"
		node := c.Nodes[1]
		consensustest.Propose[*fleet.Node](t, node, fleet.PutNode{Node: fleet.Node{ID: node.ID(), Name: "n"}})
		consensustest.Propose[*fleet.Pool](t, node, fleet.ClaimPool{NodeID: node.ID(), Network: "10.77.0.0/24", First: "10.77.0.100", Last: "10.77.0.199"})
		consensustest.Propose[*fleet.Machine](t, node, fleet.ReportMachine{NewID: "m-1", BootID: "b", SessionHash: "s", MAC: mac, IP: "10.77.0.130",
			Inventory: wire.Inventory{Version: wire.InventoryVersion, NICs: []wire.NIC{{Name: "eth0", MAC: mac}}}})
		has := func(want string) {
			t.Helper()
			for i, n := range c.Nodes {
				c.Until(fmt.Sprintf("node %d gives %s", i, want), func() bool {
					a, ok := fleetAdapter{n, time.Now}.Address(mac)
					return ok && a.String() == want && fleetAdapter{n, time.Now}.Taken(a)
				})
				if !(fleetAdapter{n, time.Now}).Taken(netip.MustParseAddr("10.77.0.130")) {
					t.Errorf("node %d lends to others what the machine keeps", i)
				}
			}
		}
		has("10.77.0.130")
		consensustest.Propose[*fleet.Machine](t, node, fleet.AssignAddress{MachineID: "m-1", Address: "10.77.0.20", By: "anna"})
		has("10.77.0.20")
		consensustest.Propose[*fleet.Machine](t, node, fleet.AssignAddress{MachineID: "m-1", By: "anna"})
		has("10.77.0.130")
	})
}

// All nodes resolve a reservation by serial number or UUID from the same data.
func TestWhoIsKnownByAnId(t *testing.T) {
	t.Parallel()
	c := consensustest.NewCluster(t, 1, nil)
	node := c.Nodes[0]
	report := func(id, uuid, serial, agent string, macs ...string) {
		inv := wire.Inventory{Version: wire.InventoryVersion, System: wire.System{UUID: uuid, Serial: serial}}
		for _, mac := range macs {
			inv.NICs = append(inv.NICs, wire.NIC{Name: "eth", MAC: mac})
		}
		consensustest.Propose[*fleet.Machine](t, node, fleet.ReportMachine{NewID: id, BootID: id, SessionHash: "s" + id, MAC: agent, Inventory: inv})
	}
	const a, b, d = "52:54:00:aa:bb:01", "52:54:00:aa:bb:02", "52:54:00:aa:bb:03"
	report("m-1", "11111111-2222-3333-4444-55555555550A", "SN-7", b, a, b)
	report("m-2", "11111111-2222-3333-4444-55555555550b", "sn-7", d, d)
	got := fleetAdapter{node, time.Now}.owners([]string{"sn-7", "11111111-2222-3333-4444-55555555550a", "nobody"})
	one, two := netboot.Owner{Name: "sn-7", Card: b}, netboot.Owner{Name: "sn-7", Card: d}
	if fmt.Sprint(got["sn-7"]) != fmt.Sprint([]netboot.Owner{one, two}) || fmt.Sprint(got["11111111-2222-3333-4444-55555555550a"]) != fmt.Sprint([]netboot.Owner{one}) || len(got) != 2 {
		t.Errorf("%v", got)
	}
}

// An isolated node remembers an install that finished there: the machine is told to boot its disk,
// although the state says it is still being written.
func TestAMachineBootsWhatWasInstalledWithoutTheOthers(t *testing.T) {
	consensustest.Bubble(t, func(t *testing.T) {
		c := consensustest.NewCluster(t, 3, nil)
		node := c.Nodes[2]
		const mac = "52:54:00:aa:bb:01"
		inv := wire.Inventory{Version: wire.InventoryVersion, NICs: []wire.NIC{{Name: "eth0", MAC: mac}}, Disks: []wire.Disk{
			{Name: "sr0", Serial: "CD", SizeBytes: 1 << 30, Removable: true},
			{Name: "sda", Serial: "D1", SizeBytes: 64 << 20, LogicalSector: 512},
			{Name: "sdb", Serial: "D2", SizeBytes: 8 << 30, LogicalSector: 512},
		}}
		consensustest.Propose[*fleet.Image](t, node, fleet.PutImage{Image: fleet.Image{Name: "tiny", OSType: "tiny", Digest: fmt.Sprintf("%064d", 1), SizeBytes: 128 << 20, Sector: 512}})
		consensustest.Propose[*fleet.Machine](t, node, fleet.ReportMachine{NewID: "m-1", BootID: "boot-1", SessionHash: "s", MAC: mac, Inventory: inv})
		task := consensustest.Propose[*fleet.Task](t, node, fleet.CreateTask{ID: "t-1", TargetMAC: mac, Spec: fleet.Spec{Settings: fleet.Settings{Image: "tiny"}}, PhoneToken: "x"})
		consensustest.Propose[*fleet.Task](t, node, fleet.DecideTask{TaskID: "t-1", Approved: true, PlanHash: task.PlanHash, By: "anna"})
		consensustest.Propose[*fleet.Task](t, node, fleet.StartInstall{TaskID: "t-1", Generation: 1, PlanHash: task.PlanHash, SessionHash: "s"})
		adapter := fleetAdapter{node, time.Now}
		if d := adapter.Decide(t.Context(), netboot.Machine{MAC: mac}); d.Action != pxe.BootAgent {
			t.Errorf("while it installs: %+v", d)
		}
		c.Isolate(2)
		if err := node.Defer(fleet.FinishInstall{TaskID: "t-1", Generation: 1, SessionHash: "s"}); err != nil {
			t.Fatal(err)
		}
		if d := adapter.Decide(t.Context(), netboot.Machine{MAC: mac}); d.Action != pxe.BootLocal || d.LocalDrive != 1 {
			t.Errorf("after it has ended: %+v", d)
		}
	})
}

func TestMachineStates(t *testing.T) {
	t.Parallel()
	at := func(s int64) time.Time { return time.Unix(s, 0) }
	for name, c := range map[string]struct {
		m       fleet.Machine
		t       *fleet.Task
		contact time.Time
		want    stall.MachineState
	}{
		"nothing is asked of it":   {m: fleet.Machine{ReportedAt: at(5)}, want: stall.MachineState{AgentSpoke: at(5)}},
		"it speaks":                {m: fleet.Machine{ReportedAt: at(5)}, contact: at(9), want: stall.MachineState{AgentSpoke: at(9)}},
		"it waits for approval":    {m: fleet.Machine{ReportedAt: at(5)}, t: &fleet.Task{Status: wire.StatusPendingApproval}, want: stall.MachineState{AgentSpoke: at(5), AgentDue: true}},
		"its agent is to leave":    {m: fleet.Machine{ReportedAt: at(5), AgentDone: true}, t: &fleet.Task{Status: wire.StatusInstalling}, want: stall.MachineState{AgentSpoke: at(5)}},
		"it is installed":          {m: fleet.Machine{ReportedAt: at(5)}, t: &fleet.Task{Status: wire.StatusCompleted, FinishedAt: at(8)}, want: stall.MachineState{AgentSpoke: at(5), Installed: at(8)}},
		"it is up":                 {m: fleet.Machine{ReportedAt: at(5)}, t: &fleet.Task{Status: wire.StatusCompleted, FinishedAt: at(8), CameUp: &fleet.CameUp{At: at(9)}}, want: stall.MachineState{AgentSpoke: at(5), Installed: at(8), CameUp: at(9)}},
		"a person has to look":     {m: fleet.Machine{IDConflict: "which?"}, want: stall.MachineState{IDConflict: "which?"}},
		"the next task is waiting": {m: fleet.Machine{ReportedAt: at(5)}, t: &fleet.Task{Status: wire.StatusReady, FinishedAt: at(8)}, want: stall.MachineState{AgentSpoke: at(5)}},
	} {
		if got := machineStateOf(&c.m, c.t, c.contact); got != c.want {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}

func TestHowLongASystemTookIsTheLongestThatIsKnown(t *testing.T) {
	t.Parallel()
	at := func(s int64) time.Time { return time.Unix(s, 0) }
	up := func(s int64) *fleet.CameUp { return &fleet.CameUp{At: at(s)} }
	for name, c := range map[string]struct {
		installs []*fleet.Evidence
		want     time.Duration
	}{
		"none yet":             {},
		"one that is not up":   {installs: []*fleet.Evidence{{EndedAt: at(100)}}},
		"several":              {installs: []*fleet.Evidence{{EndedAt: at(500)}, {EndedAt: at(100), CameUp: up(140)}, {EndedAt: at(10), CameUp: up(205)}, {EndedAt: at(1), CameUp: up(2)}}, want: 195 * time.Second},
		"one that did not end": {installs: []*fleet.Evidence{{CameUp: up(140)}}},
	} {
		if got := upTook(c.installs); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestEveryNodeServesTheCurrentAddressOfARegisteredBMC(t *testing.T) {
	t.Parallel()
	const mac, former, current = "52:54:00:00:0b:01", "10.9.0.105", "10.9.1.105"
	node := consensustest.Node(t)
	for _, body := range []fleet.Body{
		fleet.RaiseLevel{Level: fleet.Level},
		fleet.KeepBMCAddresses{MACs: map[string]string{former: mac}},
		fleet.KeepBMCAddresses{MACs: map[string]string{former: "", current: mac}},
	} {
		consensustest.Propose[any](t, node, body)
	}
	for _, later := range []time.Duration{0, 365 * 24 * time.Hour} {
		known := fleetAdapter{node, func() time.Time { return time.Now().Add(later) }}
		if got, _ := known.Address(mac); got.String() != current || !known.Taken(got) {
			t.Errorf("after %s: got %s, want %s and no other client with it", later, got, current)
		}
	}
}
