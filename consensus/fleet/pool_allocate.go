package fleet

import (
	"cmp"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// Allocation says who has a machine of a pool.
type Allocation struct {
	ID      string    `json:"id"`  // of the request that made it
	Key     string    `json:"key"` // the same for that request and its repeats
	Holder  Holder    `json:"holder"`
	Purpose string    `json:"purpose"`
	Since   time.Time `json:"since"`
	Until   time.Time `json:"until,omitzero"`
	// SuspendedUntil is the expiry that a restore has taken out of Until. It is only shown.
	SuspendedUntil time.Time `json:"suspended_until,omitzero"`
	// Notice is how long before Until the holder is warned.
	Notice time.Duration `json:"notice,omitempty"`
	Warned bool          `json:"warned,omitempty"`
	// FormerName is what the machine is called again when it is returned.
	FormerName string `json:"former_name"`
	// Creation decides whether the allocation can be taken over.
	Creation Creation `json:"creation,omitempty"`
}

type (
	// Allocate sees to it that a holder has Count machines under Key, or changes nothing. It takes the first
	// of Candidates that are still free, since the rules read no filters. Allocated finds them afterwards.
	Allocate struct {
		ID, Pool, Key, Purpose string
		Group                  string `json:",omitempty"`
		Count                  int
		Candidates             []string  `json:",omitempty"`
		Until                  time.Time `json:",omitzero"`
		// TakeOver gives ID to the machines that the holder has already, so that a return under the earlier
		// id no longer reaches them.
		TakeOver bool `json:",omitempty"`
		// Provisional says that the client will send CompleteAllocation when it has finished.
		Provisional bool `json:",omitempty"`
	}

	// ExpireAllocation warns a holder or returns their machine, if it is time for that.
	ExpireAllocation struct{ MachineID string }
)

// Allocation is nil unless the machine, which may be nil, is held.
func (m *Machine) Allocation() *Allocation {
	if m.PoolState() != PoolHeld {
		return nil
	}
	return m.Membership.Allocation
}

// OwnName is the machine's name, unless a holder has given it another for a time.
func (m *Machine) OwnName() string {
	if a := m.Allocation(); a != nil {
		return a.FormerName
	}
	return m.Name
}

// CheckHandOut says why a member that nobody holds or returns cannot be handed out. t is its latest task, or nil.
func (m *Machine) CheckHandOut(t *Task) error {
	busy := ActivitiesOf(m, t, "", time.Time{}).WhyNot(ActionHandOut)
	switch {
	case m.NeedsPoolApproval():
		return refuse(Conflict, "its disks require admin approval: lpmos pool approve %s", m.Membership.Pool)
	case busy != "":
		return refuse(Conflict, "it %s", busy)
	case m.HoldersData || m.IsUsed():
		return refuse(Conflict, "its disks may have been written to; an admin can erase it with lpmos machine return")
	}
	return nil
}

// HolderFor returns who would hold what the actor of c allocates. group may be empty.
func (s *State) HolderFor(group string, c Command) (Holder, error) {
	own, wanted := s.HoldersOf(c), Holder{Name: group}
	switch {
	case group == "":
		return own[0], nil
	case c.isUnrestricted() || slices.Contains(own, wanted):
		return wanted, nil
	}
	return Holder{}, refuse(Forbidden, "%s is not in group %.70q; only groups that are mapped to a role apply, and an API token belongs to the group with the same name", c.Actor, group)
}

// Allocated returns the machines of a pool that a holder has under a key, those that were taken first at the front.
func (s *State) Allocated(p *MachinePool, h Holder, key string) []*Machine {
	held := slices.DeleteFunc(s.Members(p), func(m *Machine) bool {
		a := m.Allocation()
		return a == nil || a.Key != key || !a.Holder.Is(h)
	})
	slices.SortStableFunc(held, func(a, b *Machine) int { return a.Allocation().Since.Compare(b.Allocation().Since) })
	return held
}

func (b Allocate) check() error {
	switch {
	case b.Count < 1 || b.Count > MaxBatch:
		return invalid("count", "the count must be between 1 and %d, not %d", MaxBatch, b.Count)
	case b.Purpose == "" || len(b.Purpose) > maxRecordText:
		return invalid("purpose", "a purpose of at most %d bytes is required", maxRecordText)
	case b.ID == "" || b.Key == "":
		return invalid("key", "an allocation requires an ID and a key")
	}
	return nil
}

func (b Allocate) apply(s *State, c Command) (any, error) {
	p := s.machinePools[b.Pool]
	if p == nil {
		return nil, NoPool(b.Pool)
	}
	holder, err := s.HolderFor(b.Group, c)
	made := Allocation{ID: b.ID, Key: b.Key, Holder: holder, Purpose: b.Purpose, Since: c.At, Creation: b.creation(s)}
	if err := cmp.Or(err, b.check(), made.setEnd(b.Until, p, c.At)); err != nil {
		return nil, err
	}
	held := s.Allocated(p, holder, b.Key)
	for _, m := range held {
		if err := cmp.Or(s.CheckUse(m, c), b.checkTakeOver(s, m)); err != nil {
			return nil, err
		}
	}
	missing := max(0, b.Count-len(held))
	free := s.freeAmong(p, b.Candidates)
	if len(free) < missing {
		return nil, refuse(Conflict, "nothing was allocated: not enough matching machines are free (%s short in pool %s)", plain.Count(missing-len(free), "machine"), p.Name)
	}
	for _, old := range free[:missing] {
		m := old.memberCopy()
		made.FormerName = m.Name
		m.Membership.State, m.Membership.Allocation, m.HoldersData = PoolHeld, new(made), true
		s.putMachine(m, EventMachine)
		s.recordAllocation(c, m, audit.Fact{Kind: "allocation.made"})
	}
	if b.TakeOver {
		for _, old := range held {
			s.takeOverAllocation(old, made, c)
		}
	}
	return nil, nil
}

func (s *State) freeAmong(p *MachinePool, ids []string) (free []*Machine) {
	for _, id := range ids {
		m := s.machines[id]
		if m.PoolState() == PoolFree && m.Membership.Pool == p.Name && m.CheckHandOut(s.OpenTask(m)) == nil && !slices.Contains(free, m) {
			free = append(free, m)
		}
	}
	return free
}

// setEnd has the holder warned when a quarter of the time is left, or maxNotice.
func (a *Allocation) setEnd(until time.Time, p *MachinePool, now time.Time) error {
	if until.IsZero() && p.Longest > 0 {
		until = now.Add(p.Longest)
	}
	longest := cmp.Or(p.Longest, MaxAllocation)
	a.Until, a.Notice, a.Warned = until.UTC(), 0, false
	a.SuspendedUntil = time.Time{}
	switch {
	case until.IsZero():
		return nil
	case !until.After(now):
		return invalid("until", "the expiry must be in the future, such as 3d")
	case until.After(now.Add(longest)):
		return invalid("until", "pool %s limits allocations to %s; you can extend an allocation before it expires", p.Name, plain.Count(int(longest.Hours()), "hour"))
	}
	a.Notice = min(until.Sub(now)/4, maxNotice)
	return nil
}

func (s *State) recordAllocation(c Command, m *Machine, f audit.Fact) {
	f = f.With("pool", m.Membership.Pool)
	if a := m.Membership.Allocation; a != nil {
		f = f.With("holder", a.Holder.Name).With("group", a.Holder.UserID == "").With("purpose", a.Purpose)
		if !a.Until.IsZero() {
			f = f.With("until", a.Until)
		}
	}
	s.recordMachine(c, m, f)
}

// ExpiryIsDue reports whether ExpireAllocation would do anything to the machine, which may be nil.
func (m *Machine) ExpiryIsDue(at time.Time) bool {
	a := m.Allocation()
	switch {
	case a == nil || a.Until.IsZero() || m.Protected || m.Membership.Approval == nil:
		return false
	case a.Warned:
		return !at.Before(a.Until)
	}
	return !at.Before(a.Until.Add(-a.Notice))
}

func (b ExpireAllocation) apply(s *State, c Command) (any, error) {
	old := s.machines[b.MachineID]
	if !old.ExpiryIsDue(c.At) {
		return nil, nil
	}
	if old.Allocation().Warned {
		s.recordAllocation(c, old, audit.Fact{Kind: "allocation.expired"})
		s.beginReturn(old, c)
		return nil, nil
	}
	m := old.memberCopy()
	a := m.Allocation()
	a.Warned = true
	if a.Until.Sub(c.At) < a.Notice/2 { // the machine was protected, or no node was running
		a.Until = c.At.Add(a.Notice)
	}
	s.putMachine(m, EventMachine)
	s.recordAllocation(c, m, audit.Fact{Kind: "allocation.ending"})
	return nil, nil
}

// forgetWarning clears the expiry warning on a copy of a machine whose expiry is suspended, so that the holder is
// warned again when expiry resumes.
func (m *Machine) forgetWarning() {
	if m.Allocation() != nil {
		m.Membership = m.memberCopy().Membership
		m.Allocation().Warned = false
	}
}
