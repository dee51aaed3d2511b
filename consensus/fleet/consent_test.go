package fleet

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

func (r *rig) approveShowing(task string, shown PowerChange) DecideTask {
	b := r.approve(task)
	b.Power = shown
	return b
}

func (r *rig) reads(step PowerStep, state string) NotePower {
	b := r.powerStep(step)
	b.Reading.State = state
	return b
}

// shutDown returns a rig whose machine LPMOS has just switched off for the approved task t1.
func shutDown(t *testing.T) *rig {
	r := reinstalling(t)
	r.must(r.approveShowing("t1", ChangeRestart))
	r.must(r.reads(PowerShutDown, PowerOn))
	r.must(r.reads(PowerQueue, PowerOff))
	return r
}

func outOfService(reason string) PutMachines {
	return PutMachines{[]MachineEdit{{MachineID: "m1", OutOfService: &reason}}}
}

func TestThePowerChangesOnlyAsItWasShown(t *testing.T) {
	t.Parallel()
	for shown, action := range map[PowerChange]string{ChangeNone: "", ChangePowerOn: PowerOn, ChangeRestart: PowerCycle} {
		r := reinstalling(t)
		r.must(r.approveShowing("t1", shown))
		r.wantPower(action)
	}
}

func TestARestartDoesNotPassToTheNextApproval(t *testing.T) {
	t.Parallel()
	for _, end := range [][]Body{
		{outOfService("fan"), outOfService("")},
		{ProtectMachine{MachineID: "m1", Protected: true}, ProtectMachine{MachineID: "m1"}},
		{RaiseEpoch{Reason: "restored"}},
		{LapseApproval{TaskID: "t1"}},
	} {
		r := reinstalling(t)
		r.must(r.approveShowing("t1", ChangeRestart))
		r.at = r.at.Add(time.Hour)
		r.must(end...)
		r.must(r.approveShowing("t1", ChangeRestart)) // nobody has asked for one
		r.wantPower(PowerOn)
	}
}

func TestAMachineThatWasShutDownIsStartedAgain(t *testing.T) {
	t.Parallel()
	for _, end := range []Body{CancelTask{TaskID: "t1"}, LapseApproval{TaskID: "t1"}, ProtectMachine{MachineID: "m1", Protected: true}} {
		r := shutDown(t)
		r.at = r.at.Add(time.Hour)
		r.must(end)
		if got := r.power().Request; got == nil || got.Action != PowerOn || got.Netboot {
			t.Fatalf("after %T the request is %+v", end, got)
		}
		r.must(r.reads(PowerDone, PowerOn))
		r.wantPower("")
	}
}

func TestAMachineThatIsNotStartedAgainNeedsAPerson(t *testing.T) {
	t.Parallel()
	for _, end := range []Body{outOfService("fan"), RaiseEpoch{Reason: "restored"}, PutBMC{MachineID: "m1", Address: new("10.0.9.2")}} {
		r := shutDown(t)
		r.must(end)
		if p := r.power(); p.Request.Switches() || p.Failed() == nil {
			t.Errorf("after %T the power is %+v", end, p)
		}
	}
}

func TestAMachineFoundOffAfterARestoreNeedsAPerson(t *testing.T) {
	t.Parallel()
	r := switched(t)
	r.must(RaiseEpoch{Reason: "restored"})
	if state := r.power().State; state != "" {
		t.Errorf("the backup's reading %q is kept", state)
	}
	r.must(r.reads(0, PowerOff))
	if r.power().Failed() == nil {
		t.Fatal("nobody is told")
	}
	r.must(r.reads(0, PowerOn))
	if r.power().Failed() != nil {
		t.Error("it still needs a person, though it runs")
	}
}

func TestAFailedStartOutlastsReadingsAndCanBeRetried(t *testing.T) {
	t.Parallel()
	r := reinstalling(t)
	r.must(r.approveShowing("t1", ChangeRestart))
	r.failPower(ProblemPassword)
	records := len(r.s.audit)
	r.must(AskPower{MachineID: "m1", Action: PowerStatus})
	r.must(r.reads(PowerDone, PowerOn))
	if len(r.s.audit) != records {
		t.Error("reading the power left a record")
	}
	if !slices.Contains(r.task("t1").Actions(), "retry") || r.power().Problem != nil {
		t.Fatalf("the task offers %v, and the BMC has problem %+v", r.task("t1").Actions(), r.power().Problem)
	}
	r.refused(Conflict, RetryTask{TaskID: "t1", Power: ChangeNone})
	r.must(RetryTask{TaskID: "t1", Power: ChangePowerOn})
	r.must(r.reads(PowerDone, PowerOn)) // it was running, and is not restarted
	if !r.task("t1").NotStarted {
		t.Fatal("a retry that started nothing has cleared the failure")
	}
	r.must(RetryTask{TaskID: "t1", Power: ChangeRestart})
	r.wantPower(PowerCycle)
	if task := r.task("t1"); task.NotStarted || task.Status != wire.StatusApproved {
		t.Errorf("during the retry the task is %s, not started: %v", task.Status, task.NotStarted)
	}
}

func TestAFailedStartWhoseApprovalHasExpiredOffersNoRetry(t *testing.T) {
	t.Parallel()
	r := reinstalling(t)
	r.must(r.approveShowing("t1", ChangeRestart))
	r.failPower(ProblemPassword)
	task := r.task("t1")
	for at, want := range map[time.Time]bool{r.at: true, task.Approval.ExpiresAt: false} {
		offered := r.s.Activities(r.machine("m1"), at).OfferedForTask(task)
		if slices.Contains(offered, "retry") != want {
			t.Errorf("at %v: got %v, want a retry: %t", at, offered, want)
		}
	}
}

func TestAMachineWhoseBMCChangesWhileItShutsDownStaysFlagged(t *testing.T) {
	t.Parallel()
	r := reinstalling(t)
	r.must(RaiseLevel{Level})
	r.must(r.approveShowing("t1", ChangeRestart))
	r.must(r.reads(PowerShutDown, PowerOn))
	r.must(PutBMC{MachineID: "m1", Address: new("10.0.9.2")}, PutBMC{MachineID: "m1", Address: new("10.0.9.1")})
	for _, state := range []string{PowerOn, PowerOff} {
		r.must(AskPower{MachineID: "m1", Action: PowerStatus})
		r.must(r.reads(PowerDone, state))
		if r.power().Failure() == nil {
			t.Fatalf("after the reading %q, the machine no longer needs attention", state)
		}
	}
	r.must(AskPower{MachineID: "m1", Action: PowerStatus})
	r.must(r.reads(PowerDone, PowerOn))
	if failure := r.power().Failure(); failure != nil {
		t.Errorf("the machine runs again, but still has %+v", failure)
	}
}

func TestAStartErasesOnlyWhatThePersonWasTold(t *testing.T) {
	t.Parallel()
	r := reinstalling(t)
	r.must(r.approveShowing("t1", ChangeNone))
	refusal := r.refused(Precondition, AskPower{MachineID: "m1", Action: PowerCycle, Erases: new("")})
	if !strings.Contains(refusal.Message, "DISK-A") {
		t.Errorf("the refusal names no disk: %v", refusal)
	}
	r.must(AskPower{MachineID: "m1", Action: PowerCycle, Erases: new(r.task("t1").PlanHash)})
	if !r.power().Request.Netboot {
		t.Error("the install that was shown is not started")
	}
	r.must(AskPower{MachineID: "m1", Action: PowerCycle, CancelInstall: true})
	if r.task("t1").Status != wire.StatusCancelled || r.power().Request.Netboot {
		t.Errorf("the task is %s, and the request %+v", r.task("t1").Status, r.power().Request)
	}
	r.refused(Conflict, DeleteMachine{MachineID: "m1"}) // it might stay off
}

func TestAStartThatIsUnderWayOutlastsTheUpgrade(t *testing.T) {
	t.Parallel()
	r, task := newRig(t), create("t1")
	task.Restart = true
	r.must(debian(), RaiseLevel{Level: LevelRacks}, report("boot-1"), PutBMC{MachineID: "m1", Address: new("10.0.9.1")}, LeaveAgent{SessionHash: "s-boot-1"}, task)
	r.must(r.approve("t1"))
	r.must(r.powerStep(PowerShutDown))
	before := r.power().Seq
	r.must(RaiseLevel{Level: LevelConsent})
	if p := r.power(); p.Seq != before || p.Request.Step != PowerShutDown {
		t.Errorf("the request is now %+v", p.Request)
	}
}

func TestScanningAgainBringsANewPlan(t *testing.T) {
	t.Parallel()
	small := sda()
	small.SizeBytes = 1 << 20
	r := newRig(t)
	r.must(debian(), RaiseLevel{Level: Level}, report("boot-1", small), create("t1"), ScanAgain{TaskID: "t1"})
	if !r.task("t1").InAdvance {
		t.Fatal("the agent is not asked for a report")
	}
	r.must(report("boot-1", sda()))
	if task := r.task("t1"); task.Plan == nil || task.Problem != "" || task.InAdvance {
		t.Errorf("the task has problem %q and plan %v", task.Problem, task.Plan)
	}
}

func TestAProfileThatTakesTwoDisksNamesBoth(t *testing.T) {
	t.Parallel()
	second := withDebian(sda())
	second.Name, second.Serial, second.WWN = "sdb", "DISK-B", "0x5000000000000002"
	raid := installer()
	raid.Profile.Args = "mirror={{disk}},{{disk2}}"
	r := newRig(t)
	r.must(RaiseLevel{Level: LevelRacks})
	r.refused(Invalid, raid)
	r.must(RaiseLevel{Level: Level}, raid, report("boot-0", withDebian(sda())))
	if _, err := r.s.BootPlan(r.machine("m1"), r.s.Profile("d-i"), &NextBoot{}); ErrorCode(err) != Conflict {
		t.Errorf("with one disk: %v", err)
	}
	r.must(report("boot-1", withDebian(sda()), second))
	b := r.askErase("ann")
	r.refused(Invalid, b) // only the first serial was typed
	b.Approve.ConfirmSerial = "SK-B,SK-A"
	r.must(b, report("boot-2", withDebian(sda()), second), TakeBoot{MAC: mac1, ID: "b1"})
	m := r.machine("m1")
	args, err := r.s.Profile("d-i").Expand(raid.Profile.Args, m, Values{}, m.LastBoot.Disks())
	if want := "mirror=/dev/disk/by-id/wwn-0x5000000000000001,/dev/disk/by-id/wwn-0x5000000000000002"; args != want {
		t.Errorf("the installer is told %q (%v)", args, err)
	}
	if got := r.s.Evidence("m1")[0].Disks; !slices.Equal(got, []string{"DISK-A", "DISK-B"}) {
		t.Errorf("on record are %v", got)
	}
}

func TestTheCapIsLiftedForOneBatchOnly(t *testing.T) {
	t.Parallel()
	r := rackRig(t, 3)
	r.must(PutPolicy{ApprovalCap: 1, ApprovalWindow: time.Hour, SecondApprover: SecondOverCap})
	b := r.reviewed("b", 3)
	b.OverCap = true
	byOperator := r.command(b)
	byOperator.Actor, byOperator.ActorRole = "olga", people.Operator
	if _, _, err := r.apply(byOperator); ErrorCode(err) != Conflict {
		t.Fatalf("an operator gets %v", err)
	}
	r.must(b)
	r.wantSummary("3 machines: 3 installing")
	if r.s.SecondNeeded(1, r.at) == "" {
		t.Error("the cap stays lifted")
	}
}

func TestRejectingABatchEndsWhatWaits(t *testing.T) {
	t.Parallel()
	r := rackRig(t, 2)
	r.must(PutPolicy{ApprovalCap: 1, ApprovalWindow: time.Hour, SecondApprover: SecondAlways})
	r.must(r.reviewed("b", 2), DecideBatch{ID: "b", Action: BatchReject})
	r.wantSummary("2 machines: 2 cancelled")
	r.refused(Conflict, DecideBatch{ID: "b", Action: BatchReject})
}

func TestNoApprovalErasesTheStorageOfAProtectedMachine(t *testing.T) {
	t.Parallel()
	lun := sda()
	lun.Transport = "fc"
	r := rackRig(t, 0)
	r.must(installer(), rackReport(0, lun), rackReport(1, lun), ProtectMachine{MachineID: "m1", Protected: true})
	plan, err := r.s.BootPlan(r.machine("m0"), r.s.Profile("d-i"), &NextBoot{Disk: lun.Serial})
	if err != nil {
		t.Fatal(err)
	}
	settings := Settings{Image: "debian-12", Disk: lun.Serial}
	install, err := r.s.MakePlan(r.machine("m0"), Spec{Settings: settings}, r.s.Image("debian-12"))
	if err != nil {
		t.Fatal(err)
	}
	for _, b := range []Body{
		CreateTask{ID: "t", TargetMAC: rackReport(0, lun).MAC, Spec: Spec{Settings: settings}, Approve: &Decision{PlanHash: install.Hash()}},
		CreateBatch{ID: "b", Settings: settings, Confirm: 1, Plans: []BatchPlan{{MachineID: "m0", TaskID: "t", PlanHash: install.Hash()}}},
		AskBoot{ID: "b1", MachineID: "m0", Profile: "d-i", Token: "tok", Disk: lun.Serial, Approve: &Decision{PlanHash: plan.Hash()}},
	} {
		if refusal := r.refused(Conflict, b); !strings.Contains(refusal.Message, "shared with protected machine") {
			t.Errorf("%T: %v", b, refusal)
		}
	}
}
