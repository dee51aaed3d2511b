package fleet

import (
	"strings"
	"testing"
)

// withRepairedFailure returns a rollout whose user data failed on its first member, which another batch has rewritten.
func withRepairedFailure(t *testing.T, level int, plan RollPlan) rolloutRig {
	r := withFirstWritten(t, level, plan)
	r.must(finalReport(UserDataFailed))
	r.netboot(0)
	repair := CreateBatch{ID: "repair", Settings: Settings{Image: "debian-12"}, Confirm: 1}
	member := BatchPlan{MachineID: "m0", TaskID: "repair-0", PhoneToken: "repair", HasData: true}
	draft, _, err := r.s.Draft(repair, member, r.at)
	if err != nil {
		t.Fatal(err)
	}
	member.PlanHash = draft.PlanHash
	repair.Plans = []BatchPlan{member}
	r.must(repair)
	r.writeDisk("repair-0", nil)
	return r
}

func TestARepairDoesNotResumeFailedUserData(t *testing.T) {
	t.Parallel()
	repaired := ReportUp{PhoneToken: "repair", Result: UserDataOK}
	for name, c := range map[string]struct {
		plan RollPlan
		then []Body
	}{
		"repaired":                  {then: []Body{repaired, BeginRound{BatchID: "b"}}},
		"resumed at once":           {then: []Body{repaired, steerRollout(BatchResume)}},
		"skipped during its repair": {then: []Body{BeginRound{BatchID: "b"}, steerRollout(BatchSkip), repaired}},
		"ready after its repair":    {RollPlan{Ready: "22"}, []Body{repaired, NoteTurn{BatchID: "b", Stage: TurnProbing}}},
	} {
		t.Run(name, func(t *testing.T) {
			r := withRepairedFailure(t, Level, c.plan)
			r.must(c.then...)
			r.reloadSnapshot()
			r.answers(firstAdmin, steerRollout(BatchResume), "--select batch=b --user-data FILE")
			b := r.s.Batch("b")
			wantSame(t, "next round", r.s.NextRound(b, r.at), nil)
			wantSame(t, "cause", b.Stopped().Cause, StopUserDataUnaccepted)
			wantSame(t, "result", BatchResult(b, 0), UserDataFailed)
			wantSame(t, "summary has the failure", strings.Contains(b.Summary(), "1 with failed user data"), true)
			r.must(steerRollout(BatchSkip))
			r.expect("", 1)
		})
	}
}

func TestSkippingFailedUserDataOverridesIt(t *testing.T) {
	t.Parallel()
	r := withFirstWritten(t, Level, RollPlan{})
	r.must(finalReport(UserDataFailed), steerRollout(BatchSkip))
	r.expect("", 1)
}
