package fleet

import "github.com/lpmos/lpmos/consensus/fleet/audit"

// A client such as Terraform can be killed after it has allocated a machine, and before it has recorded that. Its
// next run takes the allocation over by repeating the request. A second configuration with the same token sends the
// same request, so the client reports when it has finished, and nobody can take the allocation over after that.

// Creation says whether the client that allocated a machine has finished setting it up. It is empty if the client
// does not report that.
type Creation string

// The stages of a creation.
const (
	CreationProvisional Creation = "provisional"
	CreationComplete    Creation = "complete"
)

// CompleteAllocation protects an allocation from takeover. It is idempotent.
type CompleteAllocation struct{ MachineID, AllocationID string }

func (b CompleteAllocation) apply(s *State, c Command) (any, error) {
	old := s.machines[b.MachineID]
	if old == nil {
		return nil, refuse(NotFound, "machine %.70s not found", b.MachineID)
	}
	a := old.Allocation()
	if a == nil || a.ID != b.AllocationID {
		return nil, refuse(Precondition, "that allocation of machine %s has ended or was taken over", old.Name)
	}
	err := s.CheckUse(old, c)
	if err != nil {
		return nil, err
	}
	if a.Creation == CreationComplete {
		return nil, nil
	}
	m := old.memberCopy()
	m.Allocation().Creation = CreationComplete
	s.putMachine(m, EventMachine)
	return nil, nil
}

// completeCreations follows a restore, since each client may have finished after the backup.
func (s *State) completeCreations() {
	for _, old := range s.Machines() {
		if a := old.Allocation(); a != nil && a.Creation == CreationProvisional {
			m := old.memberCopy()
			m.Allocation().Creation = CreationComplete
			s.putMachine(m, EventMachine)
		}
	}
}

// creation returns the stage in which the command leaves its allocations.
func (b Allocate) creation(s *State) Creation {
	if b.Provisional && s.level >= LevelHosts {
		return CreationProvisional
	}
	return ""
}

// checkTakeOver refuses to take over a held machine that a client has finished creating.
func (b Allocate) checkTakeOver(s *State, m *Machine) error {
	if !b.TakeOver || s.level < LevelHosts || b.mayTakeOver(m) {
		return nil
	}
	a := m.Allocation()
	return refuse(Precondition, "machine %s is already in use by %s for %q, so it was not taken over; "+
		"choose another name, or import the machine if it belongs to this configuration", m.Name, a.Holder, a.Purpose)
}

func (b Allocate) mayTakeOver(m *Machine) bool {
	a := m.Allocation()
	if a.Creation != "" {
		return a.Creation == CreationProvisional
	}
	// A wait also succeeds while the user data is still running, so such a machine may be in use.
	if !m.Installed.HasBooted() && UserDataResult(m.Installed) != UserDataRunning {
		return true
	}
	// The client does not report when it finishes, and it may have. Its own retry after a kill has to keep working,
	// so only the requests that cannot be such a retry are refused.
	return !b.Provisional && b.Purpose == a.Purpose
}

// HasBooted reports whether the OS has reported its first boot, or has no way to report it. in may be nil.
func (in *Installed) HasBooted() bool {
	return in != nil && (!in.CameUp.IsZero() || in.Config.Silent())
}

// takeOverAllocation passes a held machine to the request that would have made the allocation wanted.
func (s *State) takeOverAllocation(old *Machine, wanted Allocation, c Command) {
	m := old.memberCopy()
	a := m.Allocation()
	if wanted.Creation == CreationProvisional {
		// The client is about to record its own purpose and expiry.
		wanted.Since = a.Since
		wanted.FormerName = a.FormerName
		*a = wanted
	} else {
		a.ID = wanted.ID
		a.Creation = "" // this client will never report that it has finished
	}
	s.putMachine(m, EventMachine)
	if s.level >= LevelHosts {
		former := old.Allocation().Purpose
		s.recordAllocation(c, m, audit.Fact{Kind: "allocation.taken_over", Args: audit.Args{"former_purpose": former}})
	}
}
