package fleet

import (
	"strings"
	"testing"
)

func TestEveryActivityHasACellForEveryAction(t *testing.T) {
	t.Parallel()
	m := &Machine{Name: "web-1", Membership: &Membership{}, LastBoot: &ProfileBoot{}, NextBoot: &NextBoot{}, EveryBoot: &EveryBoot{}, BMCJob: &BMCJob{}}
	for activity := range activityCount {
		only := Activities{machine: m, task: &Task{}, current: 1 << activity}
		what, fix := only.describe(activity)
		if what == "" || fix == "" {
			t.Errorf("activity %d is described as %q and ends by %q, want both", activity, what, fix)
		}
		for action := range actionCount {
			if activityTable[activity][action] == 0 {
				t.Errorf("activity %d has no cell for action %d", activity, action)
			}
		}
	}
	for action, wording := range blockedWording {
		if wording == "" {
			t.Errorf("action %d has no wording for its refusal", action)
		}
	}
}

func (r *rig) wantOffered(want string) {
	r.t.Helper()
	activities := r.s.Activities(r.machine("m1"), r.at)
	wantSame(r.t, "offered actions", strings.Join(append(activities.Offered(), activities.OfferedPower()...), " "), want)
}

func TestARAIDJobLeavesOnlyTheActionsThatAreAccepted(t *testing.T) {
	t.Parallel()
	r := withVerifiedBMC(t)
	r.wantOffered("install boot forget protect power_off power_cycle identify console")
	r.must(mirrorApproval("m1", "j1", "A", "B"))
	r.must(r.jobStep(JobStaged))
	for _, end := range []Body{nil, CancelBMCJob{MachineID: "m1"}} {
		if end != nil {
			r.must(end)
		}
		r.wantOffered("protect power_off identify console")
		for _, blocked := range []Body{create("t1"), ask("rescue"), DeleteMachine{MachineID: "m1"}, AskPower{MachineID: "m1", Action: PowerCycle}} {
			if got := r.refused(Conflict, blocked).Message; !strings.Contains(got, "lpmos machine cancel-job") {
				t.Errorf("%T: got %q, want the command that ends the job", blocked, got)
			}
		}
	}
}

func TestAMachineIsNotForgottenDuringABIOSJob(t *testing.T) {
	t.Parallel()
	r := withVerifiedBMC(t)
	r.must(biosJob(ChangeNone))
	r.refused(Conflict, DeleteMachine{MachineID: "m1"})
	if r.s.Activities(r.machine("m1"), r.at).Allow(ActionPrune) {
		t.Error("the machine may be pruned, want it kept")
	}
	r.must(CancelBMCJob{MachineID: "m1"}, DeleteMachine{MachineID: "m1"})
}
