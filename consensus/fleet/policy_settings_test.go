package fleet

import (
	"fmt"
	"testing"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet/people"
)

func TestThePowerPolicyIsValidatedAndAudited(t *testing.T) {
	t.Parallel()
	r, put := rigAt(t, Level), lasting(0)
	for _, power := range []PowerPolicy{{Gap: -1}, {Gap: maxPowerGap + 1}, {SoftOff: -1}, {SoftOff: maxSoftOff + 1}} {
		put.Power = &power
		r.refused(Invalid, put)
	}
	put.Power = &PowerPolicy{Gap: maxPowerGap, SoftOff: maxSoftOff}
	r.must(put)
	wantSame(t, "the audit has the gap", r.auditOfKind("policy.changed")[0]["power_gap"] != nil, true)
	wantReason(t, "unset approval life", r.s.CheckApprovalLife(0), "")
}

func TestPolicyFieldsApplyFromTheirLevelAndAreKept(t *testing.T) {
	t.Parallel()
	for _, level := range []int{LevelFirst, LevelRacks, LevelConsent, LevelPlans} {
		t.Run(fmt.Sprint("level ", level), func(t *testing.T) {
			r, put := rigAt(t, level), lasting(0)
			put.Power = &PowerPolicy{Gap: time.Second}
			put.ConfirmShutdowns = new(true)
			put.RefuseConcerns = new(true)
			r.must(put, lasting(0))
			p := r.s.Policy()
			wantSame(t, "power", p.Power != nil, level >= LevelRacks)
			wantSame(t, "confirm shutdowns", p.ConfirmShutdowns, level >= LevelConsent)
			wantSame(t, "refuse concerns", p.RefuseConcerns, level >= LevelPlans)
			put.IfChangedAt = &p.ChangedAt
			r.must(put)
			_, err := r.do(put)
			wantSame(t, "stale change refused", ErrorCode(err) == Precondition, level >= LevelConsent)
		})
	}
}

func TestAdviceAboutTheCapCanBeFollowed(t *testing.T) {
	t.Parallel()
	r := rigAt(t, Level)
	for plans, want := range map[int]string{10: "", 11: "--cap 11", maxCap + 1: "--second-approver never"} {
		_, flags := r.s.WhySecond(plans, r.at)
		wantSame(t, fmt.Sprint(plans, " plans"), flags, want)
	}
	wantSame(t, "an admin may lift it", r.s.MayLiftCap(actingAs(firstAdmin)), true)
	wantSame(t, "an operator may lift it", r.s.MayLiftCap(actingAs(blueToken)), false)
	r.must(user("ann", people.Admin))
	wantSame(t, "an admin known by name may lift it", r.s.MayLiftCap(Command{Actor: "ann"}), true)
	r.must(PutPolicy{ApprovalCap: 5, ApprovalWindow: time.Hour, SecondApprover: SecondAlways})
	wantSame(t, "end of the wait", r.s.CapEnds(1, r.at), time.Time{})
	_, flags := r.s.WhySecond(1, r.at)
	wantSame(t, "flags", flags, "--second-approver cap")
}

func TestASnapshotHasOnePolicyRecord(t *testing.T) {
	t.Parallel()
	wantSame(t, "records of a new state", NewState().policyRecords(), nil)
	for _, record := range []*policyRecord{{Policy: &Policy{}}, {Approvals: make([]time.Time, 1)}, {Level: Level}} {
		s := NewState()
		wantReason(t, "first record", s.restorePolicy(record), "")
		wantSame(t, "records", s.policyRecords(), []*policyRecord{record})
		wantError(t, s.restorePolicy(record), "twice")
	}
	wantError(t, NewState().restorePolicy(&policyRecord{Approvals: make([]time.Time, maxCap+1)}), "more than")
	wantError(t, NewState().restorePolicy(&policyRecord{Level: Level + 1}), ErrNewerSnapshot.Error())
}
