package fleet

import (
	"cmp"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// A returned machine gets an ordinary erase task. The pool's approval is applied to the plan only after a fresh agent
// report, because the holder may have changed anything. The erase certificate then frees the machine.

type (
	// ReturnMachine takes a machine from its holder. An admin can also have a member erased that nobody holds.
	ReturnMachine struct {
		MachineID string
		// AllocationID, if set, keeps the command from ending a later allocation than the one that was seen.
		AllocationID string `json:",omitempty"`
	}

	// EraseReturned creates the task of a return, if that is due. It is apart because the rules cannot make up an id.
	EraseReturned struct{ MachineID, TaskID string }
)

func (b ReturnMachine) apply(s *State, c Command) (any, error) {
	m := s.machines[b.MachineID]
	if m == nil {
		return nil, refuse(NotFound, "machine %.70s not found", b.MachineID)
	}
	if !m.isPooled() {
		return nil, refuse(Conflict, "machine %s was not allocated from a pool; to erase it, run lpmos erase %[1]s", m.Name)
	}
	last := cmp.Or(m.Membership.Allocation, &Allocation{})
	if b.AllocationID != "" && b.AllocationID != last.ID {
		return nil, refuse(Precondition, "that allocation of machine %s has already ended; nothing was changed", m.Name)
	}
	if m.PoolState() == PoolReturning && (b.AllocationID != "" || s.OpenTask(m).IsErasing()) {
		return nil, nil // a repeat
	}
	if err := cmp.Or(s.CheckUse(m, c), m.checkNotProtected()); err != nil {
		return nil, err
	}
	s.recordAllocation(c, m, audit.Fact{Kind: "allocation.returned"})
	s.beginReturn(m, c)
	return nil, nil
}

func (m *Machine) checkNotProtected() error {
	if !m.Protected {
		return nil
	}
	return erasableAtLevel11(m, "erased on")
}

// beginReturn ends all that was asked for the machine, and gives it its own name.
func (s *State) beginReturn(old *Machine, c Command) {
	by := cmp.Or(c.Actor, "pool "+old.Membership.Pool)
	if t := s.OpenTask(old); t != nil {
		s.cancel(t.clone(), by, c)
		if t.InstallerRuns() {
			old = s.machines[old.ID]
		}
	}
	if old.NextBoot != nil {
		old = s.dropBoot(old, c, by, audit.Fact{Kind: "boot.cancelled", Args: audit.Args{"profile": old.NextBoot.Profile}})
	}
	m := old.memberCopy()
	if s.named(m.OwnName()) == nil {
		m.Name = m.OwnName()
	}
	m.EveryBoot, m.HoldersData = nil, true
	m.Membership.State, m.Membership.EraseTask = PoolReturning, ""
	s.putMachine(m, EventMachine)
	s.dropHolderSecrets(m.ID)
}

// postponeReturn cancels the erase of a return that has not started, and reports whether t was one. The erase is due
// again once the machine is neither protected nor out of service. t may be nil.
func (s *State) postponeReturn(t *Task, c Command) bool {
	if s.level < LevelHosts || t == nil || !t.Open() || t.IsErasing() {
		return false
	}
	old := s.machines[t.MachineID]
	if old.PoolState() != PoolReturning || old.Membership.EraseTask != t.ID {
		return false
	}
	s.cancel(t.clone(), cmp.Or(c.Actor, "pool "+old.Membership.Pool), c)
	m := old.memberCopy()
	m.Membership.EraseTask = ""
	s.putMachine(m, EventMachine)
	return true
}

// EraseIsDue reports whether EraseReturned would do anything to the machine, which may be nil.
func (s *State) EraseIsDue(m *Machine) bool {
	if m.PoolState() != PoolReturning || m.Membership.EraseTask != "" || m.Membership.Approval == nil {
		return false
	}
	_, full := s.CheckRoom(1, s.eraseSpecOf(m))
	return full == nil && !m.IsPutAside() && m.NextBoot == nil && s.OpenTask(m) == nil
}

func (b EraseReturned) apply(s *State, c Command) (any, error) {
	if !s.EraseIsDue(s.machines[b.MachineID]) {
		return nil, nil
	}
	if b.TaskID == "" || s.Task(b.TaskID) != nil {
		return nil, invalid("id", "a unique task ID is required")
	}
	m := s.machines[b.MachineID].memberCopy()
	t := newTask(CreateTask{ID: b.TaskID, RegionID: m.RegionID, TargetMAC: m.TargetMAC(), Spec: s.eraseSpecOf(m), Restart: true}, c.At)
	t.MachineID, t.Status = m.ID, wire.StatusReady
	t.InAdvance = m.RunsAgent() // so that the agent is asked for a new report
	s.allowStart(t, ChangeRestart, c)
	m.TaskID, m.Membership.EraseTask = t.ID, t.ID
	m.startOver()
	s.putMachine(m, EventMachine)
	s.putTask(t, EventTaskCreated)
	c.Actor = "pool " + m.Membership.Pool
	s.recordCreated(c, t)
	return nil, nil
}

// approveReturn applies the pool's approval to a newly planned task that erases a returned machine. A plan with disks
// that the approval does not cover waits for a user's approval as usual.
func (s *State) approveReturn(t *Task, m *Machine, c Command) {
	in := m.Membership
	if in == nil || in.EraseTask != t.ID || t.Status != wire.StatusPendingApproval || !in.covers(t.Plan) {
		return
	}
	a := s.candidateOf(t, Decision{PlanHash: t.PlanHash})
	a.row = &BatchPlan{PlanHash: t.PlanHash, HasData: true, Disks: len(t.Plan.Disks())}
	if s.checkGuards(a) != nil {
		return
	}
	approval := *in.Approval
	approval.Pool, approval.PlanHash = in.Pool, t.PlanHash
	approval.At, approval.ExpiresAt = c.At, c.At.Add(s.Policy().ApprovalLife)
	t.Approval, t.FirstApproval = &approval, nil
	t.followApproval("", c.At)
	s.recordApproval(c, t, "")
}
