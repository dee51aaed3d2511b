package fleet

import (
	"cmp"
	"fmt"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

var (
	firstAdmin  = Origin{Name: "ann", ActorID: "u-ann", ActorRole: people.Admin}
	secondAdmin = Origin{Name: "bob", ActorID: "u-bob", ActorRole: people.Admin}
	redToken    = Origin{Name: "token red", ActorID: "u-ann", ActorRole: people.Holder, ByToken: true, TokenName: "red"}
	blueToken   = Origin{Name: "token blue", ActorID: "u-ann", ActorRole: people.Operator, ByToken: true, TokenName: "blue"}
)

// poolRig has machine m1 waiting in its agent, and listed in pool lab.
type poolRig struct{ *rig }

func newPoolRig(t *testing.T, disks ...wire.Disk) poolRig {
	r := poolRig{newRig(t)}
	r.must(RaiseLevel{Level: Level}, debian(), currentReport("b1", disks...), PutMachinePool{MachinePool{Name: "lab", Erase: wire.EraseClear, Machines: []string{"m1"}}})
	return r
}

// ask expects a code, or "" for no refusal.
func (r poolRig) ask(by Origin, want Code, b Body) {
	r.t.Helper()
	c := r.command(b).AskedBy(by)
	_, events, err := r.apply(c)
	if ErrorCode(err) != want || err != nil && len(events) > 0 {
		r.t.Fatalf("%s by %s: %v with %d events, want %q", commandType(b), by.Name, err, len(events), want)
	}
}

func approvalOfMember(s *State, m *Machine, hasData bool) ApprovePool {
	t := s.DraftMember(m)
	row := BatchPlan{MachineID: m.ID, PlanHash: t.PlanHash, HasData: hasData}
	if t.Plan != nil {
		row.Disks = len(t.Plan.Disks())
	}
	return ApprovePool{Name: m.Membership.Pool, Plans: []BatchPlan{row}, Confirm: row.Disks}
}

func (r poolRig) approval(hasData bool) Body { return approvalOfMember(r.s, r.machine("m1"), hasData) }

func allocation(id string, until time.Time) Allocate {
	return Allocate{ID: id, Pool: "lab", Key: "k", Purpose: "tests", Count: 1, Candidates: []string{"m1"}, Until: until}
}

func (r poolRig) handOut(until time.Time) {
	r.ask(firstAdmin, "", r.approval(false))
	r.ask(redToken, "", allocation("a1", until))
}

func (r poolRig) is(want PoolState) {
	r.t.Helper()
	if got := r.machine("m1").PoolState(); got != want {
		r.t.Fatalf("the machine is %s, want %s", got, want)
	}
}

// eraseReturned carries out the erase of a return as far as it is approved.
func (r poolRig) eraseReturned(task string, seen ReportMachine, failure *wire.TaskError) {
	r.must(EraseReturned{MachineID: "m1", TaskID: task}, seen)
	if r.task(task).Status != wire.StatusApproved {
		return
	}
	r.must(r.start(task))
	end := r.finish(task, failure)
	for _, d := range r.task(task).Plan.Disks() {
		end.Disks = append(end.Disks, wire.DiskErasure{Disk: d.DiskID, Command: d.Command, State: wire.EraseDone, Markers: 100})
	}
	r.must(end)
}

func TestAPoolTakesTwoPeopleAndItsHoldersNone(t *testing.T) {
	r := newPoolRig(t)
	r.must(PutPolicy{ApprovalCap: 1, ApprovalWindow: time.Hour, SecondApprover: SecondAlways})
	r.ask(redToken, Forbidden, create("t0"))
	r.ask(firstAdmin, "", r.approval(false))
	r.ask(firstAdmin, Conflict, r.approval(false))
	r.ask(redToken, Conflict, allocation("a1", time.Time{}))
	r.ask(secondAdmin, "", r.approval(false))
	r.ask(redToken, "", allocation("a1", time.Time{}))
	r.ask(redToken, "", create("t1"))
	r.ask(redToken, "", r.approve("t1"))
	if _, counted := r.s.Allowance(r.at); counted != 1 || r.task("t1").Status != wire.StatusApproved {
		t.Errorf("%d approvals count, and the holder's task is %s", counted, r.task("t1").Status)
	}
}

func TestAnotherTeamsTokenIsKeptOut(t *testing.T) {
	r := newPoolRig(t)
	r.handOut(time.Time{})
	r.ask(redToken, "", create("t1"))
	batch := CreateBatch{ID: "b1", Settings: Settings{Image: "debian-12"}, Plans: []BatchPlan{{MachineID: "m1", TaskID: "t3"}}}
	for _, b := range []Body{create("t2"), batch, r.approve("t1"), CancelTask{TaskID: "t1"}, DeleteTask{TaskID: "t1"}, ScanAgain{TaskID: "t1"},
		AskPower{MachineID: "m1", Action: PowerOff}, OpenConsole{MachineID: "m1"}, AskBoot{MachineID: "m1"}, SetEveryBoot{MachineID: "m1"},
		ExtendAllocation{MachineID: "m1"}, ReturnMachine{MachineID: "m1"}, Allocate{Pool: "lab", Group: "red"}} {
		r.ask(blueToken, Forbidden, b)
	}
	r.ask(firstAdmin, Conflict, DeleteMachinePool{Name: "lab"})

	r.ask(redToken, "", ReturnMachine{MachineID: "m1", AllocationID: "a1"})
	r.eraseReturned("t4", currentReport("b2"), nil)
	r.ask(blueToken, Conflict, DeleteMachine{MachineID: "m1"})
	r.ask(blueToken, "", allocation("a2", time.Time{}))
	r.ask(blueToken, Forbidden, RetryTask{TaskID: "t1"}) // which has red's user data
	r.ask(firstAdmin, Precondition, ReturnMachine{MachineID: "m1", AllocationID: "a1"})
}

func TestOnlyAWholeEraseFreesAMachine(t *testing.T) {
	second := wire.Disk{Name: "sdb", Serial: "DISK-B", SizeBytes: 100 * gb, LogicalSector: 512, Transport: "sata"}
	swapped, hidden := second, currentReport("b2", sda(), second)
	swapped.Serial, hidden.Inventory.Unusable = "DISK-C", []string{"DISK-D"}
	for name, c := range map[string]struct {
		seen    ReportMachine
		failure *wire.TaskError
		want    PoolState
		task    wire.Status
	}{
		"all is well":       {currentReport("b2", sda(), second), nil, PoolFree, wire.StatusCompleted},
		"the erase fails":   {currentReport("b2", sda(), second), &wire.TaskError{Code: "write_failed"}, PoolReturning, wire.StatusFailed},
		"a disk is away":    {currentReport("b2", sda()), nil, PoolReturning, wire.StatusCompleted},
		"a disk is another": {currentReport("b2", sda(), swapped), nil, PoolReturning, wire.StatusPendingApproval},
		"a disk is hidden":  {hidden, nil, PoolReturning, wire.StatusCompleted},
	} {
		t.Run(name, func(t *testing.T) {
			r := newPoolRig(t, sda(), second)
			r.handOut(time.Time{})
			r.ask(redToken, "", ReturnMachine{MachineID: "m1"})
			r.eraseReturned("t1", c.seen, c.failure)
			r.is(c.want)
			if got := r.task("t1").Status; got != c.task {
				t.Errorf("its erase is %s", got)
			}
			if c.want == PoolFree {
				return
			}
			r.ask(blueToken, Conflict, allocation("a2", time.Time{}))
			r.ask(firstAdmin, Precondition, r.approval(false))
			r.ask(firstAdmin, "", r.approval(true))
			r.eraseReturned("t2", c.seen, nil)
			if missing := r.machine("m1").MissingDisks; len(missing) > 0 {
				r.is(PoolReturning)
				r.ask(firstAdmin, "", AcceptMissingDisks{"m1", missing})
			}
			r.is(PoolFree)
		})
	}
}

func TestAHolderIsAlwaysWarnedInTime(t *testing.T) {
	r := newPoolRig(t)
	r.handOut(r.at.Add(8 * time.Hour))
	after := func(d time.Duration, warned bool) {
		t.Helper()
		r.at = r.at.Add(d)
		r.must(ExpireAllocation{"m1"}, ExpireAllocation{"m1"})
		r.is(PoolHeld)
		if r.machine("m1").Allocation().Warned != warned {
			t.Fatalf("at %s, that the holder is warned is %v", r.at, !warned)
		}
	}
	after(5*time.Hour, false)
	after(2*time.Hour, true)
	r.must(ProtectMachine{MachineID: "m1", Protected: true})
	after(100*time.Hour, false)
	r.ask(redToken, Conflict, ReturnMachine{MachineID: "m1"})
	r.must(ProtectMachine{MachineID: "m1"})
	after(0, true)
	after(time.Hour, true)
	r.at = r.at.Add(time.Hour)
	r.must(ExpireAllocation{"m1"})
	r.is(PoolReturning)
}

// anyDayTwoBody draws a command about a pool, a roll, a ticket or the history of a machine.
func anyDayTwoBody(t *rapid.T, r *rig, machine string) Body {
	fresh := fmt.Sprintf("%04d", r.index)
	take := allocation("a"+fresh, r.at.Add(20*time.Second))
	take.Candidates = []string{machine}
	take.TakeOver = rapid.Bool().Draw(t, "take over")
	take.Provisional = rapid.Bool().Draw(t, "provisional")
	batch := rapid.SampledFrom(append([]string{"none"}, keysOf(r.s.Batches(), func(b *Batch) string { return b.ID })...)).Draw(t, "batch")
	m := cmp.Or(r.s.Machine(machine), &Machine{})
	approval := ApprovePool{Name: "lab"}
	if m.Membership != nil {
		approval = approvalOfMember(r.s, m, true)
	}
	return rapid.SampledFrom([]Body{PutMachinePool{MachinePool{Name: "lab", Erase: wire.EraseClear, Machines: []string{machine}}}, approval, take,
		EraseReturned{machine, "t" + fresh}, ReturnMachine{MachineID: machine}, ExpireAllocation{machine}, ExtendAllocation{MachineID: machine}, DeleteMachinePool{"lab"},
		BeginRound{batch}, NoteTurn{BatchID: batch, Stage: TurnProbing}, AcceptMissingDisks{machine, m.MissingDisks}, NoteLostCables{machine},
		CompleteAllocation{machine, cmp.Or(m.Allocation(), &Allocation{}).ID},
		ticket(machine, "k"), EndTicket{machine, "k"}, anyLeaseCommand(t), surveyOf(currentReport(fresh))}).Draw(t, "command")
}

// poolInLog adds to a kept log a machine's round through a pool, in which its holder installs it by a roll.
func poolInLog(r *rig, do func(Body)) {
	reported := rackReport(96, disk("DISK-96", 100))
	reported.Inventory.Version = wire.InventoryVersion
	do(reported)
	do(PutMachinePool{MachinePool{Name: "old", Erase: wire.ErasePurge}})
	do(DeleteMachinePool{"old"})
	do(PutMachinePool{MachinePool{Name: "lab", Erase: wire.EraseClear, Longest: 8 * time.Hour, Machines: []string{"m96"}}})
	do(approvalOfMember(r.s, r.machine("m96"), false))
	take := allocation("a1", time.Time{})
	take.Candidates = []string{"m96"}
	do(take)
	take.TakeOver = true
	take.Provisional = true
	do(take)
	do(CompleteAllocation{"m96", "a1"})
	do(ExtendAllocation{MachineID: "m96", Until: r.at.Add(4 * time.Hour)})

	roll := CreateBatch{ID: "roll", Confirm: 1, Settings: Settings{Image: "debian-12"}, Plans: []BatchPlan{{MachineID: "m96", TaskID: "t96", PhoneToken: "token-96"}},
		Roll: &RollPlan{AtATime: 1, Drain: "chat", Ready: "22", Patience: time.Minute, Life: time.Hour}}
	draft, _, err := r.s.Draft(roll, roll.Plans[0], r.at)
	if err != nil {
		r.t.Fatal(err)
	}
	roll.Plans[0].PlanHash = draft.PlanHash
	do(roll)
	do(BeginRound{"roll"})
	do(NoteTurn{BatchID: "roll", Stage: TurnDraining})
	do(r.start("t96"))
	do(r.advance("t96", wire.StageConfiguring, 95))
	do(r.finish("t96", nil))
	do(ReportUp{PhoneToken: "token-96"})
	do(NoteTurn{BatchID: "roll", Stage: TurnProbing})

	r.at = r.at.Add(3 * time.Hour)
	do(ExpireAllocation{"m96"}) // a warning
	do(ReturnMachine{MachineID: "m96", AllocationID: "a1"})
	do(ReassignMachine{MachineID: "m96", ID: "a2", Holder: Holder{Name: "ci"}, Purpose: "builds"})
	do(ReturnMachine{MachineID: "m96"})
	do(EraseReturned{MachineID: "m96", TaskID: "e96"})
	reported.BootID, reported.SessionHash = "returned", "s-returned"
	do(reported)
	do(r.start("e96"))
	do(r.finishErase("e96"))
	if got := r.machine("m96").PoolState(); got != PoolFree || len(r.s.Rolls()) > 0 {
		r.t.Fatalf("the machine is %s, and %d rolls go on", got, len(r.s.Rolls()))
	}
}
