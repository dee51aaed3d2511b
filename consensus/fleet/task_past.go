package fleet

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
)

// Past tasks have ended and are no longer a machine's latest. They are rarely read, and 100,000 of
// them would take 300 MB, so all but the newest are compressed in memory and in snapshots. Without
// that, a small node would have to delete history.

// unpackedPast is how many past tasks, the newest, are kept as they are: screens
// show them.
const unpackedPast = 256

// pastTask holds the fields of a past task that queries need without unpacking it. It is immutable.
type pastTask struct {
	ID         string      `json:"id"`
	Status     wire.Status `json:"status"`
	RegionID   string      `json:"region_id,omitempty"`
	MachineID  string      `json:"-"` // stored with the pack
	PhoneToken string      `json:"phone_token,omitempty"`

	task *Task // all of it; nil if that is in pack
	pack *pack
}

func newPast(t *Task) *pastTask {
	return &pastTask{ID: t.ID, Status: t.Status, RegionID: t.RegionID, MachineID: t.MachineID, PhoneToken: t.PhoneToken, task: t}
}

// full is the task itself.
func (t *pastTask) full() *Task {
	if t.task != nil {
		return t.task
	}
	return t.from(t.pack.lines())
}

// pastTasks are in the order of their ids. The newest are unpacked, all
// others packed, whatever the order they came in: equal states give equal snapshots.
type pastTasks struct {
	list     []*pastTask
	unpacked int                 // how many of the newest are
	counts   map[wire.Status]int // of the list, without zeros
	packs
}

func (p *pastTasks) place(id string) (int, bool) {
	return slices.BinarySearchFunc(p.list, id, func(t *pastTask, id string) int { return strings.Compare(t.ID, id) })
}

// get returns a past task by its id, or nil.
func (p *pastTasks) get(id string) *pastTask {
	if i, ok := p.place(id); ok {
		return p.list[i]
	}
	return nil
}

func (p *pastTasks) add(t *Task) {
	i, _ := p.place(t.ID)
	p.list = slices.Insert(p.list, i, newPast(t))
	p.counts[t.Status]++
	p.tidy(i)
	p.tidy(len(p.list) - p.unpacked - 1)
}

func (p *pastTasks) remove(id string) {
	i, ok := p.place(id)
	if !ok {
		return
	}
	t := p.list[i]
	p.uncount(t)
	if t.pack != nil {
		p.put(p.packs.remove(t))
	}
	p.list = slices.Delete(p.list, i, i+1)
	p.tidy(len(p.list) - p.unpacked)
}

func (p *pastTasks) uncount(t *pastTask) {
	p.counts[t.Status]--
	if p.counts[t.Status] == 0 {
		delete(p.counts, t.Status)
	}
}

// newest returns the tasks that are not packed.
func (p *pastTasks) newest() []*pastTask { return p.list[max(0, len(p.list)-p.unpacked):] }

// ofMachine yields a machine's tasks, newest first.
func (p *pastTasks) ofMachine(id string) func(yield func(*pastTask) bool) {
	return func(yield func(*pastTask) bool) {
		for _, t := range slices.Backward(p.newest()) {
			if t.MachineID == id && !yield(t) {
				return
			}
		}
		for _, k := range slices.Backward(p.of[id]) {
			for _, t := range slices.Backward(k.Tasks) {
				if !yield(t) {
					return
				}
			}
		}
	}
}

// candidates returns a sorted list that includes the query's page and the match after it.
func (p *pastTasks) candidates(q TaskQuery) (found []*pastTask) {
	switch {
	case q.Status != "" && p.counts[q.Status] == 0:
		return nil
	case q.MachineID == "" && q.Before == "":
		return p.list
	case q.MachineID == "":
		end, _ := p.place(q.Before)
		return p.list[:end]
	}
	for t := range p.ofMachine(q.MachineID) {
		if q.matches(t) {
			found = append(found, t)
		}
		if len(found) > q.Limit {
			break
		}
	}
	slices.Reverse(found)
	return found
}

// tidy packs or unpacks the task at an index, as its position requires.
func (p *pastTasks) tidy(i int) {
	if i < 0 || i >= len(p.list) {
		return
	}
	t := p.list[i]
	if old := i < len(p.list)-p.unpacked; old && t.pack == nil {
		p.put(p.packs.add(t))
	} else if !old && t.pack != nil {
		p.put(p.packs.remove(t))
		p.list[i] = newPast(t.full())
	}
}

// put replaces list entries with their repacked versions.
func (p *pastTasks) put(changed []*pastTask) {
	for _, t := range changed {
		i, _ := p.place(t.ID)
		p.list[i] = t
	}
}

// restored sorts and tidies the list after a restore.
func (p *pastTasks) restored() error {
	slices.SortStableFunc(p.list, func(a, b *pastTask) int { return strings.Compare(a.ID, b.ID) })
	clear(p.counts)
	for i, t := range p.list {
		p.counts[t.Status]++
		if i > 0 && p.list[i-1].ID == t.ID {
			return fmt.Errorf("read snapshot: task %q appears twice", t.ID)
		}
	}
	for i := range p.list {
		p.tidy(i)
	}
	return nil
}

// isPast reports whether nobody waits for the task any more.
func (s *State) isPast(t *Task) bool {
	m := s.machines[t.MachineID]
	return !t.Open() && (m == nil || m.TaskID != t.ID)
}

// settle puts a task where it belongs after it or its machine has changed.
func (s *State) settle(id string) {
	if t := s.tasks[id]; t != nil {
		if s.isPast(t) {
			delete(s.tasks, id)
			s.past.add(t)
		}
		return
	}
	if p := s.past.get(id); p != nil {
		if m := s.machines[p.MachineID]; m != nil && m.TaskID == id {
			s.tasks[id] = p.full()
			s.past.remove(id)
		}
	}
}

// CurrentTasks are those somebody may wait for, sorted by id: the open ones and
// the last one of each machine.
func (s *State) CurrentTasks() []*Task { return sorted(s.tasks) }

// RecentTasks are the current ones and the newest of those that are past, sorted
// by id: what screens show.
func (s *State) RecentTasks() []*Task { return sorted(s.RecentTasksByID()) }

// RecentTasksByID is RecentTasks without the cost of sorting. The caller owns the map.
func (s *State) RecentTasksByID() map[string]*Task {
	tasks := maps.Clone(s.tasks)
	for _, t := range s.past.newest() {
		tasks[t.ID] = t.full()
	}
	return tasks
}

// OpenTasks returns the tasks that have not ended, sorted by id.
func (s *State) OpenTasks() []*Task {
	open := map[string]*Task{}
	for id, t := range s.tasks {
		if t.Open() {
			open[id] = t
		}
	}
	return sorted(open)
}

// Tasks returns all tasks, sorted by id and so by creation. There may be very many: prefer
// RecentTasks, TaskCounts or TaskPage.
func (s *State) Tasks() []*Task {
	out := append(s.CurrentTasks(), unpack(s.past.list)...)
	slices.SortFunc(out, func(a, b *Task) int { return strings.Compare(a.ID, b.ID) })
	return out
}

// TaskCounts says how many tasks there are in each status.
func (s *State) TaskCounts() map[wire.Status]int {
	out := maps.Clone(s.past.counts)
	for _, t := range s.tasks {
		out[t.Status]++
	}
	return out
}

// TaskQuery filters tasks. Empty fields match everything.
type TaskQuery struct {
	Status    wire.Status
	RegionID  string
	MachineID string
	Before    string // only ids that are smaller: the page after the one that ended there
	Limit     int
}

func (q TaskQuery) matches(t *pastTask) bool {
	return (q.Before == "" || t.ID < q.Before) && (q.Status == "" || t.Status == q.Status) &&
		(q.RegionID == "" || t.RegionID == q.RegionID) && (q.MachineID == "" || t.MachineID == q.MachineID)
}

// TaskPage is a part of the list of tasks, newest first.
type TaskPage struct {
	More  bool // there are older ones
	tasks []*pastTask
}

// Tasks returns the page's tasks. Unpacking is slow, so do not call it under the state's lock.
func (p TaskPage) Tasks() []*Task { return unpack(p.tasks) }

// MachineIDs are the machines of those on the page, where they are known.
func (p TaskPage) MachineIDs() []string {
	out := make([]string, len(p.tasks))
	for i, t := range p.tasks {
		out[i] = t.MachineID
	}
	return out
}

// currentCandidates returns a sorted list that includes the current tasks that match the query.
func (s *State) currentCandidates(q TaskQuery) (found []*Task) {
	if q.MachineID != "" { // a machine has at most one
		if m := s.machines[q.MachineID]; m != nil && s.tasks[m.TaskID] != nil {
			found = append(found, s.tasks[m.TaskID])
		}
		return found
	}
	for _, t := range s.tasks {
		if q.matches(newPast(t)) {
			found = append(found, t)
		}
	}
	slices.SortFunc(found, func(a, b *Task) int { return strings.Compare(a.ID, b.ID) })
	return found
}

// TaskPage returns the newest tasks the query asks for.
func (s *State) TaskPage(q TaskQuery) (page TaskPage) {
	current, past := s.currentCandidates(q), s.past.candidates(q)
	for len(current)+len(past) > 0 {
		var t *pastTask
		if n, m := len(current)-1, len(past)-1; m < 0 || n >= 0 && current[n].ID > past[m].ID {
			t, current = newPast(current[n]), current[:n]
		} else {
			t, past = past[m], past[:m]
		}
		if !q.matches(t) {
			continue
		}
		if len(page.tasks) == q.Limit {
			page.More = true
			return page
		}
		page.tasks = append(page.tasks, t)
	}
	return page
}
