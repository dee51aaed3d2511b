package fleet

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

func TestBatchRequestsAreValidated(t *testing.T) {
	t.Parallel()
	r := rackRig(t, 1)
	r.must(r.reviewed("old", 1), DecideBatch{ID: "old", Action: BatchCancel})
	for _, test := range []struct {
		reason string
		change func(*CreateBatch)
	}{
		{"unique batch ID", func(b *CreateBatch) { b.ID = "" }},
		{"unique batch ID", func(b *CreateBatch) { b.ID = "old" }},
		{"unique task ID", func(b *CreateBatch) { b.Plans[0].TaskID = "old-0" }},
		{"no route", func(b *CreateBatch) { b.Plans[0].Problem = "no route" }},
		{"you confirmed 2", func(b *CreateBatch) { b.Plans[0].Disks, b.Confirm = 2, 2 }},
		{"changed since the review;", func(b *CreateBatch) { b.Plans[0].PlanHash = "other" }},
		{"settings", func(b *CreateBatch) { b.Plans[0].SettingsHash = "other" }},
		{"machine gone not found", func(b *CreateBatch) { b.Plans[0].MachineID = "gone" }},
		{"at a time", func(b *CreateBatch) { b.Roll.AtATime = 0 }},
		{"at a time", func(b *CreateBatch) { b.Roll.AtATime = MaxBatch + 1 }},
		{"7 days", func(b *CreateBatch) { b.Roll.Life = time.Minute }},
		{"7 days", func(b *CreateBatch) { b.Roll.Life = MaxRollLife + 1 }},
		{"24 hours", func(b *CreateBatch) { b.Roll.Patience = 0 }},
		{"24 hours", func(b *CreateBatch) { b.Roll.Patience = 25 * time.Hour }},
		{"an erase cannot run as a rollout", func(b *CreateBatch) { b.Settings = Settings{Erase: wire.EraseClear} }},
		{"in advance for the rollout", func(*CreateBatch) { r.must(LeaveAgent{SessionHash: "s0"}) }},
	} {
		b := r.reviewed("b", 1)
		b.Roll = &RollPlan{AtATime: 1, Life: time.Hour, Patience: time.Minute}
		test.change(&b)
		r.answers(firstAdmin, b, test.reason)
	}
	wantError(t, CheckPlans(make([]BatchPlan, MaxBatch+1), 0), "1 to 1000 machines")
	wantError(t, PlanChanged("web1", []string{"a new disk"}), "(a new disk)")
}

func TestABatchThatFailsEntirelySaysWhatItWasFor(t *testing.T) {
	t.Parallel()
	r := rackRig(t, 1)
	plans := []BatchPlan{{MachineID: "gone", TaskID: "t0"}, {MachineID: "m0", TaskID: "t1", Problem: "no route"}}
	r.answers(firstAdmin, CreateBatch{ID: "b", Plans: plans, Settings: Settings{Image: "debian-12"}}, "can be installed")
	r.answers(firstAdmin, CreateBatch{ID: "b", Plans: plans, Settings: Settings{Erase: wire.EraseClear}}, "can be erased")
}

func TestAnEraseBatchIgnoresHostnames(t *testing.T) {
	t.Parallel()
	r := rackRig(t, 2)
	r.must(CreateBatch{ID: "b", Settings: Settings{Erase: wire.EraseClear},
		Plans: []BatchPlan{{MachineID: "m0", TaskID: "t0", Hostname: "ser1"}}})
	wantSame(t, "name", r.s.Batch("b").Items[0].Name, "ser0")
}

func TestALaterDecisionAffectsOnlyTheWaitingMembers(t *testing.T) {
	t.Parallel()
	r := rackRig(t, 3)
	b := r.reviewed("b", 3)
	reviewed := slices.Clone(b.Plans)
	b.Plans[0].PlanHash, b.Plans[1].PlanHash, b.Confirm = "", "", 1
	b.Plans[2].Problem = "no route"
	r.must(b)
	r.wantAuditArgs("batch.created", audit.Args{"machines": 2, "left_out": 1})
	approve := func(plans ...BatchPlan) DecideBatch {
		return DecideBatch{ID: "b", Action: BatchApprove, Plans: plans, Confirm: 1}
	}
	r.refused(Invalid, approve(reviewed[:2]...))
	r.refused(Invalid, approve(reviewed[2]))
	r.refused(Invalid, approve(BatchPlan{MachineID: "gone", PlanHash: "x"}))
	r.refused(Invalid, DecideBatch{ID: "b", Action: BatchApprove, Plans: b.Plans[:1]})
	r.refused(Conflict, DecideBatch{ID: "b", Action: BatchPause})
	wantSame(t, "task that moved to another machine", r.s.Approvable(BatchItem{MachineID: "m1", TaskID: "b-0"}, false), nil)
	wantError(t, r.s.CheckJoin(r.machine("m0"), b.Settings, r.at), "waiting in batch b")

	r.must(approve(reviewed[0], b.Plans[1]))
	r.wantAuditArgs("batch.approved", audit.Args{"disks": 1, "needs_second": false})
	wantSame(t, "records of new tasks", len(r.auditOfKind("task.created")), 2)
	r.answers(firstAdmin, approve(reviewed[0]), "not waiting for approval")
	r.must(DecideBatch{ID: "b", Action: BatchReject})
	r.wantSummary("3 machines: 1 installing, 1 cancelled, 1 skipped")
	r.refused(Conflict, DecideBatch{ID: "b", Action: BatchReject})
}

func TestBatchOptionsWaitForTheirLevel(t *testing.T) {
	t.Parallel()
	r := rigAt(t, LevelRacks)
	r.must(rackReport(0, sda()))
	b := r.reviewed("b", 1)
	b.OverCap, b.OverSSH = true, true
	r.answers(blueToken, b, "")
	wantSame(t, "over SSH", r.task("b-0").OverSSH, false)
	r.refused(Invalid, DecideBatch{ID: "b", Action: BatchReject})
	r.refused(Invalid, DecideBatch{ID: "b", Action: BatchPause})
}

func TestABatchDropsTheRestartOfAnOffMachineWithoutAPlan(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		power, writtenBy string
		want             bool
	}{{PowerOff, "d-i", false}, {PowerOff, "", true}, {PowerOn, "d-i", true}} {
		r := rackRig(t, 1)
		r.must(LeaveAgent{SessionHash: "s0"})
		r.machine("m0").Power.State = test.power
		r.machine("m0").WrittenBy = test.writtenBy
		b := r.reviewed("b", 1)
		b.Restart = true
		r.must(b)
		wantSame(t, fmt.Sprint("restart with ", test), r.task("b-0").Restart, test.want)
	}
}

func TestABatchFollowsItsFirstApprover(t *testing.T) {
	t.Parallel()
	r := rackRig(t, 1)
	r.must(PutPolicy{ApprovalCap: 1, ApprovalWindow: time.Hour, SecondApprover: SecondAlways})
	r.answers(firstAdmin, r.reviewed("b", 1), "")
	r.wantAuditArgs("batch.approved", audit.Args{"needs_second": true})
	wantSame(t, "first approver", r.s.Batch("b").FirstBy, "ann")
	r.at = r.at.Add(2 * time.Hour)
	r.answers(secondAdmin, r.approveAs("b-0", "bob"), "")
	wantSame(t, "first approver after expiry", r.s.Batch("b").FirstBy, "bob")
	renamed := r.task("b-0").clone()
	renamed.Spec.Hostname = "other"
	wantSame(t, "first approval of a changed plan", r.s.Replanned(renamed).FirstApproval, nil)
	r.answers(firstAdmin, r.approve("b-0"), "")
	wantSame(t, "first approver after the second", r.s.Batch("b").FirstBy, "")
}

func TestABatchStoresOnlyAHostnameThatChanges(t *testing.T) {
	t.Parallel()
	r := rackRig(t, 1)
	for name, want := range map[string]string{"ser0": "", "web": "web"} {
		spec, err := r.s.DraftSpec(r.reviewed("b", 1), BatchPlan{Hostname: name}, r.machine("m0"))
		wantReason(t, name, err, "")
		wantSame(t, name, spec.Hostname, want)
	}
}

func TestABatchOverTheCapCannotBeApprovedPiecemeal(t *testing.T) {
	t.Parallel()
	r := rackRig(t, 4)
	r.must(PutPolicy{ApprovalCap: 2, ApprovalWindow: time.Hour, SecondApprover: SecondOverCap})
	b := r.reviewed("b", 4)
	b.Plans[3].PlanHash, b.Confirm = "", 3
	r.answers(firstAdmin, b, "")
	r.answers(firstAdmin, r.approve("b-0"), "3 approvals exceed")
	wantSame(t, "plans at stake with one more", r.s.PlansAtStake(r.task("b-3")), 4)
}

func TestAFinishedBatchCanCancelAMachineThatNeverStarted(t *testing.T) {
	t.Parallel()
	r := newRollout(t, Level, RollPlan{AtATime: 4})
	r.must(BeginRound{"b"})
	for i := range 4 {
		r.failBMC(i)
	}
	r.must(steerRollout(BatchCancel))
	r.wantSummary("4 machines: 4 cancelled")
}
