package fleet

import (
	"testing"
	"time"
)

func TestAnExpiredApprovalForTheNextBootIsRenewedAsOne(t *testing.T) {
	t.Parallel()
	const life = 8 * time.Hour
	r := withUsedPC(t)
	batch := CreateBatch{ID: "b1", RegionID: "dc1", Settings: Settings{Image: "debian-12"}, NextBootLife: life, Confirm: 1}
	plan := BatchPlan{MachineID: "m1", TaskID: "t1", PhoneToken: "token-t1", HasData: true, Power: ChangePowerOn}
	draft, _, err := r.s.Draft(batch, plan, r.at)
	if err != nil {
		t.Fatal(err)
	}
	plan.PlanHash = draft.PlanHash
	batch.Plans = []BatchPlan{plan}
	r.must(batch)
	wantSame(t, "approved", r.task("t1").AwaitsNextBoot(), true)

	r.at = r.at.Add(life + time.Minute)
	r.must(LapseApproval{TaskID: "t1"})
	wantSame(t, "expired", r.task("t1").AwaitsNextBoot(), false)
	wantSame(t, "boot after the expiry", r.s.BootAt(mac1, r.at).Action, BootLocal)

	r.must(DecideBatch{ID: "b1", Action: BatchApprove, Plans: batch.Plans, Confirm: 1})
	task := r.task("t1")
	wantSame(t, "approved again", task.AwaitsNextBoot(), true)
	wantSame(t, "lifetime", task.Approval.life(), life)
	wantSame(t, "power", task.Power.Change, ChangeNone)
}
