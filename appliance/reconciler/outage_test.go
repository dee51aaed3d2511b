package reconciler

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/relay"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// allocated is a node with a machine that is allocated for 40 minutes, and so has a notice period of ten.
type allocated struct {
	t    *testing.T
	node *consensus.Node
}

func newAllocated(t *testing.T) allocated {
	cluster := consensustest.NewCluster(t, 1, func(int, *consensus.Config) {})
	a := allocated{t, cluster.Nodes[0]}
	do := func(b fleet.Body) any {
		result, err := a.node.Propose(t.Context(), b)
		if err != nil {
			t.Fatalf("%T: %v", b, err)
		}
		return result
	}
	id := consensustest.MachineID(0)
	do(fleet.PutNode{Node: fleet.Node{ID: a.node.ID(), Name: "n1", RegionID: "dc1", Level: fleet.Level}})
	do(fleet.RaiseLevel{Level: fleet.Level})
	do(consensustest.OneWord())
	consensustest.Server(0, func(b fleet.Body) any {
		report := b.(fleet.ReportMachine)
		report.Inventory.Version = wire.InventoryVersion // an agent that can erase
		for i := range report.Inventory.Disks {
			report.Inventory.Disks[i].Contents = wire.Contents{}
		}
		return do(report)
	})
	do(fleet.PutMachinePool{Pool: fleet.MachinePool{Name: "lab", Erase: wire.EraseClear, Machines: []string{id}}})
	var draft *fleet.Task
	a.node.View(func(st *fleet.State) { draft = st.DraftMember(st.Machine(id)) })
	if draft.Plan == nil {
		t.Fatal(draft.Problem)
	}
	disks := len(draft.Plan.Disks())
	do(fleet.ApprovePool{Name: "lab", Confirm: disks, Plans: []fleet.BatchPlan{{MachineID: id, PlanHash: draft.PlanHash, Disks: disks}}})
	do(fleet.Allocate{ID: "a", Pool: "lab", Key: "k", Purpose: "tests", Group: "red", Count: 1, Candidates: []string{id},
		Until: time.Now().Add(40 * time.Minute)})
	return a
}

// leadFor runs a new reconciler, and returns the allocation afterwards, or nil.
func (a allocated) leadFor(d time.Duration) (allocation *fleet.Allocation) {
	ctx, cancel := context.WithTimeout(a.t.Context(), d)
	defer cancel()
	s := &Steward{Cluster: a.node, Every: time.Second, Now: time.Now, Log: slog.New(slog.DiscardHandler),
		NewTaskID: func() string { return "t-1" }, Topology: func() *relay.Topology { return &relay.Topology{} }}
	if err := s.Run(ctx); err != nil {
		a.t.Fatal(err)
	}
	a.node.View(func(st *fleet.State) { allocation = st.Machine(consensustest.MachineID(0)).Allocation() })
	return allocation
}

func TestAnAllocationThatExpiredInAnOutageGetsItsNoticePeriod(t *testing.T) {
	t.Parallel()
	consensustest.Bubble(t, func(t *testing.T) {
		a := newAllocated(t)
		a.leadFor(31 * time.Minute)
		time.Sleep(9*time.Minute + 5*time.Second)
		back := time.Now()
		got := a.leadFor(9 * time.Minute)
		if got == nil || got.Until.Sub(back).Round(time.Minute) != 10*time.Minute || !got.Warned {
			t.Fatalf("got %+v, want an expiry ten minutes after %s, and a new warning", got, back)
		}
		if got := a.leadFor(2 * time.Minute); got != nil {
			t.Errorf("after a leader change: got %+v, want the allocation to end on time", got)
		}
	})
}

func TestARestartLoopDoesNotPostponeAnExpiryForEver(t *testing.T) {
	t.Parallel()
	consensustest.Bubble(t, func(t *testing.T) {
		a := newAllocated(t)
		for limit := time.Now().Add(time.Hour); a.leadFor(2500*time.Millisecond) != nil; time.Sleep(20 * time.Second) {
			if time.Now().After(limit) {
				t.Fatal("got an allocation after an hour, want it to end within two notice periods")
			}
		}
	})
}
