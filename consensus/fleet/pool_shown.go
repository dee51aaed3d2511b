package fleet

// A confirmation applies to what was shown. A client names the revision of the state that its user looked at, which
// stands for the allocation, or lack of one, of every machine at that moment. Unlike a list of allocation IDs, it
// has the same size for any selection, and it catches a machine that was allocated and returned in between.

// Revision identifies a state of the cluster. The zero value means that a request does not depend on one.
type Revision struct {
	// Epoch tells apart the indexes that a restore uses again. With 0, it is not compared.
	Epoch uint64 `json:"epoch,omitempty"`
	Index uint64 `json:"index"`
}

// Revision returns the current revision.
func (s *State) Revision() Revision {
	r := Revision{Index: s.index}
	if s.cluster != nil {
		r.Epoch = s.cluster.Epoch
	}
	return r
}

// stampAllocation runs whenever a machine is stored, so that no rule can change an allocation unnoticed.
func (s *State) stampAllocation(old, m *Machine) {
	if s.level >= LevelHosts && old.allocationID() != m.allocationID() {
		m.AllocationIndex = s.index
	}
}

// checkShown refuses a machine whose allocation is no longer the one that the actor of c saw. m may be nil.
func (s *State) checkShown(m *Machine, c Command) error {
	if m == nil || c.Shown.Index == 0 || s.level < LevelHosts {
		return nil
	}
	const next = "nothing was changed, so review the machine again"
	wasRestored := c.Shown.Epoch != 0 && c.Shown.Epoch != s.Revision().Epoch
	a := m.Allocation()
	switch {
	case wasRestored && m.isPooled():
		return refuse(Precondition, "the cluster was restored from a backup after you reviewed machine %s; %s", m.Name, next)
	case m.AllocationIndex <= c.Shown.Index:
		return nil
	case a == nil:
		return refuse(Precondition, "the allocation of machine %s ended after you reviewed it; %s", m.Name, next)
	}
	return refuse(Precondition, "machine %s was allocated to %s for %q after you reviewed it; %s",
		m.Name, a.Holder, a.Purpose, next)
}

// checkAllShown is checkShown for several machines.
func (s *State) checkAllShown(c Command, ids ...string) error {
	for _, id := range ids {
		if err := s.checkShown(s.machines[id], c); err != nil {
			return err
		}
	}
	return nil
}

func (b ApprovePool) machineIDs() (ids []string) {
	for _, row := range b.Plans {
		ids = append(ids, row.MachineID)
	}
	return ids
}

// putInService returns the machines that the edits put back in service, which lets a pending erase start.
func (b PutMachines) putInService(s *State) (ids []string) {
	for _, edit := range b.Edits {
		m := s.machines[edit.MachineID]
		clears := edit.OutOfService != nil && *edit.OutOfService == ""
		if clears && m != nil && m.OutOfService != "" {
			ids = append(ids, m.ID)
		}
	}
	return ids
}
