package fleet

import (
	"bytes"
	"slices"
)

// A holder's secrets end with the allocation. Only tasks and Machine.KeptSpec store them: batches, reinstalls and the
// rescue system read them from there.

// dropHolderSecrets removes the user data, network files and SSH keys of all holders from a machine and its finished
// tasks. Cancel the open task first, and read the machine again afterwards.
func (s *State) dropHolderSecrets(machineID string) {
	if s.level < LevelHosts {
		return
	}
	old := s.machines[machineID]
	if old.KeptSpec != nil && old.Membership != nil && old.Membership.Allocation != nil {
		m := *old
		m.KeptSpec = nil
		s.putMachine(&m, EventMachine)
	}
	changed := slices.Concat(s.past.dropPackedSecrets(machineID), s.past.dropUnpackedSecrets(machineID))
	for _, t := range changed {
		s.events = append(s.events, Event{Type: EventTaskRedacted, TaskID: t.ID, MachineID: machineID, Task: t})
	}
	latest := s.tasks[old.TaskID]
	if latest != nil && !latest.Open() && latest.hasHolderSecrets() {
		s.putTask(latest.withoutSecrets(), EventTaskRedacted)
	}
}

func (t *Task) hasHolderSecrets() bool { return t.Holder != nil && !t.Redacted }

// withoutSecrets returns a copy. PlanHash stays, as the record of what was approved.
func (t *Task) withoutSecrets() *Task {
	c := t.clone()
	c.Redacted = true
	c.Spec.UserData = ""
	c.Spec.NetworkConfig = ""
	c.Spec.SSHKeys = nil
	if t.Plan == nil {
		return c
	}
	c.Plan = new(*t.Plan)
	c.Plan.FirstBoot.UserData = ""
	c.Plan.FirstBoot.SSHKeys = nil
	if t.Spec.NetworkConfig != "" { // a network that LPMOS has generated is no secret
		c.Plan.FirstBoot.NetworkConfig = ""
	}
	return c
}

func (p *pastTasks) dropUnpackedSecrets(machineID string) (changed []*Task) {
	for i := max(0, len(p.list)-p.unpacked); i < len(p.list); i++ {
		t := p.list[i].full()
		if t.MachineID == machineID && t.hasHolderSecrets() {
			p.list[i] = newPast(t.withoutSecrets())
			changed = append(changed, p.list[i].task)
		}
	}
	return changed
}

// dropPackedSecrets repacks at most once, however many tasks change.
func (p *pastTasks) dropPackedSecrets(machineID string) (changed []*Task) {
	skipped := p.redacted[machineID]
	tasks, lines := contents(p.of[machineID][skipped:])
	first := len(tasks)
	for i, line := range lines {
		// The first return after a restart reads the machine's whole history, and decoding it would be slow.
		if !bytes.Contains(line, []byte(`"holder":{`)) || bytes.Contains(line, []byte(`"redacted":true`)) {
			continue
		}
		packStart := i - i%packSize
		t := tasks[i].from(lines[packStart:]).withoutSecrets()
		lines[i] = newPast(t).line()
		changed = append(changed, t)
		first = min(first, packStart)
	}
	if len(changed) > 0 {
		p.put(p.repack(machineID, skipped+first/packSize, tasks[first:], lines[first:]))
	}
	p.redacted[machineID] = len(p.of[machineID])
	return changed
}

// isOfEndedAllocation reports whether a task's settings must not be used again. That includes allocations that ended
// below LevelHosts, whose tasks are not redacted until their machine is next returned or leaves.
func (s *State) isOfEndedAllocation(t *Task) bool {
	if s.level < LevelHosts || t.Holder == nil {
		return false
	}
	a := s.machines[t.MachineID].Allocation()
	return t.Redacted || a == nil || !a.Holder.Is(*t.Holder)
}
