package fleet

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// MachinePool says how some machines are handed out. Each of them has a Membership. (Pool is about addresses.)
type MachinePool struct {
	Name  string           `json:"name"`
	Erase wire.EraseMethod `json:"erase"` // between two holders
	// Longest is how far ahead the end of an allocation may lie. With 0, it needs none.
	Longest time.Duration `json:"longest,omitempty"`
	// Machines are the ids of its members, sorted.
	Machines []string `json:"machines,omitempty"`
}

// Membership is a machine's place in its pool.
type Membership struct {
	Pool  string    `json:"pool"`
	State PoolState `json:"state"`

	// Approval lets holders and returns erase Disks. It does not expire, but ends with the epoch.
	Approval      *Approval     `json:"approval,omitempty"`
	FirstApproval *Approval     `json:"first_approval,omitempty"`
	Disks         []wire.DiskID `json:"disks,omitempty"`
	// Spared are the disks that the approver saw an erase leave alone, and NotReached counts the places where
	// they were told that data may remain.
	Spared     []wire.DiskID `json:"spared,omitempty"`
	NotReached int           `json:"not_reached,omitempty"`

	// Allocation is the present one or, while the machine is returning, the last.
	Allocation *Allocation `json:"allocation,omitempty"`
	// EraseTask is that of the return, once it has been created.
	EraseTask string `json:"erase_task,omitempty"`
}

// PoolState is where a machine is in its round through a pool. Its values are stored.
type PoolState string

// The states.
const (
	PoolListed    PoolState = "listed" // not approved yet, so it behaves like any other machine
	PoolFree      PoolState = "free"
	PoolHeld      PoolState = "held"
	PoolReturning PoolState = "returning" // until its erase is certified
)

type (
	// PutMachinePool adds or replaces a pool. It approves nothing.
	PutMachinePool struct{ Pool MachinePool }
	// DeleteMachinePool deletes a pool of which nobody holds a machine.
	DeleteMachinePool struct{ Name string }
)

// MachinePool by name, or nil.
func (s *State) MachinePool(name string) *MachinePool { return s.machinePools[name] }

// MachinePools sorted by name.
func (s *State) MachinePools() []*MachinePool { return sorted(s.machinePools) }

// Members are the machines of a pool.
func (s *State) Members(p *MachinePool) []*Machine {
	members := make([]*Machine, len(p.Machines))
	for i, id := range p.Machines {
		members[i] = s.machines[id]
	}
	return members
}

// PoolState is empty outside pools. m may be nil.
func (m *Machine) PoolState() PoolState {
	if m == nil || m.Membership == nil {
		return ""
	}
	return m.Membership.State
}

// isPooled reports whether a pool decides who may use the machine, which may be nil.
func (m *Machine) isPooled() bool { return m.PoolState() != "" && m.PoolState() != PoolListed }

// memberCopy returns a copy of a member whose membership and allocation may be changed too.
func (m *Machine) memberCopy() *Machine {
	c := *m
	c.Membership = new(*m.Membership)
	if c.Membership.Allocation != nil {
		c.Membership.Allocation = new(*m.Membership.Allocation)
	}
	return &c
}

// NoPool refuses a name that no pool has.
func NoPool(name string) error {
	return refuse(NotFound, "pool %.70s not found; run lpmos pool list to see all pools", name)
}

func (b PutMachinePool) apply(s *State, c Command) (any, error) {
	p := b.Pool
	p.Machines = slices.Compact(slices.Sorted(slices.Values(p.Machines)))
	old := cmp.Or(s.machinePools[p.Name], &MachinePool{})
	leaving := slices.DeleteFunc(s.Members(old), func(m *Machine) bool { return slices.Contains(p.Machines, m.ID) })
	if err := cmp.Or(s.checkPool(&p), s.checkLeaving(leaving)); err != nil {
		return nil, err
	}
	if reflect.DeepEqual(old, &p) {
		return nil, nil
	}
	var added []string
	for _, known := range s.Members(&p) {
		if known.Membership == nil {
			m := *known
			m.Membership = &Membership{Pool: p.Name, State: PoolListed}
			s.putMachine(&m, EventMachine)
			added = append(added, m.Name)
		}
	}
	removed := s.leavePool(leaving)
	s.machinePools[p.Name] = &p
	s.events = append(s.events, Event{Type: EventMachinePool, Name: p.Name, MachinePool: &p})
	s.record(c, audit.Record{}, audit.Fact{Kind: "policy.pool_saved", Args: audit.Args{"pool": p.Name, "method": p.Erase,
		"hours": int(p.Longest.Hours()), "added": added, "removed": removed}})
	return nil, nil
}

func (s *State) checkPool(p *MachinePool) error {
	switch {
	case !plain.ValidName(p.Name):
		return invalid("name", "invalid pool name %.70q: use up to 64 lowercase letters, digits, dots, dashes and underscores", p.Name)
	case s.machinePools[p.Name] == nil && len(s.machinePools) >= maxMachinePools:
		return refuse(Conflict, "the limit of %d pools has been reached; delete one first", maxMachinePools)
	case p.Erase != wire.EraseClear && p.Erase != wire.ErasePurge:
		return invalid("erase", "a pool's erase method must be clear or purge, so that no data is left for the next holder")
	case p.Longest < 0 || p.Longest > MaxAllocation:
		return invalid("longest_hours", "the maximum allocation time cannot exceed ten years")
	case len(p.Machines) > MaxBatch:
		return invalid("machines", "a pool can have at most %d machines, not %d", MaxBatch, len(p.Machines))
	}
	for _, id := range p.Machines {
		m := s.machines[id]
		if m == nil {
			return invalid("machines", "machine %.70s not found", id)
		}
		if m.Membership != nil && m.Membership.Pool != p.Name {
			return conflictIn("machines", "%s", m.inPoolText())
		}
	}
	return nil
}

func (m *Machine) inPoolText() string {
	return fmt.Sprintf("machine %s is in pool %s; an admin can remove it: lpmos pool set %[2]s --remove %[1]s", m.Name, m.Membership.Pool)
}

// checkLeaving keeps a machine in its pool for as long as anything rests on the pool's approval.
func (s *State) checkLeaving(leaving []*Machine) error {
	for _, m := range leaving {
		t := s.OpenTask(m)
		switch {
		case m.PoolState() == PoolHeld:
			return refuse(Conflict, "cannot remove machine %s from its pool while it is allocated to %s; return it first: lpmos machine return %[1]s", m.Name, m.Allocation().Holder)
		case t != nil && t.ID == m.Membership.EraseTask:
			return refuse(Conflict, "machine %s is being erased for its pool; wait until it is free, or run lpmos task cancel %s", m.Name, t.ID)
		}
	}
	return nil
}

func (s *State) leavePool(leaving []*Machine) (names []string) {
	for _, old := range leaving {
		s.dropHolderSecrets(old.ID)
		m := *s.machines[old.ID]
		m.Membership = nil
		s.putMachine(&m, EventMachine)
		names = append(names, m.Name)
	}
	return names
}

func (b DeleteMachinePool) apply(s *State, c Command) (any, error) {
	p := s.machinePools[b.Name]
	if p == nil {
		return nil, NoPool(b.Name)
	}
	if err := s.checkLeaving(s.Members(p)); err != nil {
		return nil, err
	}
	s.leavePool(s.Members(p))
	delete(s.machinePools, p.Name)
	s.events = append(s.events, Event{Type: EventMachinePoolDeleted, Name: p.Name})
	s.record(c, audit.Record{}, audit.Fact{Kind: "policy.pool_deleted", Args: audit.Args{"pool": p.Name}})
	return nil, nil
}

func (s *State) restoreMachinePool(p *MachinePool) error {
	for _, id := range p.Machines {
		m := s.machines[id]
		if m.PoolState() == "" || m.Membership.Pool != p.Name || m.PoolState() == PoolHeld && m.Allocation() == nil {
			return fmt.Errorf("pool %.64q lists machine %.64q, which is not a member", p.Name, id)
		}
	}
	return putOnce("machine pool", s.machinePools, p.Name, p)
}
