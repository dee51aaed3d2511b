package fleet

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
)

func lasting(life time.Duration) PutPolicy {
	return PutPolicy{ApprovalCap: 5, ApprovalWindow: time.Minute, SecondApprover: SecondOverCap, ApprovalLife: life, By: "ann"}
}

func TestAnApprovalLastsAsLongAsThePolicySaidWhenItWasGiven(t *testing.T) {
	for _, life := range []time.Duration{minApprovalLife, 4 * time.Hour, maxApprovalLife} {
		r := at(t, wire.StatusPendingApproval)
		r.must(RaiseLevel{Level: LevelRacks}, lasting(life), r.approve("t1"), lasting(time.Hour))
		end := r.task("t1").Approval.At.Add(life)
		if r.task("t1").Lapsed(end.Add(-time.Second)) {
			t.Errorf("an approval for %s expires early", life)
		}
		r.at = end
		if _, err := r.do(r.start("t1")); ErrorCode(err) != Precondition || !strings.Contains(err.Error(), plain.Minutes(life)) {
			t.Errorf("after %s: %v", life, err)
		}
	}
}

func TestABootThatErasesExpiresWithItsApproval(t *testing.T) {
	r := reported(t)
	r.must(RaiseLevel{Level: LevelRacks}, lasting(4*time.Hour))
	r.must(r.askErase("ann"))
	if early := r.s.LapsedBoots(r.at.Add(3 * time.Hour)); early != nil {
		t.Errorf("expired early: %v", early)
	}
	r.at = r.at.Add(4 * time.Hour)
	r.must(LapseBoot{MachineID: "m1", ID: "b1"})
	if why := r.machine("m1").NotBooted; why == nil || !strings.Contains(why.Reason, "240 minutes") {
		t.Errorf("the reason is %+v", why)
	}
}

func TestTheApprovalLifeIsBoundedAndKept(t *testing.T) {
	r := newRig(t)
	r.must(RaiseLevel{Level: LevelRacks}, lasting(4*time.Hour), lasting(0))
	for _, bad := range []time.Duration{-time.Hour, minApprovalLife - 1, maxApprovalLife + 1} {
		r.refused(Invalid, lasting(bad))
	}
	s, err := Restore(bytes.NewReader(snapshotOf(t, r.s)))
	if err != nil {
		t.Fatal(err)
	}
	if got := s.Policy().ApprovalLife; got != 4*time.Hour {
		t.Errorf("approvals last %s", got)
	}
}

func TestTheApprovalLifeWaitsForAllNodes(t *testing.T) {
	after := func(life time.Duration) *State {
		r := newRig(t)
		r.must(PutNode{Node{ID: "n1", Name: "new", Level: LevelRacks}}, PutNode{Node{ID: "n2", Name: "old"}}, lasting(life))
		return r.s
	}
	s := after(0) // as a node that does not know the field reads the command
	if content(t, s) != content(t, after(4*time.Hour)) || content(t, s) != content(t, after(-1)) {
		t.Error("old and new nodes reach different states")
	}
}
