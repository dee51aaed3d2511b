package consensus_test

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// newerPlanner takes another disk than this build's, and says something that this build has no words for.
type newerPlanner struct{ fleet.CurrentPlanner }

func (p newerPlanner) Make(in planning.Input) (wire.Plan, error) {
	in.Settings.Disk = "largest"
	plan, err := p.CurrentPlanner.Make(in)
	plan.Findings = append(plan.Findings, wire.Finding{Kind: "of_a_newer_build", Severity: wire.SeverityWarning})
	return plan, err
}

func twoDisks(machine int, boot string) fleet.ReportMachine {
	mac := fmt.Sprintf("52:54:00:00:00:%02x", machine)
	return fleet.ReportMachine{NewID: fmt.Sprint("m", machine), BootID: boot, SessionHash: fmt.Sprint(boot, machine), MAC: mac,
		Inventory: wire.Inventory{Version: wire.InventoryVersion, NICs: []wire.NIC{{Name: "eth0", MAC: mac}}, Disks: []wire.Disk{
			{Name: "sda", Serial: fmt.Sprint("SMALL", machine), SizeBytes: 100e9, LogicalSector: 512},
			{Name: "sdb", Serial: fmt.Sprint("LARGE", machine), SizeBytes: 900e9, LogicalSector: 512}}}}
}

func taskFor(machine int) fleet.CreateTask {
	id := fmt.Sprint("t", machine)
	return fleet.CreateTask{ID: id, TargetMAC: twoDisks(machine, "").MAC, PhoneToken: id, Spec: fleet.SpecOf(fleet.Settings{Image: "debian-12"})}
}

func TestNodesWithDifferentPlannersKeepOneState(t *testing.T) {
	t.Parallel()
	consensustest.Bubble(t, func(t *testing.T) {
		c := consensustest.NewCluster(t, 3, func(i int, cfg *consensus.Config) {
			if i == 1 {
				cfg.Planner = newerPlanner{}
			}
		})
		for _, b := range []fleet.Body{fleet.RaiseLevel{Level: fleet.Level}, consensustest.Image(), consensustest.OneWord()} {
			consensustest.Propose[any](t, c.Nodes[0], b)
		}
		var tasks []*fleet.Task
		for machine := range 6 {
			n := c.Nodes[machine%3]
			consensustest.Propose[any](t, n, twoDisks(machine, "first"))
			task := consensustest.Propose[*fleet.Task](t, n, taskFor(machine))
			if isLarge := task.Plan.Erase.SizeBytes == 900e9; isLarge != (machine%3 == 1) {
				t.Fatalf("node %d has chosen disk %s", machine%3, task.Plan.Erase)
			}
			consensustest.Propose[any](t, c.Nodes[(machine+1)%3], fleet.DecideTask{TaskID: task.ID, Approved: true, PlanHash: task.PlanHash, By: "ann"})
			tasks = append(tasks, task)
		}

		lost := c.Leader()
		c.Isolate(lost)
		others := c.Others(lost)
		c.Until("the others have a leader", func() bool {
			return slices.ContainsFunc(others, func(i int) bool { return c.Nodes[others[0]].Status().Leader == c.Nodes[i].ID() })
		})
		// Each machine restarts, so that some report to a node whose planner disagrees with what was approved.
		for machine, task := range tasks {
			n, report := c.Nodes[others[machine%2]], twoDisks(machine, "second")
			for _, b := range []fleet.Body{report,
				fleet.StartInstall{TaskID: task.ID, Generation: 1, PlanHash: task.PlanHash, SessionHash: report.SessionHash},
				fleet.Advance{Items: []fleet.AdvanceItem{{TaskID: task.ID, Generation: 1, Progress: wire.Progress{Stage: wire.StageConfiguring, Percentage: 95}}}},
				fleet.FinishInstall{TaskID: task.ID, Generation: 1, SessionHash: report.SessionHash}} {
				consensustest.Propose[any](t, n, b)
			}
		}

		c.Net.Heal()
		c.Until("all have the same state", func() bool {
			digests := map[string]bool{}
			for _, n := range c.Nodes {
				n.View(func(s *fleet.State) { digests[s.Snapshot().Digest()] = true })
			}
			return len(digests) == 1
		})
		c.Nodes[lost].View(func(s *fleet.State) {
			for _, task := range tasks {
				if in := s.Machine(task.MachineID).Installed; in == nil || in.Disk != task.Plan.Erase.DiskID {
					t.Errorf("machine %s was approved for disk %s, and has %+v", task.MachineID, task.Plan.Erase, in)
				}
			}
		})
	})
}

// countingPlanner counts the plans that it makes.
type countingPlanner struct {
	fleet.CurrentPlanner
	made *atomic.Int32
}

func (p countingPlanner) Make(in planning.Input) (wire.Plan, error) {
	p.made.Add(1)
	return p.CurrentPlanner.Make(in)
}

func TestANodeThatWasBehindMakesItsPlanAgain(t *testing.T) {
	t.Parallel()
	consensustest.Bubble(t, func(t *testing.T) {
		var made atomic.Int32
		c := consensustest.NewCluster(t, 3, func(_ int, cfg *consensus.Config) { cfg.Planner = countingPlanner{made: &made} })
		leader, behind := c.Nodes[c.Leader()], c.Others(c.Leader())[0]
		for _, b := range []fleet.Body{fleet.RaiseLevel{Level: fleet.Level}, consensustest.Image(), twoDisks(1, "first")} {
			consensustest.Propose[any](t, c.Nodes[behind], b)
		}
		c.Isolate(behind)
		changed := twoDisks(1, "second")
		changed.Inventory.Disks[0].Serial = "REPLACED"
		consensustest.Propose[any](t, leader, changed)

		created := make(chan error)
		go func() {
			_, err := c.Nodes[behind].Propose(t.Context(), taskFor(1))
			created <- err
		}()
		c.Until("it has planned from the old report", func() bool { return made.Load() == 1 })
		c.Net.Heal()
		if err := <-created; err != nil {
			t.Fatal(err)
		}
		c.Nodes[behind].View(func(s *fleet.State) {
			if task := s.Task("t1"); made.Load() != 2 || task.Plan.Erase.Serial != "REPLACED" {
				t.Errorf("after %d plans, the task has %+v", made.Load(), task.Plan)
			}
		})
	})
}
