package fleet

import (
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

func TestAnAdminLiftsTheCapForOneApproval(t *testing.T) {
	t.Parallel()
	for name, overCap := range map[string]func(*rig) Body{
		"a task": func(r *rig) Body {
			r.must(create("t1"))
			b := r.approve("t1")
			b.OverCap = true
			return b
		},
		"a profile": func(r *rig) Body {
			b := r.askErase("ann")
			b.Approve.OverCap = true
			return b
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			r.must(RaiseLevel{Level: Level}, debian(), installer(), currentReport("boot-1"))
			r.s.countApprovals(19, r.at)
			approve := overCap(r)
			r.must(PutPolicy{ApprovalCap: 10, ApprovalWindow: time.Hour, SecondApprover: SecondAlways})
			r.refused(Conflict, approve)
			r.must(PutPolicy{ApprovalCap: 10, ApprovalWindow: time.Hour, SecondApprover: SecondOverCap})
			c := r.command(approve)
			c.ActorRole = people.Operator
			if _, _, err := r.apply(c); ErrorCode(err) != Conflict {
				t.Fatalf("an operator gets %v", err)
			}
			r.must(approve)
			said := plain.JSON(r.s.Audit(1))
			if _, recent := r.s.Allowance(r.at); recent != 20 || !strings.Contains(said, "cap was overridden") {
				t.Errorf("%d approvals count, and the audit says %s", recent, said)
			}
		})
	}
}

func TestTheCapSaysWhenItEnds(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	now := r.at.Add(time.Minute)
	r.s.countApprovals(5, r.at)
	r.s.countApprovals(4, now)
	for plans, want := range map[int]time.Time{1: {}, 2: r.at.Add(10 * time.Minute), 6: r.at.Add(10 * time.Minute), 7: now.Add(10 * time.Minute), 11: {}} {
		if got := r.s.CapEnds(plans, now); !got.Equal(want) {
			t.Errorf("for %d plans it ends at %s, want %s", plans, got, want)
		}
	}
}

func TestOnlyApprovalsThatMayHaveErasedCountTowardTheCap(t *testing.T) {
	t.Parallel()
	approve := func(r *rig) {
		r.must(create("t1"))
		r.must(r.approve("t1"))
	}
	cancel := CancelTask{TaskID: "t1"}
	for name, c := range map[string]struct {
		level, counted int
		past           func(*rig)
	}{
		"approved":          {Level, 1, approve},
		"cancelled":         {Level, 0, func(r *rig) { approve(r); r.must(cancel, cancel) }},
		"at an older level": {LevelHistory - 1, 1, func(r *rig) { approve(r); r.must(cancel) }},
		"cancelled in mid-write": {Level, 1, func(r *rig) {
			approve(r)
			r.must(r.start("t1"))
			r.refused(Precondition, CancelTask{TaskID: "t1", SpareWriting: true})
			r.must(cancel)
		}},
		"withdrawn, then cancelled": {Level, 0, func(r *rig) {
			approve(r)
			r.must(ProtectMachine{MachineID: "m1", Protected: true}, cancel)
		}},
		"a cancelled profile": {Level, 0, func(r *rig) { r.must(r.askErase("ann"), CancelBoot{MachineID: "m1"}) }},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			r.must(RaiseLevel{Level: c.level}, debian(), installer(), currentReport("boot-1"))
			const others = 3
			r.s.countApprovals(others, r.at)
			c.past(r)
			_, recent := r.s.Allowance(r.at)
			wantSame(t, "approvals that count", recent, others+c.counted)
		})
	}
}
