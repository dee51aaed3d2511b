package fleet

import (
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

func (r poolRig) restoreBackup() {
	if r.s.cluster == nil {
		r.s.cluster = &Cluster{Epoch: 1}
	}
	r.must(RaiseEpoch{Reason: "restore"})
}

func (r poolRig) expiresAt(want time.Time) {
	r.t.Helper()
	if got := r.machine("m1").Allocation().Until; !got.Equal(want) {
		r.t.Fatalf("the allocation expires at %s, want %s", got, want)
	}
}

// letExpire waits long enough for the warning, and then for the expiry.
func (r poolRig) letExpire() {
	for range 2 {
		r.at = r.at.Add(100 * time.Hour)
		r.must(ExpireAllocation{"m1"})
	}
}

func TestOnlyAnExplicitTimeShortensAnAllocation(t *testing.T) {
	for _, hasExpiry := range []bool{true, false} {
		r := newPoolRig(t)
		var until time.Time
		if hasExpiry {
			until = r.at.Add(48 * time.Hour)
		}
		r.handOut(until)
		r.must(PutMachinePool{MachinePool{Name: "lab", Erase: wire.EraseClear, Longest: 3 * time.Hour, Machines: []string{"m1"}}})
		soon := r.at.Add(time.Hour)
		r.ask(redToken, "", ExtendAllocation{MachineID: "m1"})
		r.ask(redToken, Precondition, ExtendAllocation{MachineID: "m1", Until: soon, OnlyLater: true})
		r.expiresAt(until)
		r.ask(redToken, "", ExtendAllocation{MachineID: "m1", Until: soon})
		r.expiresAt(soon)
		r.ask(redToken, "", ExtendAllocation{MachineID: "m1", Until: soon, OnlyLater: true})
		r.ask(redToken, "", ExtendAllocation{MachineID: "m1"})
		r.expiresAt(r.at.Add(3 * time.Hour))
	}
}

func TestARestoreSuspendsExpiry(t *testing.T) {
	for _, level := range []int{LevelPlans, Level} {
		r := newPoolRig(t)
		r.s.level = level
		until := r.at.Add(time.Hour)
		r.handOut(until)
		r.restoreBackup()
		r.restoreBackup()
		if level == LevelPlans {
			r.expiresAt(until)
		}
		r.must(RaiseLevel{Level: Level})
		r.ask(firstAdmin, "", r.approval(false))
		r.letExpire()
		r.is(PoolHeld)
		if got := r.machine("m1").Allocation().SuspendedUntil; !got.Equal(until) {
			t.Fatalf("level %d: the suspended expiry is %s, want %s", level, got, until)
		}
		r.ask(redToken, "", ExtendAllocation{MachineID: "m1", Until: r.at.Add(time.Hour)})
		if !r.machine("m1").Allocation().SuspendedUntil.IsZero() {
			t.Fatal("the expiry is still suspended after it was set again")
		}
		r.letExpire()
		r.is(PoolReturning)
	}
}

func TestAnUpgradeSuspendsNoExpiry(t *testing.T) {
	r := newPoolRig(t)
	r.s.level = LevelPlans
	until := r.at.Add(time.Hour)
	r.handOut(until)
	r.must(RaiseLevel{Level: Level})
	r.expiresAt(until)
}

func TestAnAdminRescuesAnExpiredAllocation(t *testing.T) {
	r := newPoolRig(t)
	r.handOut(r.at.Add(time.Hour))
	r.letExpire()
	r.must(EraseReturned{MachineID: "m1", TaskID: "t1"}, currentReport("b2"))
	r.ask(redToken, Forbidden, ExtendAllocation{MachineID: "m1"})
	r.ask(firstAdmin, Invalid, ExtendAllocation{MachineID: "m1", Until: r.at.Add(-time.Hour)})
	r.ask(firstAdmin, "", ExtendAllocation{MachineID: "m1"})
	if id, erase := r.machine("m1").allocationID(), r.task("t1").Status; id != "a1" || erase != wire.StatusCancelled {
		t.Fatalf("got allocation %q and an erase that is %s, want a1 and cancelled", id, erase)
	}
}

func TestWhatExtendDoesNotRescue(t *testing.T) {
	for name, prepare := range map[string]func(poolRig){
		"returned": func(r poolRig) { r.must(ReturnMachine{MachineID: "m1"}) },
		"returned after the warning": func(r poolRig) {
			r.at = r.at.Add(50 * time.Minute)
			r.must(ExpireAllocation{"m1"}, ReturnMachine{MachineID: "m1"})
		},
		"returned long ago": func(r poolRig) {
			r.must(ReturnMachine{MachineID: "m1"})
			r.letExpire()
		},
		"being erased": func(r poolRig) {
			r.letExpire()
			r.must(EraseReturned{MachineID: "m1", TaskID: "t1"}, currentReport("b2"))
			r.must(r.start("t1"))
		},
		"partly erased": func(r poolRig) {
			r.letExpire()
			r.eraseReturned("t1", currentReport("b2"), &wire.TaskError{Code: "write_failed"})
		},
		"erased but not free": func(r poolRig) {
			r.letExpire()
			hidden := currentReport("b2")
			hidden.Inventory.Unusable = []string{"DISK-D"}
			r.eraseReturned("t1", hidden, nil)
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newPoolRig(t)
			r.handOut(r.at.Add(time.Hour))
			prepare(r)
			r.is(PoolReturning)
			r.ask(firstAdmin, Conflict, ExtendAllocation{MachineID: "m1"})
		})
	}
}
