package fleet

import (
	"cmp"
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

// Holder is a user or a group. A group consists of its members at the identity provider and the API token with the
// group's name. A team therefore keeps its machines when its token is replaced, whichever admin creates the new token.
type Holder struct {
	Name   string `json:"name"`
	UserID string `json:"user_id,omitempty" doc:"User ID. Omitted if the holder is a group"`
}

func (h Holder) String() string {
	if h.UserID == "" {
		return "group " + h.Name
	}
	return h.Name
}

// Is reports whether both are the same holder. A person may have been renamed.
func (h Holder) Is(other Holder) bool {
	return h.UserID == other.UserID && (h.UserID != "" || h.Name == other.Name)
}

// HoldersOf returns all for whom the actor of c acts. The first gets what the actor allocates without naming a group.
func (s *State) HoldersOf(c Command) []Holder {
	if c.ByToken {
		return []Holder{{Name: c.TokenName}}
	}
	holders := []Holder{{Name: c.Actor, UserID: cmp.Or(c.ActorID, people.LocalName)}}
	if u := s.User(c.ActorID); u != nil && u.Identity != nil {
		for _, group := range u.Identity.Groups {
			holders = append(holders, Holder{Name: group})
		}
	}
	return holders
}

// holds reports whether the actor of c holds the machine, which may be nil.
func (s *State) holds(c Command, m *Machine) bool {
	a := m.Allocation()
	return a != nil && slices.ContainsFunc(s.HoldersOf(c), a.Holder.Is)
}

// isUnrestricted reports whether the command is an admin's, a node's or a machine's.
func (c Command) isUnrestricted() bool { return c.ActorRole == "" || c.ActorRole.AtLeast(people.Admin) }

// CheckUse returns an error if the actor of c may not install, erase, power or open the console of m, or if its
// allocation has changed since they saw it. m may be nil.
func (s *State) CheckUse(m *Machine, c Command) error {
	return cmp.Or(s.checkHolder(m, c), s.checkShown(m, c))
}

func (s *State) checkHolder(m *Machine, c Command) error {
	switch {
	case c.isUnrestricted():
		return nil
	case s.holds(c, m) && m.Membership.Approval == nil:
		return refuse(Forbidden, "machine %s may have been reallocated after the restored backup was taken; ask an admin to run lpmos pool approve %s", m.Name, m.Membership.Pool)
	case s.holds(c, m):
		return nil
	case s.level >= LevelHosts && s.isHeldByRemovedUser(m):
		return refuse(Forbidden, "machine %s is allocated to deleted user %s, and a new user with the same name does not inherit it; "+
			"ask an admin to run lpmos machine reassign %[1]s", m.Name, m.Allocation().Holder)
	case m.PoolState() == PoolHeld:
		a := m.Allocation()
		return refuse(Forbidden, "machine %s is allocated to %s for %q; contact the holder or an admin", m.Name, a.Holder, a.Purpose)
	case m.isPooled():
		return refuse(Forbidden, "machine %s belongs to pool %s and is not allocated to you; to get a machine, run lpmos machine allocate --pool %[2]s", m.Name, m.Membership.Pool)
	case c.ActorRole == people.Holder:
		return refuse(Forbidden, "with the holder role, you can use only machines allocated to you; to get a machine, run lpmos machine allocate")
	}
	return nil
}

func (s *State) isHeldByRemovedUser(m *Machine) bool {
	a := m.Allocation()
	if a == nil || a.Holder.UserID == "" || a.Holder.UserID == people.LocalName {
		return false
	}
	return s.User(a.Holder.UserID) == nil
}

// checkTaskUse also keeps a holder from the tasks of others before them, which have their user data. t may be nil.
func (s *State) checkTaskUse(t *Task, c Command) error {
	if t == nil {
		return nil // its rule says so
	}
	m := cmp.Or(s.targetOf(t.TargetMAC, t.MachineID), s.machines[t.MachineID])
	if err := cmp.Or(s.CheckUse(m, c), CheckInstallerUse(t.Spec.Settings, c)); err != nil {
		return err
	}
	isOwn := t.Holder == nil && !m.isPooled() || t.Holder != nil && slices.ContainsFunc(s.HoldersOf(c), t.Holder.Is)
	if !isOwn && !c.isUnrestricted() {
		return refuse(Forbidden, "task %s belongs to a previous holder of the machine; create a new task", t.ID)
	}
	return nil
}

// checkActor comes before every rule. The approval of a batch asks for each of its machines instead.
func (s *State) checkActor(c Command) error {
	if s.level < LevelPlans || (c.isUnrestricted() && c.Shown.Index == 0) {
		return nil
	}
	machine := func(id string) error { return s.CheckUse(s.machines[id], c) }
	task := func(id string) error { return s.checkTaskUse(s.Task(id), c) }
	switch b := c.Body.(type) {
	case CreateTask:
		return cmp.Or(s.CheckUse(s.targetOf(b.TargetMAC, b.MachineID), c), CheckInstallerUse(b.Spec.Settings, c))
	case DecideTask:
		return task(b.TaskID)
	case CancelTask:
		return task(b.TaskID)
	case RetryTask:
		return task(b.TaskID)
	case DeleteTask:
		return task(b.TaskID)
	case ScanAgain:
		return task(b.TaskID)
	case NoteRelayedBoot:
		return task(b.TaskID)
	case AcceptUserData:
		return machine(b.MachineID)
	case AcceptSilence:
		return machine(b.MachineID)
	case DismissPowerFailure:
		return machine(b.MachineID)
	case AskPower:
		return machine(b.MachineID)
	case NoteBIOSChange:
		return machine(b.MachineID)
	case CancelBMCJob:
		return machine(b.MachineID)
	case ApproveRAID:
		return s.checkAllShown(c, b.machineIDs()...)
	case BeginBMCSetup:
		return machine(b.MachineID)
	case OpenConsole:
		return machine(b.MachineID)
	case AskBoot:
		return machine(b.MachineID)
	case CancelBoot:
		return machine(b.MachineID)
	case SetEveryBoot:
		return machine(b.MachineID)
	case EndEveryBoot:
		return machine(b.MachineID)
	case ResolveIDConflict:
		return machine(b.MachineID)
	case IssueTicket:
		return machine(b.MachineID)
	case ExtendAllocation:
		return machine(b.MachineID)
	case ReassignMachine:
		return s.checkAllShown(c, b.MachineID)
	case ReturnMachine:
		return s.checkAllShown(c, b.MachineID)
	case SurveyMachine:
		return s.checkAllShown(c, b.MachineID)
	case DeleteMachine:
		return s.checkAllShown(c, b.MachineID)
	case ReplaceMachine:
		return s.checkAllShown(c, b.MachineID, b.SpareID)
	case AcceptMissingDisks:
		return s.checkAllShown(c, b.MachineID)
	case AskCheck:
		return s.checkAllShown(c, b.MachineIDs...)
	case ApprovePool:
		return s.checkAllShown(c, b.machineIDs()...)
	case PutMachines:
		return s.checkAllShown(c, b.putInService(s)...)
	case ProtectMachine:
		if !b.Protected {
			return s.checkAllShown(c, b.MachineID)
		}
	case DecideBatch:
		if b.Action != BatchApprove {
			return s.checkBatchUse(s.batches[b.ID], c)
		}
	}
	return nil
}

// checkBatchUse wants every machine that the batch, which may be nil, is still at work on.
func (s *State) checkBatchUse(b *Batch, c Command) error {
	if b == nil {
		return nil
	}
	for i, item := range b.Items {
		t := s.tasks[item.TaskID]
		if t == nil || !t.Open() && b.Steps[i] != StepWritten && !b.Roll.isAt(i) {
			continue
		}
		if err := s.checkTaskUse(t, c); err != nil {
			return err
		}
	}
	return nil
}

// IsHoldersWork reports whether the pool's approval lets the actor of c carry out the plan. The policy was asked
// when that was given, and is not asked again.
func (s *State) IsHoldersWork(p *wire.Plan, c Command) bool {
	if p == nil {
		return false
	}
	m := s.machines[p.MachineID]
	// A system can read all of its disks, and a new one may come from another holder's machine.
	return s.holds(c, m) && m.Membership.covers(p) && !m.hasUnapprovedDisk()
}

// CheckPoolCovers refuses a holder a plan that goes beyond the pool's approval. p may be nil.
func (s *State) CheckPoolCovers(m *Machine, p *wire.Plan, c Command) error {
	if p == nil || !m.isPooled() || c.isUnrestricted() || s.IsHoldersWork(p, c) {
		return nil
	}
	return refuse(Forbidden, "the approval of pool %s does not cover the disks of machine %s; ask an admin to run lpmos pool approve %[1]s", m.Membership.Pool, m.Name)
}

// signWork is sign for an install or an erase, which may be a holder's.
func (s *State) signWork(a *candidate, whySecond string, c Command) error {
	if err := s.CheckPoolCovers(a.machine, a.consent.Plan, c); err != nil {
		return err
	}
	if !s.IsHoldersWork(a.consent.Plan, c) {
		return s.sign(a, whySecond, c)
	}
	if err := s.sign(a, "", c); err != nil {
		return err
	}
	a.consent.Approval.Pool = a.machine.Membership.Pool
	return nil
}
