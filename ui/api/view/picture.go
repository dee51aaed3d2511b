package view

import (
	"maps"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// Picture is the fleet's state at one index: immutable values, collected under the lock and presented
// outside it.
type Picture struct {
	Index    uint64
	Machines []*fleet.Machine // in the order first seen
	Tasks    []*fleet.Task    // those that matter and the newest of the others, in the order made
	Images   []*fleet.Image   // by name
	Nodes    []*fleet.Node

	machine map[string]*fleet.Machine
	task    map[string]*fleet.Task
	counts  map[wire.Status]int // of all tasks
}

// PictureOf takes the picture.
func PictureOf(s *fleet.State) *Picture {
	p := &Picture{Index: s.Index(), Machines: s.Machines(), Tasks: s.RecentTasks(), Images: s.Images(), Nodes: s.Nodes(), counts: s.TaskCounts()}
	p.machine = make(map[string]*fleet.Machine, len(p.Machines))
	for _, m := range p.Machines {
		p.machine[m.ID] = m
	}
	p.task = make(map[string]*fleet.Task, len(p.Tasks))
	for _, t := range p.Tasks {
		p.task[t.ID] = t
	}
	return p
}

// Machine by id, or nil.
func (p *Picture) Machine(id string) *fleet.Machine { return p.machine[id] }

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
		if a.Needed() {
			st.NeedsYou++
			l.countProblems(&st, m, p.Task(m.TaskID), a)
		}
	}
	l.countStalledTasks(&st, p.Tasks)
	return st
}
