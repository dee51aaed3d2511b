package view

import (
	"maps"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// Picture is the fleet's state at one index: immutable values, collected under the lock and presented
// outside it.
type Picture struct {
	Index    uint64
	Machines []*fleet.Machine // by ID, which is the order first seen
	Tasks    []*fleet.Task    // those that matter and the newest of the others, in no order
	Images   []*fleet.Image   // by name
	Nodes    []*fleet.Node

	task   map[string]*fleet.Task
	counts map[wire.Status]int // of all tasks
}

// PictureOf takes the picture. Every list does so under the lock, so it sorts neither machines nor tasks.
func PictureOf(s *fleet.State) *Picture {
	p := &Picture{Index: s.Index(), Machines: s.Machines(), Images: s.Images(), Nodes: s.Nodes(), counts: s.TaskCounts()}
	p.task = s.RecentTasksByID()
	p.Tasks = slices.AppendSeq(make([]*fleet.Task, 0, len(p.task)), maps.Values(p.task))
	return p
}

// PictureOfMachines holds only these machines, and lets Task find the latest task of each. Machine needs them sorted by ID.
func PictureOfMachines(s *fleet.State, machines []*fleet.Machine) *Picture {
	p := &Picture{Index: s.Index(), Machines: machines, task: make(map[string]*fleet.Task, len(machines))}
	for _, m := range machines {
		p.task[m.TaskID] = s.Task(m.TaskID)
	}
	return p
}

// Machine by id, or nil.
func (p *Picture) Machine(id string) *fleet.Machine {
	i, found := slices.BinarySearchFunc(p.Machines, id, func(m *fleet.Machine, id string) int { return strings.Compare(m.ID, id) })
	if !found {
		return nil
	}
	return p.Machines[i]
}

// Task returns a task by ID, or nil. Old tasks are not included.
func (p *Picture) Task(id string) *fleet.Task { return p.task[id] }

// ImageUse counts, by name, the open tasks that want an image and the machines
// that run it.
func (p *Picture) ImageUse() map[string]int {
	use := map[string]int{}
	for _, t := range p.Tasks {
		if t.Open() && !t.Spec.OnlyErases() {
			use[t.Spec.ImageName()]++
		}
	}
	for _, m := range p.Machines {
		if m.Installed != nil {
			use[m.Installed.Image]++
		}
	}
	return use
}

// Count returns the fleet's statistics, including empty phases.
func (l Presenter) Count(p *Picture) types.Stats {
	st := types.Stats{Machines: make(map[types.Phase]int, len(phases)), Tasks: maps.Clone(p.counts), Index: p.Index, Images: len(p.Images)}
	for _, phase := range phases {
		st.Machines[phase] = 0
	}
	st.Verdicts = make(map[string]int, len(verdictSummaries))
	for _, summary := range verdictSummaries {
		st.Verdicts[summary] = 0
	}
	for _, m := range p.Machines {
		a := l.attention(m, p.Task(m.TaskID))
		st.Machines[a.Phase]++
		st.Verdicts[a.Verdict.Summary()]++
		if a.Degraded {
			st.Degraded++
		}
		if len(a.Verdict.Concerns) > 0 || m.Accepted != nil && len(m.Faults()) > 0 {
			st.Bad++
		}
		if a.Verdict.Revoked != "" {
			st.Revoked++
		}
		countPowerOff(&st, m)
		if a.Needed() {
			st.NeedsYou++
			l.countProblems(&st, m, p.Task(m.TaskID), a)
		}
	}
	l.countStalledTasks(&st, p.Tasks)
	return st
}
