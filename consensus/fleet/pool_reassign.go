package fleet

import (
	"cmp"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// ReassignMachine gives a held, free or returning machine to a holder without erasing it. Only an admin may.
type ReassignMachine struct {
	MachineID string
	ID        string // of the new allocation
	Holder    Holder
	Purpose   string
	Until     time.Time `json:",omitzero"` // as in Allocate
}

func (b ReassignMachine) apply(s *State, c Command) (any, error) {
	m := s.machines[b.MachineID]
	if err := b.check(s, m, c); err != nil {
		return nil, err
	}
	made := Allocation{ID: b.ID, Key: b.ID, Holder: b.Holder, Purpose: b.Purpose, Since: c.At, FormerName: m.OwnName()}
	if err := made.setEnd(b.Until, s.machinePools[m.Membership.Pool], c.At); err != nil {
		return nil, err
	}
	former := cmp.Or(m.Membership.Allocation, &Allocation{}).Holder.Name
	s.handOver(m, made, audit.Fact{Kind: "allocation.reassigned", Args: audit.Args{"former": former}}, c)
	return nil, nil
}

func (b ReassignMachine) check(s *State, m *Machine, c Command) error {
	switch {
	case !c.isUnrestricted():
		return refuse(Forbidden, "only an admin can reassign a machine")
	case m == nil:
		return refuse(NotFound, "machine %.70s not found", b.MachineID)
	case !m.isPooled():
		return refuse(Conflict, "machine %s is not an approved pool member, so it cannot be allocated", m.Name)
	case b.ID == "" || b.ID == m.allocationID():
		return invalid("id", "a unique allocation ID is required")
	case b.Holder.Name == "":
		return invalid("user", "specify the user or group to assign the machine to")
	case b.Purpose == "" || len(b.Purpose) > maxRecordText:
		return invalid("purpose", "a purpose of at most %d bytes is required", maxRecordText)
	case m.Allocation() != nil && m.Allocation().Holder.Is(b.Holder):
		return refuse(Conflict, "%s is already the holder of machine %s; to change the expiry, run lpmos machine extend %[2]s --until TIME",
			b.Holder, m.Name)
	}
	if t := s.OpenTask(m); t.isWriting() {
		return refuse(Conflict, "machine %s is writing to its disks; wait for the task to finish, or run lpmos task cancel %s",
			m.Name, t.ID)
	}
	return nil
}

// isWriting reports whether the task, which may be nil, is installing or erasing.
func (t *Task) isWriting() bool { return t != nil && t.Status == wire.StatusInstalling }

// handOver starts an allocation with the disks as they are. It cancels all that was requested before, including the
// erase of a return.
func (s *State) handOver(old *Machine, a Allocation, fact audit.Fact, c Command) {
	by := cmp.Or(c.Actor, "pool "+old.Membership.Pool)
	if t := s.OpenTask(old); t != nil {
		s.cancel(t.clone(), by, c)
	}
	if old.NextBoot != nil {
		s.dropBoot(old, c, by, audit.Fact{Kind: "boot.cancelled", Args: audit.Args{"profile": old.NextBoot.Profile}})
	}
	m := s.machines[old.ID].memberCopy()
	m.EveryBoot = nil
	m.HoldersData = true
	m.Membership.State = PoolHeld
	m.Membership.Allocation = &a
	m.Membership.EraseTask = ""
	s.putMachine(m, EventMachine)
	s.recordAllocation(c, m, fact)
	s.dropHolderSecrets(m.ID)
}
