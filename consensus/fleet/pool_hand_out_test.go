package fleet

import (
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

func TestOnlyAnIdleUnusedMemberIsAllocated(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		reason string
		change func(*Machine)
	}{
		"unapproved":     {"admin approval", func(m *Machine) { m.Membership.Approval = nil }},
		"protected":      {"protected", func(m *Machine) { m.Protected = true }},
		"out of service": {"out of service", func(m *Machine) { m.OutOfService = "fan" }},
		"ID conflict":    {"ID conflict", func(m *Machine) { m.IDConflict = "a twin" }},
		"one-time boot":  {"is scheduled to boot", func(m *Machine) { m.NextBoot = &NextBoot{} }},
		"every boot":     {"every time", func(m *Machine) { m.EveryBoot = &EveryBoot{} }},
		"holder's data":  {"written", func(m *Machine) { m.HoldersData = true }},
		"installed":      {"written", func(m *Machine) { m.Installed = &Installed{} }},
		"half installed": {"written", func(m *Machine) { m.Unfinished = true }},
		"installer":      {"written", func(m *Machine) { m.WrittenBy = "d-i" }},
		"data":           {"written", func(m *Machine) { m.Inventory.Disks[0] = withDebian(sda()) }},
	} {
		r := memberIn(t, PoolFree)
		test.change(r.machine("m1"))
		wantReason(t, name, r.machine("m1").CheckHandOut(nil), test.reason)
		r.refused(Conflict, allocation("a1", time.Time{}))
	}
	m := memberIn(t, PoolFree).machine("m1")
	wantReason(t, "open task", m.CheckHandOut(&Task{Status: wire.StatusReady}), "has open task")
	wantReason(t, "finished task", m.CheckHandOut(&Task{Status: wire.StatusCancelled}), "")

	readOnly, remote := withDebian(sda()), withDebian(offering("LUN", wire.EraseOffer{Remote: true}))
	readOnly.ReadOnly = true
	m.Inventory.Disks = []wire.Disk{readOnly, remote}
	wantSame(t, "read-only and remote data count as use", m.IsUsed(), false)
}

func TestAllocationRequestsAreValidated(t *testing.T) {
	t.Parallel()
	r := memberIn(t, PoolFree)
	r.must(clearingPool("other"))
	for _, test := range []struct {
		reason string
		change func(*Allocate)
	}{
		{"between 1 and", func(b *Allocate) { b.Count = 0 }},
		{"between 1 and", func(b *Allocate) { b.Count = MaxBatch + 1 }},
		{"a purpose", func(b *Allocate) { b.Purpose = "" }},
		{"a purpose", func(b *Allocate) { b.Purpose = strings.Repeat("x", maxRecordText+1) }},
		{"an ID and a key", func(b *Allocate) { b.ID = "" }},
		{"an ID and a key", func(b *Allocate) { b.Key = "" }},
		{"in the future", func(b *Allocate) { b.Until = r.at }},
		{"limits allocations", func(b *Allocate) { b.Until = r.at.Add(MaxAllocation + time.Hour) }},
		{"not in group", func(b *Allocate) { b.Group = "blue" }},
		{"1 machine short", func(b *Allocate) { b.Pool = "other" }},
		{"1 machine short", func(b *Allocate) { b.Count, b.Candidates = 2, []string{"m1", "m1", "gone"} }},
	} {
		b := allocation("a1", time.Time{})
		test.change(&b)
		r.answers(redToken, b, test.reason)
		r.is(PoolFree)
	}
}

func TestAnAllocationRepeatsOnlyForItsKeyAndHolder(t *testing.T) {
	t.Parallel()
	r := memberIn(t, PoolHeld)
	r.wantAuditArgs("allocation.made", audit.Args{"holder": "red", "group": true, "until": ""})
	r.ignores(ExpireAllocation{"m1"})
	again := allocation("a2", time.Time{})
	r.ask(blueToken, Conflict, again)
	again.Group = "red"
	r.ask(redToken, "", again)
	wantSame(t, "ID after a repeat", r.machine("m1").Allocation().ID, "a1")
	again.TakeOver = true
	r.ask(firstAdmin, "", again)
	wantSame(t, "ID after a takeover", r.machine("m1").Allocation().ID, "a2")
	again.Key = "other"
	r.ask(redToken, Conflict, again)
	r.must(PutCluster{Cluster{ID: "c"}}, RaiseEpoch{Reason: "restored"})
	r.answers(redToken, allocation("a3", time.Time{}), "may have been reallocated")
	r.answers(blueToken, create("t1"), "is allocated to group red")
}

func TestAnAllocationExpiresWhenAskedOrAtThePoolsLimit(t *testing.T) {
	t.Parallel()
	r := memberIn(t, PoolFree)
	limited := clearingPool("lab", "m1")
	limited.Pool.Longest = 8 * time.Hour
	r.must(limited)
	r.ask(firstAdmin, "", allocation("a1", time.Time{}))
	wantSame(t, "default expiry", r.machine("m1").Allocation().Until, r.at.Add(8*time.Hour))
	r.wantAuditArgs("allocation.made", audit.Args{"holder": "ann", "group": false})
	wantSame(t, "the audit has the expiry", r.auditOfKind("allocation.made")[0]["until"] != nil, true)
	r.refused(Invalid, ExtendAllocation{MachineID: "m1", Until: r.at.Add(9 * time.Hour)})
	until := r.at.Add(4 * time.Hour)
	r.must(ExtendAllocation{MachineID: "m1", Until: until})
	r.at = until.Add(-50 * time.Minute)
	r.must(ExpireAllocation{"m1"})
	m := r.machine("m1")
	wantSame(t, "expiry after a timely warning", m.Allocation().Until, until)
	wantSame(t, "due", m.ExpiryIsDue(until), true)
	m.Membership.Approval = nil
	wantSame(t, "due without the pool's approval", m.ExpiryIsDue(until), false)
}

func TestHoldersAreUsersByIDAndGroupsByName(t *testing.T) {
	t.Parallel()
	ann := Holder{Name: "ann", UserID: "u1"}
	wantSame(t, "renamed user", ann.Is(Holder{Name: "anne", UserID: "u1"}), true)
	wantSame(t, "new user of that name", ann.Is(Holder{Name: "ann", UserID: "u2"}), false)
	wantSame(t, "group of that name", Holder{Name: "ann"}.Is(ann), false)
	wantSame(t, "name", ann.String(), "ann")

	r := rigAt(t, Level)
	r.must(user("ann", people.Admin))
	u := r.s.UserByName("ann")
	c := Command{Actor: "ann", ActorID: u.ID}
	wantSame(t, "local user", r.s.HoldersOf(c), []Holder{{"ann", u.ID}})
	u.Identity = &people.Identity{Groups: []string{"red"}}
	wantSame(t, "SSO user", r.s.HoldersOf(c), []Holder{{"ann", u.ID}, {Name: "red"}})
}

func TestOperatorsUseOnlyUnpooledMachinesAndTheirOwn(t *testing.T) {
	t.Parallel()
	for state, reason := range map[PoolState]string{
		PoolListed: "", PoolFree: "not allocated to you", PoolHeld: "is allocated to", PoolReturning: "not allocated to you",
	} {
		r := memberIn(t, state)
		r.must(create("t1"))
		r.answers(blueToken, r.approve("t1"), reason)
	}
	r := newPoolRig(t)
	r.must(create("t0"), CancelTask{TaskID: "t0"})
	r.handOut(time.Time{})
	r.answers(redToken, RetryTask{TaskID: "t0"}, "previous holder")
	r.must(create("t1"), ReturnMachine{MachineID: "m1"}, DeleteMachinePool{"lab"})
	r.answers(blueToken, DeleteTask{TaskID: "t1"}, "previous holder")
	wantReason(t, "admin", r.s.checkTaskUse(r.task("t1"), actingAs(firstAdmin)), "")
}

func TestAHoldersBatchIsTheirsUntilItEnds(t *testing.T) {
	t.Parallel()
	r := memberIn(t, PoolHeld)
	r.must(rackReport(0, disk("B", 100)), PutPolicy{ApprovalCap: 1, ApprovalWindow: time.Hour, SecondApprover: SecondAlways})
	b := r.reviewed("b", 2)
	r.ask(redToken, "", b)
	r.wantSummary("2 machines: 1 installing, 1 skipped")
	_, counted := r.s.Allowance(r.at)
	wantSame(t, "approvals that count", counted, 1)
	cancel := DecideBatch{ID: "b", Action: BatchCancel}
	r.ask(blueToken, Forbidden, cancel)
	r.answers(blueToken, DecideBatch{ID: "b", Action: BatchApprove, Plans: b.Plans[1:], Confirm: 1}, "not waiting")
	r.writeDisk("b-1", nil)
	r.ask(blueToken, Forbidden, cancel)
	r.ask(redToken, "", cancel)
	r.ask(blueToken, "", cancel)
	r.s.Batch("b").Roll = &Roll{Turns: []Turn{{Stage: TurnWaiting}, {Stage: TurnProbing}}}
	r.ask(blueToken, Forbidden, cancel)
}

func TestARefusalSaysIfTheHolderWasRemoved(t *testing.T) {
	t.Parallel()
	r := memberIn(t, PoolHeld)
	r.must(user("eve", people.Admin))
	for id, reason := range map[string]string{
		"gone": "allocated to deleted user eve", people.LocalName: "allocated to eve", r.s.UserByName("eve").ID: "allocated to eve",
	} {
		r.machine("m1").Allocation().Holder = Holder{Name: "eve", UserID: id}
		r.answers(blueToken, create("t1"), reason)
	}
}

func TestANewHolderInheritsNoBootRequest(t *testing.T) {
	t.Parallel()
	r := memberIn(t, PoolHeld)
	r.must(live(), ask(live().Profile.Name), ReassignMachine{MachineID: "m1", ID: "a2", Holder: Holder{Name: "blue"}, Purpose: "tests"})
	wantSame(t, "one-time boot", r.machine("m1").NextBoot, nil)
}

func TestAPreviewShowsAUsedMemberAsFree(t *testing.T) {
	t.Parallel()
	r := memberIn(t, PoolHeld)
	r.must(currentReport("b2", withDebian(sda())))
	m := r.machine("m1")
	wantReason(t, "preview", m.AsIfFree().CheckHandOut(nil), "")
	wantSame(t, "the machine itself is used", m.IsUsed(), true)
	m.Inventory = nil
	wantSame(t, "without a report", m.AsIfFree().PoolState(), PoolFree)
}

func TestAnExpiredAllocationIsRescuedOnlyWithIntactDisks(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		reason string
		change func(*Machine, *Task)
	}{
		{"", func(m *Machine, _ *Task) { m.Erased = &Erased{} }}, // before the allocation
		{"", func(m *Machine, _ *Task) { m.Unfinished = true }},  // by the holder's own install
		{"erasing has already started", func(m *Machine, _ *Task) { m.Unfinished, m.HalfErased = true, true }},
		{"erasing has already started", func(_ *Machine, task *Task) { task.Status = wire.StatusInstalling }},
		{"nothing to extend", func(m *Machine, _ *Task) { m.Membership.Allocation = nil }},
	} {
		r := newPoolRig(t)
		r.handOut(r.at.Add(time.Hour))
		for range 2 { // the warning, then the expiry
			r.at = r.at.Add(time.Hour)
			r.must(ExpireAllocation{"m1"})
		}
		r.must(EraseReturned{"m1", "e1"})
		test.change(r.machine("m1"), r.task("e1"))
		r.answers(firstAdmin, ExtendAllocation{MachineID: "m1"}, test.reason)
	}
}

func TestAConfirmationIsCheckedForEveryMachine(t *testing.T) {
	t.Parallel()
	r := memberIn(t, PoolFree)
	r.must(rackReport(2, disk("B", 100)))
	confirmed := Command{Shown: r.s.Revision()}
	r.ask(redToken, "", allocation("a1", time.Time{}))
	wantError(t, r.s.checkAllShown(confirmed, "gone", "m2", "m1"), "was allocated to group red")
}
