package fleet

import (
	"maps"
	"slices"

	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// The retention policy deletes a machine's oldest tasks when it gets a new one. It counts tasks instead of days, so it
// bounds memory at any rate of installs, and a wrong clock deletes nothing.

// keepTasksAfter returns the value of Policy.KeepTasks that a command asks for.
func (s *State) keepTasksAfter(b PutPolicy) (int, error) {
	if b.KeepTasks == nil || s.level < LevelObserved {
		return s.Policy().KeepTasks, nil
	}
	if *b.KeepTasks < 0 || *b.KeepTasks > maxKeepTasks {
		return 0, invalid("keep_tasks", "the number of tasks to keep must be between 1 and %d, or 0 to keep all", maxKeepTasks)
	}
	return *b.KeepTasks, nil
}

func (s *State) recordRetention(c Command, by string, keep int) {
	if keep == 0 {
		s.record(c, audit.Record{By: by}, audit.Fact{Kind: "policy.retention_removed"})
		return
	}
	s.record(c, audit.Record{By: by}, audit.Fact{Kind: "policy.retention_set", Args: audit.Args{"keep": keep}})
}

// followRetention deletes the tasks that a command has put over the limit.
func (s *State) followRetention(events []Event) {
	if s.policy == nil || s.policy.KeepTasks == 0 { // as always below LevelObserved
		return
	}
	var machines []string
	for _, ev := range events {
		switch ev.Type {
		case EventTaskCreated:
			machines = append(machines, ev.MachineID)
		case EventPolicy:
			machines = slices.AppendSeq(machines, maps.Keys(s.past.of))
			for _, t := range s.past.newest() {
				machines = append(machines, t.MachineID)
			}
		}
	}
	if len(machines) == 0 {
		return
	}
	slices.Sort(machines)
	inBatches := s.tasksOfOpenBatches()
	var expired []*pastTask
	for _, id := range slices.Compact(machines) {
		expired = append(expired, s.expiredTasks(id, inBatches)...)
	}
	for _, t := range expired {
		delete(s.byToken, t.PhoneToken)
		if t.pack == nil { // dashboards do not hold the others, of which there may be a million
			s.events = append(s.events, Event{Type: EventTaskDeleted, TaskID: t.ID, MachineID: t.MachineID})
		}
	}
	s.past.removeAll(expired)
}

func (s *State) tasksOfOpenBatches() map[string]bool {
	ids := map[string]bool{}
	for _, b := range s.batches {
		if !b.FinishedAt.IsZero() {
			continue
		}
		for _, item := range b.Items {
			ids[item.TaskID] = true
		}
	}
	return ids
}

// expiredTasks returns the past tasks of a machine that are to be deleted, oldest first.
func (s *State) expiredTasks(machineID string, inBatches map[string]bool) []*pastTask {
	keep := s.policy.KeepTasks
	all := slices.Collect(s.past.ofMachine(machineID))
	slices.Reverse(all)
	if len(all) <= keep {
		return nil
	}
	needed := s.neededTasks(machineID)
	isNeeded := func(t *pastTask) bool { return inBatches[t.ID] || slices.Contains(needed, t.ID) }
	expired := slices.DeleteFunc(all[:len(all)-keep], isNeeded)
	if keep > maxKeepExactly { // dropping whole packs saves compressing the others again
		return expired[:len(expired)-len(expired)%packSize]
	}
	return expired
}

// neededTasks lists the tasks of a machine's OS, last erase, recovery keys and newest certificate. Older certificates
// are complete without their tasks.
func (s *State) neededTasks(machineID string) (ids []string) {
	for _, key := range s.ownKeys(machineID) {
		ids = append(ids, key.TaskID)
	}
	if certificates := s.byCertified[machineID]; len(certificates) > 0 {
		ids = append(ids, certificates[len(certificates)-1].TaskID)
	}
	m := s.machines[machineID]
	if m == nil {
		return ids
	}
	if m.Installed != nil {
		ids = append(ids, m.Installed.TaskID)
	}
	if m.Erased != nil {
		ids = append(ids, m.Erased.TaskID)
	}
	if m.Membership != nil {
		ids = append(ids, m.Membership.EraseTask)
	}
	return ids
}

// removeAll repacks each machine at most once.
func (p *pastTasks) removeAll(tasks []*pastTask) {
	if len(tasks) == 0 {
		return
	}
	gone, machines := map[*pastTask]bool{}, map[string]bool{}
	var places []int
	for _, t := range tasks {
		if t.pack != nil {
			gone[t], machines[t.MachineID] = true, true
			i, _ := p.place(t.ID)
			places = append(places, i)
			p.uncount(t)
		}
	}
	for _, i := range places {
		p.list[i] = nil
	}
	p.list = slices.DeleteFunc(p.list, func(t *pastTask) bool { return t == nil })
	for _, id := range slices.Sorted(maps.Keys(machines)) {
		p.put(p.drop(id, gone))
	}
	for _, t := range tasks {
		if t.pack == nil {
			p.remove(t.ID)
		}
	}
}

// drop takes tasks out of a machine's packs, and returns those that it moved.
func (p *packs) drop(machineID string, gone map[*pastTask]bool) (changed []*pastTask) {
	goes := func(t *pastTask) bool { return gone[t] }
	stays := func(t *pastTask) bool { return !gone[t] }
	before := len(p.of[machineID])
	left := slices.DeleteFunc(p.of[machineID], func(k *pack) bool { return !slices.ContainsFunc(k.Tasks, stays) })
	p.of[machineID] = left
	p.limitRedacted(machineID, p.redacted[machineID]-(before-len(left)))

	at := slices.IndexFunc(left, func(k *pack) bool { return slices.ContainsFunc(k.Tasks, goes) })
	if at < 0 {
		at = len(left)
	}
	tasks, lines := contents(left[at:])
	var keptLines [][]byte
	for i, t := range tasks {
		if stays(t) {
			keptLines = append(keptLines, lines[i])
		}
	}
	return p.repack(machineID, at, slices.DeleteFunc(tasks, goes), keptLines)
}
