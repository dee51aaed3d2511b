package fleet

import (
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

func toBlue() ReassignMachine {
	return ReassignMachine{MachineID: "m1", ID: "a-blue", Holder: Holder{Name: "blue"}, Purpose: "builds"}
}

func TestReassignErasesNothing(t *testing.T) {
	for name, prepare := range map[string]func(poolRig){
		"free": func(r poolRig) { r.ask(firstAdmin, "", r.approval(false)) },
		"held": func(r poolRig) { r.handOut(r.at.Add(time.Hour)) },
		"returning": func(r poolRig) {
			r.handOut(time.Time{})
			r.must(ReturnMachine{MachineID: "m1"}, EraseReturned{MachineID: "m1", TaskID: "t1"})
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newPoolRig(t)
			prepare(r)
			r.restoreBackup()
			r.ask(firstAdmin, "", toBlue())
			r.ask(firstAdmin, "", r.approval(false))
			r.letExpire()
			r.is(PoolHeld)
			r.ask(redToken, Forbidden, create("t2"))
			r.ask(blueToken, "", create("t2"))
		})
	}
}

func TestReassignEndsTheEarlierHoldersWork(t *testing.T) {
	r := newPoolRig(t)
	r.handOut(time.Time{})
	install := create("t1")
	install.Spec.UserData = "#cloud-config\nruncmd: [echo secret]\n"
	r.ask(redToken, "", install)
	r.ask(firstAdmin, "", toBlue())
	if got := r.task("t1"); got.Status != wire.StatusCancelled || got.Spec.UserData != "" {
		t.Errorf("red's task is %s with user data %q, want it cancelled and without", got.Status, got.Spec.UserData)
	}
}

func TestReassignRefusals(t *testing.T) {
	r := newPoolRig(t)
	r.ask(firstAdmin, Conflict, toBlue()) // only listed
	r.handOut(time.Time{})
	r.ask(redToken, Forbidden, toBlue())
	r.ask(blueToken, Forbidden, toBlue())
	refused := func(want Code, change func(*ReassignMachine)) {
		t.Helper()
		b := toBlue()
		change(&b)
		r.ask(firstAdmin, want, b)
	}
	refused(NotFound, func(b *ReassignMachine) { b.MachineID = "m9" })
	refused(Invalid, func(b *ReassignMachine) { b.ID = "" })
	refused(Invalid, func(b *ReassignMachine) { b.ID = "a1" })
	refused(Invalid, func(b *ReassignMachine) { b.Holder.Name = "" })
	refused(Invalid, func(b *ReassignMachine) { b.Purpose = "" })
	refused(Invalid, func(b *ReassignMachine) { b.Purpose = strings.Repeat("x", maxRecordText+1) })
	refused(Invalid, func(b *ReassignMachine) { b.Until = r.at.Add(-time.Hour) })
	refused(Conflict, func(b *ReassignMachine) { b.Holder.Name = "red" })

	r.must(ReturnMachine{MachineID: "m1"}, EraseReturned{MachineID: "m1", TaskID: "t1"}, currentReport("b2"))
	r.must(r.start("t1"))
	r.ask(firstAdmin, Conflict, toBlue())
}

func TestOnlyARemovedUsersMachinePointsToReassign(t *testing.T) {
	for userID, want := range map[string]bool{"u-gone": true, people.LocalName: false, "": false} {
		r := newPoolRig(t)
		r.handOut(time.Time{})
		b := toBlue()
		b.Holder.UserID = userID
		r.ask(firstAdmin, "", b)
		err := r.s.CheckUse(r.machine("m1"), Command{}.AskedBy(redToken))
		if err == nil || strings.Contains(err.Error(), "deleted user") != want {
			t.Errorf("holder %q: got %v, want a refusal that names a removed user: %v", userID, err, want)
		}
	}
}
