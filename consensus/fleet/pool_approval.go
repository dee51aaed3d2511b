package fleet

import (
	"cmp"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// An admin approves a member by the plan that would erase it, past the same guards and policy as any erase. What
// lasts of that plan is its disks, since what they hold is the holders' own business from then on.

// ApprovePool approves members of a pool, all or none. The HasData of a plan says that the admin knows that the
// machine is erased at once.
type ApprovePool struct {
	Name    string
	Plans   []BatchPlan
	Confirm int  // as in CreateBatch
	OverCap bool `json:",omitempty"`
}

// NeedsPoolApproval reports whether a member lacks an approval for the disks that it has.
func (m *Machine) NeedsPoolApproval() bool {
	in := m.Membership
	if in.Approval == nil {
		return true
	}
	isGone := func(id wire.DiskID) bool { return !planning.HasDisk(m.Inventory.Disks, id) }
	return slices.ContainsFunc(in.Disks, isGone) || m.hasUnapprovedDisk()
}

func (m *Machine) hasUnapprovedDisk() bool {
	in := m.Membership
	isNew := func(d wire.Disk) bool {
		return !d.ReadOnly && !slices.Contains(in.Disks, d.ID()) && !slices.Contains(in.Spared, d.ID())
	}
	return slices.ContainsFunc(m.Inventory.Disks, isNew)
}

// covers reports whether the pool's approval has every disk that the plan writes to. p may be nil.
func (in *Membership) covers(p *wire.Plan) bool {
	if in.Approval == nil || p == nil {
		return false
	}
	written := p.Disks()
	for _, d := range p.Relabel {
		written = append(written, d.PlanDisk)
	}
	return !slices.ContainsFunc(written, func(d wire.PlanDisk) bool { return !slices.Contains(in.Disks, d.DiskID) })
}

// DraftMember returns a task that is never stored, with the plan by which a member is approved.
func (s *State) DraftMember(m *Machine) *Task {
	t := &Task{MachineID: m.ID, Status: wire.StatusPendingApproval, Spec: s.eraseSpecOf(m)}
	t.FirstApproval, t.Restart = m.Membership.FirstApproval, s.IsErasedOnApproval(m)
	s.replan(t, m)
	return t
}

// CheckPoolMethod refuses a new erase method that an approved member does not support, since its next return would be
// stuck. It asks the planner, so call it before proposing.
func (s *State) CheckPoolMethod(p MachinePool) error {
	old := s.machinePools[p.Name]
	if old == nil || old.Erase == p.Erase || p.Erase != wire.ErasePurge {
		return nil
	}
	for _, m := range s.Members(old) {
		if !m.isPooled() || !slices.Contains(p.Machines, m.ID) {
			continue
		}
		t := &Task{MachineID: m.ID, Status: wire.StatusPendingApproval, Spec: SpecOf(Settings{Erase: p.Erase})}
		s.replan(t, m)
		if t.Plan == nil {
			return conflictIn("erase", "pool %s must keep erase method %s because machine %s cannot be purged: %s. "+
				"To remove the machine, run lpmos pool set %[1]s --remove %[3]s", p.Name, old.Erase, m.Name, t.Problem)
		}
	}
	return nil
}

func (s *State) eraseSpecOf(m *Machine) Spec {
	return SpecOf(Settings{Erase: s.machinePools[m.Membership.Pool].Erase})
}

// IsUsed reports whether anything shows that the machine's own disks have been written to since they were empty.
func (m *Machine) IsUsed() bool {
	holdsData := func(d wire.Disk) bool { return isRecognised(d.Contents) && !d.ReadOnly && !planning.Remote(d) }
	return m.Installed != nil || m.Unfinished || m.WrittenBy != "" || slices.ContainsFunc(m.Inventory.Disks, holdsData)
}

// CheckMember says why a member cannot be approved now.
func (s *State) CheckMember(m *Machine) error {
	t := s.OpenTask(m)
	isOwn := t == nil || m.PoolState() == PoolHeld || m.PoolState() == PoolReturning && t.Status != wire.StatusInstalling
	if !isOwn {
		return s.errBusy(m.Name, t)
	}
	return cmp.Or(m.CheckIdentity(), s.erasable(m, "approved for"))
}

func (b ApprovePool) askForPlans(s *State, _ Command) {
	for _, row := range b.Plans {
		if m := s.machines[row.MachineID]; m.PoolState() != "" {
			s.DraftMember(m)
		}
	}
}

func (b ApprovePool) apply(s *State, c Command) (any, error) {
	p := s.machinePools[b.Name]
	if p == nil {
		return nil, NoPool(b.Name)
	}
	if err := CheckPlans(b.Plans, b.Confirm); err != nil {
		return nil, err
	}
	whySecond := s.SecondNeeded(max(len(b.Plans), s.AwaitingSecond(p, c.At)), c.At)
	if b.OverCap {
		if err := s.checkOverCap(c); err != nil {
			return nil, err
		}
		whySecond = ""
	}
	var signed []*candidate
	for _, row := range b.Plans {
		a, err := s.memberCandidate(p, row)
		if err != nil {
			return nil, err
		}
		if err := s.sign(a, whySecond, c); err != nil {
			return nil, err
		}
		signed = append(signed, a)
	}
	for _, a := range signed {
		s.storeMember(a, b.OverCap, c)
	}
	return nil, nil
}

// AwaitingSecond counts the members that one of two people has approved. As in a batch, they count toward the cap.
func (s *State) AwaitingSecond(p *MachinePool, at time.Time) (n int) {
	for _, m := range s.Members(p) {
		if first := m.Membership.FirstApproval; first != nil && !first.Lapsed(at) {
			n++
		}
	}
	return n
}

func (s *State) memberCandidate(p *MachinePool, row BatchPlan) (*candidate, error) {
	if !slices.Contains(p.Machines, row.MachineID) {
		return nil, invalid("plans", "machine %.70s is not in pool %s", row.MachineID, p.Name)
	}
	m := s.machines[row.MachineID]
	if s.IsErasedOnApproval(m) && !row.HasData {
		return nil, refuse(Precondition, "machine %s would be shut down and erased immediately, which was not confirmed (has_data); review it again", m.Name)
	}
	row.HasData = true // whatever else is on the disks stays for now
	a := s.candidateOf(s.DraftMember(m), Decision{PlanHash: row.PlanHash})
	a.subject, a.row = "pool "+p.Name, &row
	return a, cmp.Or(s.CheckMember(m), s.checkGuards(a))
}

func (s *State) storeMember(a *candidate, overCap bool, c Command) {
	m, plan, approval := a.machine.memberCopy(), a.consent.Plan, a.consent.Approval
	erases := approval != nil && s.IsErasedOnApproval(m)
	in, approvers := m.Membership, []string{c.Actor}
	in.FirstApproval = a.consent.FirstApproval
	if approval != nil {
		approval.ExpiresAt, approvers = time.Time{}, approval.approvers()
		in.Approval, in.Disks, in.Spared, in.NotReached = approval, diskIDsOf(plan.Disks()), diskIDsOf(plan.Untouched), len(plan.Erasure.NotReached)
		s.countApprovals(1, c.At)
		if in.State == PoolListed {
			in.State = PoolFree
			m.HoldersData = m.HoldersData && erases // it may have been certified outside the pool
		}
	}
	s.putMachine(m, EventMachine)
	s.record(c, audit.Record{Machine: m.ID, Serial: m.IDs.Serial, Disks: plan.DiskNames(), PlanHash: a.consent.PlanHash},
		audit.Fact{Kind: "policy.pool_approved", Args: audit.Args{"approvers": approvers, "pool": in.Pool, "machine": m.Name,
			"disks": plan.DiskNames(), "erases": erases, "needs_second": approval == nil, "over_cap": overCap, "token_owner": s.tokenOwner(c)}})
	if erases {
		s.beginReturn(m, c)
	}
}

func diskIDsOf(disks []wire.PlanDisk) (ids []wire.DiskID) {
	for _, d := range disks {
		ids = append(ids, d.DiskID)
	}
	return ids
}

// endPoolApprovals follows a restore. Any machine may have been handed out since the backup, so none is handed
// out or erased again until an admin has looked at it.
func (s *State) endPoolApprovals() {
	for _, p := range s.MachinePools() {
		for _, old := range s.Members(p) {
			m := old.memberCopy()
			m.Membership.Approval, m.Membership.FirstApproval, m.HoldersData = nil, nil, true
			m.forgetWarning()
			s.putMachine(m, EventMachine)
		}
	}
}
