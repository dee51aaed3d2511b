package fleet

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

func clearingPool(name string, machines ...string) PutMachinePool {
	return PutMachinePool{MachinePool{Name: name, Erase: wire.EraseClear, Machines: machines}}
}

// memberIn returns a rig whose machine m1 has reached the state. Its holder is redToken.
func memberIn(t *testing.T, state PoolState) poolRig {
	r := newPoolRig(t)
	switch state {
	case PoolFree:
		r.ask(firstAdmin, "", r.approval(false))
	case PoolHeld:
		r.handOut(time.Time{})
	case PoolReturning:
		r.handOut(time.Time{})
		r.ask(redToken, "", ReturnMachine{MachineID: "m1"})
	}
	r.is(state)
	return r
}

func TestPoolSettingsAreValidated(t *testing.T) {
	t.Parallel()
	r := newPoolRig(t)
	var tooMany []string
	for i := range MaxBatch + 1 {
		tooMany = append(tooMany, fmt.Sprint("x", i))
	}
	r.answers(firstAdmin, clearingPool("No Name"), "pool name")
	r.answers(firstAdmin, clearingPool("ci", tooMany...), "at most 1000 machines")
	r.answers(firstAdmin, clearingPool("ci", "m9"), "machine m9 not found")
	r.answers(firstAdmin, clearingPool("ci", "m1"), "is in pool lab")
	r.answers(firstAdmin, PutMachinePool{MachinePool{Name: "ci", Erase: wire.EraseQuick}}, "clear or purge")
	for longest, reason := range map[time.Duration]string{-1: "ten years", MaxAllocation: "", MaxAllocation + 1: "ten years"} {
		r.answers(firstAdmin, PutMachinePool{MachinePool{Name: "ci", Erase: wire.ErasePurge, Longest: longest}}, reason)
	}
	for i := range maxMachinePools - 2 {
		r.must(clearingPool(fmt.Sprint("p", i)))
	}
	r.refused(Conflict, clearingPool("extra"))
	r.ignores(clearingPool("lab", "m1", "m1"))
}

func TestPoolCommandsRefuseUnknownNames(t *testing.T) {
	t.Parallel()
	r := newPoolRig(t)
	for _, b := range []Body{DeleteMachinePool{"x"}, ApprovePool{Name: "x"}, Allocate{Pool: "x"},
		ReturnMachine{MachineID: "x"}, ExtendAllocation{MachineID: "x"}} {
		r.refused(NotFound, b)
	}
	r.ask(redToken, NotFound, CancelTask{TaskID: "x"})
	r.ask(redToken, NotFound, DecideBatch{ID: "x", Action: BatchCancel})
	r.refused(Invalid, ApprovePool{Name: "lab"})
	r.refused(Invalid, ApprovePool{Name: "lab", Plans: []BatchPlan{{MachineID: "x"}}})
	r.refused(Conflict, ReturnMachine{MachineID: "m1"})
	r.refused(Conflict, ExtendAllocation{MachineID: "m1"})
	r.ignores(ExpireAllocation{"x"}, ExpireAllocation{"m1"}, EraseReturned{"x", "e1"}, EraseReturned{"m1", "e1"})
}

func TestAMemberCannotLeaveWhileItIsHeldOrErased(t *testing.T) {
	t.Parallel()
	r := memberIn(t, PoolHeld)
	r.must(rackReport(2, disk("B", 100)), clearingPool("lab", "m1", "m2"))
	r.is(PoolHeld)
	r.answers(firstAdmin, clearingPool("lab", "m2"), "allocated to group red")
	r.must(ReturnMachine{MachineID: "m1"}, EraseReturned{"m1", "e1"})
	r.answers(firstAdmin, DeleteMachinePool{"lab"}, "is being erased")
	r.must(CancelTask{TaskID: "e1"}, create("t1"), DeleteMachinePool{"lab"})
	r.is("")
}

func TestASnapshotWithAnInconsistentPoolIsRefused(t *testing.T) {
	t.Parallel()
	for _, in := range []*Membership{nil, {Pool: "other", State: PoolFree}, {Pool: "lab", State: PoolHeld}} {
		r := memberIn(t, PoolHeld)
		r.reloadSnapshot()
		r.machine("m1").Membership = in
		_, err := Restore(bytes.NewReader(snapshotOf(t, r.s)))
		wantError(t, err, "not a member")
	}
	memberIn(t, PoolFree).reloadSnapshot()
}

func TestABusyMemberIsApprovedOnlyIfTheWorkBelongsToThePool(t *testing.T) {
	t.Parallel()
	for state, want := range map[PoolState]struct{ waiting, writing Code }{
		PoolListed: {Conflict, Conflict}, PoolFree: {Conflict, Conflict}, PoolHeld: {}, PoolReturning: {"", Conflict},
	} {
		r := memberIn(t, state)
		r.must(create("t1"))
		wantSame(t, string(state)+", waiting", ErrorCode(r.s.CheckMember(r.machine("m1"))), want.waiting)
		r.must(r.approve("t1"), r.start("t1"))
		wantSame(t, string(state)+", writing", ErrorCode(r.s.CheckMember(r.machine("m1"))), want.writing)
	}
}

func TestPoolApprovalsCountTowardTheCap(t *testing.T) {
	t.Parallel()
	r := newPoolRig(t, withDebian(sda()))
	r.must(PutPolicy{ApprovalCap: 1, ApprovalWindow: time.Hour, SecondApprover: SecondOverCap})
	r.s.countApprovals(1, r.at)
	approval := approvalOfMember(r.s, r.machine("m1"), true)
	r.ask(firstAdmin, "", approval)
	r.is(PoolListed)
	r.wantAuditArgs("policy.pool_approved", audit.Args{"needs_second": true, "erases": false})
	wantSame(t, "waiting now", r.s.AwaitingSecond(r.s.MachinePool("lab"), r.at), 1)
	wantSame(t, "waiting after expiry", r.s.AwaitingSecond(r.s.MachinePool("lab"), r.at.Add(2*time.Hour)), 0)
	approval.OverCap = true
	r.answers(blueToken, approval, "only an admin")
	r.ask(firstAdmin, "", approval)
	r.is(PoolReturning)
	r.wantAuditArgs("policy.pool_approved", audit.Args{"needs_second": false, "erases": true})
}

func TestAPoolApprovalCoversOnlyItsDisks(t *testing.T) {
	t.Parallel()
	r := memberIn(t, PoolHeld)
	extra := disk("B", 500)
	m := r.machine("m1")
	other := &wire.Plan{MachineID: "m1", Erase: wire.PlanDisk{DiskID: extra.ID()}}
	wantReason(t, "other disk", r.s.CheckPoolCovers(m, other, actingAs(redToken)), "does not cover")
	wantReason(t, "no plan", r.s.CheckPoolCovers(m, nil, actingAs(redToken)), "")
	wantSame(t, "no plan is the holder's work", r.s.IsHoldersWork(nil, actingAs(redToken)), false)

	r.must(currentReport("b2", sda(), disk("CD", 1, func(d *wire.Disk) { d.ReadOnly = true })))
	wantSame(t, "a read-only disk needs approval", r.machine("m1").NeedsPoolApproval(), false)
	r.must(currentReport("b3", sda(), extra))
	wantSame(t, "a new disk needs approval", r.machine("m1").NeedsPoolApproval(), true)
	r.ask(redToken, "", create("t1"))
	r.answers(redToken, r.approve("t1"), "does not cover")
	r.ask(firstAdmin, "", r.approve("t1"))
	r.machine("m1").Membership.Spared = []wire.DiskID{extra.ID()}
	wantSame(t, "a spared disk needs approval", r.machine("m1").NeedsPoolApproval(), false)
}

func TestTheEraseOfAReturnWaitsUntilNothingIsInItsWay(t *testing.T) {
	t.Parallel()
	for name, obstacle := range map[string][]Body{
		"protected":     {ProtectMachine{MachineID: "m1", Protected: true}},
		"another task":  {create("t1")},
		"one-time boot": {live(), ask(live().Profile.Name)},
		"restored":      {PutCluster{Cluster{ID: "c"}}, RaiseEpoch{Reason: "restored"}},
		"cancelled":     {EraseReturned{"m1", "e0"}, CancelTask{TaskID: "e0"}},
	} {
		t.Run(name, func(t *testing.T) {
			r := memberIn(t, PoolReturning)
			r.must(obstacle...)
			r.ignores(EraseReturned{"m1", "e1"})
		})
	}
	memberIn(t, PoolHeld).ignores(EraseReturned{"m1", "e1"})
}

func TestAReturnUndoesTheHoldersRequestsOnce(t *testing.T) {
	t.Parallel()
	r := memberIn(t, PoolHeld)
	r.must(create("t1"))
	r.install("t1")
	back := ReturnMachine{MachineID: "m1", AllocationID: "a1"}
	r.must(live(), ask(live().Profile.Name), back)
	wantSame(t, "name", r.machine("m1").Name, "ser1")
	wantSame(t, "one-time boot", r.machine("m1").NextBoot, nil)
	r.refused(Invalid, EraseReturned{"m1", ""})
	r.refused(Invalid, EraseReturned{"m1", "t1"})
	r.must(EraseReturned{"m1", "e1"})
	r.ignores(back)
	r.must(ReturnMachine{MachineID: "m1"})
	wantSame(t, "erase that an admin started over", r.task("e1").Status, wire.StatusCancelled)
	r.must(EraseReturned{"m1", "e2"}, currentReport("b2"))
	r.must(r.start("e2"))
	r.ignores(ReturnMachine{MachineID: "m1"})
}

func TestAReturnedMachineDoesNotTakeANameInUse(t *testing.T) {
	t.Parallel()
	r := memberIn(t, PoolHeld)
	r.must(rackReport(2, disk("B", 100)))
	r.machine("m1").Allocation().FormerName = "ser2"
	r.must(ReturnMachine{MachineID: "m1"})
	wantSame(t, "name", r.machine("m1").Name, "ser1")
}

func TestAPoolApprovesOnlyTheEraseOfAReturn(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*Machine, *Task){
		"unchanged":    func(*Machine, *Task) {},
		"another task": func(_ *Machine, task *Task) { task.ID = "t2" },
		"needs review": func(_ *Machine, task *Task) { task.Status = wire.StatusNeedsReview },
		"no plan":      func(_ *Machine, task *Task) { task.Plan = nil },
		"ID conflict":  func(m *Machine, _ *Task) { m.IDConflict = "a twin" },
		"restored":     func(m *Machine, _ *Task) { m.Membership.Approval = nil },
	} {
		r := memberIn(t, PoolReturning)
		r.must(EraseReturned{"m1", "e1"})
		m := r.machine("m1")
		task := r.s.DraftMember(m)
		task.ID = "e1"
		change(m, task)
		r.s.approveReturn(task, m, Command{At: r.at})
		wantSame(t, name+": approved", task.Approval != nil, name == "unchanged")
	}
}

func TestABlankMemberIsErasedUnlessItIsKnownToBeUnused(t *testing.T) {
	t.Parallel()
	r := newPoolRig(t)
	r.must(LeaveAgent{SessionHash: "s-b1"})
	m := r.machine("m1")
	wantSame(t, "running something", r.s.IsErasedOnApproval(m), true)
	m.Power.State = PowerOff
	wantSame(t, "off", r.s.IsErasedOnApproval(m), false)
	m.Inventory = nil
	wantSame(t, "never reported", r.s.IsErasedOnApproval(m), true)

	certified := clearedAt(t, Level)
	wantSame(t, "a disk added after an erase is clean", certified.s.isClean(certified.machine("m1"), disk("C", 1)), false)
	other := &Machine{Sampled: true, ID: "m2", Inventory: &wire.Inventory{Disks: []wire.Disk{sda()}}}
	wantSame(t, "a new disk beside a moved one is clean", certified.s.isClean(other, disk("C", 1)), true)
	wantSame(t, "certificate of a machine with a moved disk", certified.s.latestCertificate(other), nil)
}

func TestOnlyAChangeToPurgeNeedsSupportingDisks(t *testing.T) {
	t.Parallel()
	purge := MachinePool{Name: "lab", Erase: wire.ErasePurge, Machines: []string{"m1"}}
	wantReason(t, "new pool", NewState().CheckPoolMethod(purge), "")
	r := newPoolRig(t, sanitizing("A"))
	r.must(r.approval(false))
	wantReason(t, "supported", r.s.CheckPoolMethod(purge), "")
	r = memberIn(t, PoolFree)
	wantReason(t, "unsupported", r.s.CheckPoolMethod(purge), "cannot be purged")
	r.must(PutMachinePool{purge})
	wantReason(t, "unchanged", r.s.CheckPoolMethod(purge), "")
}

func TestAMachineThatIsOutOfServiceCanBeReturned(t *testing.T) {
	t.Parallel()
	r := memberIn(t, PoolHeld)
	r.must(outOfService("fan"))
	r.ask(redToken, "", ReturnMachine{MachineID: "m1"})
	r.is(PoolReturning)
	r.ignores(EraseReturned{"m1", "e1"})
}
