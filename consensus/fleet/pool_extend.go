package fleet

import (
	"time"

	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// ExtendAllocation sets another expiry. An admin can also use it to rescue an allocation that has expired.
type ExtendAllocation struct {
	MachineID string
	// Until may be zero for the latest time that the pool allows. That never shortens the allocation.
	Until time.Time `json:",omitzero"`
	// OnlyLater refuses an Until that would shorten the allocation.
	OnlyLater bool `json:",omitempty"`
}

func (b ExtendAllocation) apply(s *State, c Command) (any, error) {
	old := s.machines[b.MachineID]
	switch {
	case old == nil:
		return nil, refuse(NotFound, "machine %.70s not found", b.MachineID)
	case s.level >= LevelHosts && old.PoolState() == PoolReturning:
		return nil, b.rescue(s, old, c)
	case old.Allocation() == nil:
		return nil, refuse(Conflict, "machine %s is not allocated, so there is nothing to extend", old.Name)
	}
	m := old.memberCopy()
	if err := m.Allocation().setEnd(b.Until, s.machinePools[m.Membership.Pool], c.At); err != nil {
		return nil, err
	}
	shortens := s.level >= LevelHosts && ExpiresSooner(m.Allocation().Until, old.Allocation().Until)
	if shortens {
		if b.Until.IsZero() {
			return nil, nil
		}
		if b.OnlyLater {
			return nil, refuse(Precondition, "that would shorten the allocation of machine %s; "+
				"nothing was changed, so check its expiry again", m.Name)
		}
	}
	s.putMachine(m, EventMachine)
	s.recordAllocation(c, m, audit.Fact{Kind: "allocation.extended", Args: audit.Args{"shortened": shortens}})
	return nil, nil
}

// ExpiresSooner reports whether expiry a comes before expiry b. The zero time means never.
func ExpiresSooner(a, b time.Time) bool { return !a.IsZero() && (b.IsZero() || a.Before(b)) }

// rescue resumes an expired allocation whose disks are intact. Only admins get here, since nobody holds the machine.
func (b ExtendAllocation) rescue(s *State, m *Machine, c Command) error {
	last := m.Membership.Allocation
	if last == nil || !last.Warned || c.At.Before(last.Until) {
		return refuse(Conflict, "machine %s was returned, so there is nothing to extend; "+
			"to allocate it without erasing it, run lpmos machine reassign %[1]s", m.Name)
	}
	wasErased := m.Erased != nil && !m.Erased.At.Before(last.Until)
	if wasErased || (m.Unfinished && m.HalfErased) || s.OpenTask(m).isWriting() {
		return refuse(Conflict, "the allocation of machine %s expired, and erasing has already started; "+
			"to keep any remaining data, run lpmos machine reassign %[1]s", m.Name)
	}
	resumed := *last
	resumed.FormerName = m.Name
	if err := resumed.setEnd(b.Until, s.machinePools[m.Membership.Pool], c.At); err != nil {
		return err
	}
	s.handOver(m, resumed, audit.Fact{Kind: "allocation.rescued"}, c)
	return nil
}

// suspendExpiries stops the timers that a restore has brought back: each machine may have been extended or have
// changed hands since the backup. It also runs when the level is raised, because a backup of an older release is
// restored by that release's rules.
func (s *State) suspendExpiries(c Command) {
	if s.level < LevelHosts {
		return
	}
	for _, old := range s.Machines() {
		if old.Allocation() == nil || old.Allocation().Until.IsZero() || old.Membership.Approval != nil {
			continue
		}
		m := old.memberCopy()
		a := m.Allocation()
		a.SuspendedUntil = a.Until
		a.Until = time.Time{}
		s.putMachine(m, EventMachine)
		s.recordAllocation(c, m, audit.Fact{Kind: "allocation.expiry_suspended"})
	}
}
