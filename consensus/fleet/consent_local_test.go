package fleet

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

var localActor = Origin{Name: people.LocalName, ActorID: people.LocalName, ActorRole: people.Admin}

func TestLocalCannotApproveIfTwoPeopleAlwaysMust(t *testing.T) {
	ann, bob := Origin{Name: "ann", ActorID: "u-ann", ActorRole: people.Admin}, Origin{Name: "bob", ActorID: "u-bob", ActorRole: people.Admin}
	token := Origin{Name: "token ci", ActorID: people.LocalName, ActorRole: people.Admin, ByToken: true}
	r := fleetOf(t, 2)
	approve := func(by Origin, task string, want wire.Status) error {
		t.Helper()
		_, _, err := r.apply(r.from(by, r.approve(task)))
		if got := r.task(task).Status; got != want {
			t.Fatalf("after the approval by %s, task %s is %s, want %s (%v)", by.Name, task, got, want, err)
		}
		return err
	}
	wantRefused := func() {
		t.Helper()
		for _, by := range []Origin{localActor, token} {
			if err := approve(by, "t001", wire.StatusPendingApproval); err == nil || !strings.Contains(err.Error(), "your own account") {
				t.Fatalf("%s got %v, want a refusal", by.Name, err)
			}
		}
	}
	r.must(RaiseLevel{Level: Level}, PutPolicy{ApprovalCap: 1, ApprovalWindow: time.Hour, SecondApprover: SecondOverCap})
	if err := errors.Join(approve(localActor, "t000", wire.StatusApproved), approve(localActor, "t001", wire.StatusPendingApproval)); err != nil {
		t.Fatal(err)
	}

	r.must(PutPolicy{ApprovalCap: 1, ApprovalWindow: time.Hour, SecondApprover: SecondAlways})
	r.must(r.start("t000")) // its approval was complete
	wantRefused()
	if err := approve(ann, "t001", wire.StatusPendingApproval); err != nil { // the first approval by local does not count
		t.Fatal(err)
	}
	wantRefused()
	if err := approve(bob, "t001", wire.StatusApproved); err != nil {
		t.Fatal(err)
	}
}

func TestLocalCannotApproveAPoolButInstallsWhatItHolds(t *testing.T) {
	r := newPoolRig(t)
	always := PutPolicy{ApprovalCap: 1, ApprovalWindow: time.Hour, SecondApprover: SecondAlways}
	r.must(always)
	r.ask(localActor, Conflict, r.approval(false))
	r.must(PutPolicy{ApprovalCap: 1, ApprovalWindow: time.Hour, SecondApprover: SecondOverCap})
	r.ask(localActor, "", r.approval(false))
	r.must(always)
	r.ask(localActor, "", ReassignMachine{MachineID: "m1", ID: "a1", Holder: Holder{Name: people.LocalName, UserID: people.LocalName}, Purpose: "tests"})
	r.ask(localActor, "", create("t1"))
	r.ask(localActor, "", r.approve("t1"))
	if task := r.task("t1"); task.Status != wire.StatusApproved {
		t.Errorf("the holder's install is %s", task.Status)
	}
}
