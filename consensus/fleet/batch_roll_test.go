package fleet

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

const rolloutLife = 8 * time.Hour

// rolloutRig has rollout b over the running machines m0 to m3, with the tasks b-0 to b-3.
type rolloutRig struct{ *rig }

func memberReport(i int) ReportMachine {
	report := rackReport(i, sda())
	report.Inventory.Version = wire.InventoryVersion
	return report
}

func newRollout(t *testing.T, level int, plan RollPlan) rolloutRig {
	r := rolloutRig{newRig(t)}
	r.must(RaiseLevel{Level: level}, PutCluster{Cluster{ID: "c"}}, imageWithFacts())
	plan.Patience, plan.Life = time.Minute, rolloutLife
	b := CreateBatch{ID: "b", Settings: Settings{Image: "debian-12"}, Restart: true, Confirm: 4, Roll: &plan}
	for i := range 4 {
		r.must(memberReport(i), PutBMC{MachineID: fmt.Sprint("m", i), Address: new(fmt.Sprint("10.0.9.", i+1))})
		r.must(r.bmc(i, PowerDone, PowerOn), LeaveAgent{SessionHash: fmt.Sprint("s", i)})
	}
	r.at = r.at.Add(BootTime)
	for i := range 4 {
		p := BatchPlan{MachineID: fmt.Sprint("m", i), TaskID: fmt.Sprint("b-", i), PhoneToken: fmt.Sprint("token-", i)}
		draft, _, err := r.s.Draft(b, p, r.at)
		if err != nil {
			t.Fatal(err)
		}
		p.PlanHash = draft.PlanHash
		b.Plans = append(b.Plans, p)
	}
	r.must(b)
	return r
}

func (r rolloutRig) member(i int) *Machine { return r.machine(fmt.Sprint("m", i)) }

func (r rolloutRig) bmc(i int, step PowerStep, state string) NotePower {
	m := r.member(i)
	return NotePower{MachineID: m.ID, Seq: m.Power.Seq, Step: step, Reading: PowerReading{State: state, Verified: true}}
}

func (r rolloutRig) netboot(i int) {
	r.t.Helper()
	report := memberReport(i)
	report.BootID, report.SessionHash = fmt.Sprint("boot-", r.index), fmt.Sprint("s-", r.index)
	r.must(report)
}

func (r rolloutRig) reinstall(i int) {
	r.t.Helper()
	r.netboot(i)
	task := r.task(r.member(i).TaskID)
	r.writeDisk(task.ID, nil)
	r.must(ReportUp{PhoneToken: task.PhoneToken})
}

// expect does what the leader would, and then checks the stop and whose turn it is.
func (r rolloutRig) expect(cause StopCause, inTurn ...int) {
	r.t.Helper()
	r.must(BeginRound{"b"}, BeginRound{"b"})
	b := r.s.Batch("b")
	var got []int
	for i := range b.Items {
		if b.Roll.isAt(i) {
			got = append(got, i)
		}
	}
	var stop RollStop
	if b.Stopped() != nil {
		stop = *b.Stopped()
	}
	if stop.Cause != cause || !slices.Equal(got, inTurn) {
		r.t.Fatalf("got stop %+v and turns %v, want %q and %v", stop, got, cause, inTurn)
	}
	if r.s.RollIsOutdated(b, r.at) {
		r.t.Fatal("the leader would propose BeginRound for ever")
	}
}

func (r rolloutRig) approveRest(power PowerChange) DecideBatch {
	d := DecideBatch{ID: "b", Action: BatchApprove}
	for _, item := range r.s.Batch("b").Items {
		if t := r.s.Approvable(item, false); t != nil {
			d.Plans = append(d.Plans, BatchPlan{MachineID: item.MachineID, PlanHash: t.PlanHash, HasData: true, Power: power})
			d.Confirm++
		}
	}
	return d
}

func steerRollout(action string) DecideBatch { return DecideBatch{ID: "b", Action: action} }

// runPrinted applies the log command behind a printed command line.
func (r rolloutRig) runPrinted(line string, place int) {
	r.t.Helper()
	m := r.member(place)
	body := map[string]Body{
		"lpmos batch approve b --restart --erase-data":  r.approveRest(ChangeRestart),
		"lpmos batch resume b":                          steerRollout(BatchResume),
		"lpmos batch resume b --skip-failed":            steerRollout(BatchSkip),
		"lpmos machine unprotect " + m.Name:             ProtectMachine{MachineID: m.ID},
		"lpmos machine set " + m.Name + " --in-service": PutMachines{[]MachineEdit{{MachineID: m.ID, OutOfService: new("")}}},
		"lpmos machine power " + m.Name + " on":         r.bmc(place, 0, PowerOn),
		"lpmos task retry " + m.TaskID + " --restart":   RetryTask{TaskID: m.TaskID, Restart: true, PhoneToken: "again"},
	}[line]
	if body == nil {
		r.t.Fatalf("unknown command %q", line)
	}
	r.must(body)
}

func (r rolloutRig) failBMC(i int) {
	note := r.bmc(i, PowerDone, "")
	note.Problem = &PowerProblem{Kind: ProblemPassword, Text: "the BMC refused the password"}
	r.must(note)
}

func TestEveryStopOfARolloutCanBeFixedOrSkipped(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		cause  StopCause
		inTurn []int
		happen func(rolloutRig)
	}{
		"protected": {StopProtected, nil, func(r rolloutRig) { r.must(ProtectMachine{MachineID: "m1", Protected: true}) }},
		"out of service": {StopOutOfService, nil, func(r rolloutRig) {
			r.must(PutMachines{[]MachineEdit{{MachineID: "m1", OutOfService: new("fan")}}})
		}},
		"new image":         {StopImageReplaced, nil, func(r rolloutRig) { r.must(newerImage()) }},
		"new image in turn": {StopImageReplaced, []int{1}, func(r rolloutRig) { r.must(newerImage()) }},
		"nearly expired":    {StopUnapproved, nil, func(r rolloutRig) { r.at = r.at.Add(rolloutLife - 10*time.Minute) }},
		"restored": {StopUnapproved, nil, func(r rolloutRig) {
			r.must(RaiseEpoch{Reason: "restored"})
			for i := range 4 {
				r.must(r.bmc(i, 0, PowerOn))
			}
		}},
		"restart used up": {StopUnapproved, nil, func(r rolloutRig) {
			r.netboot(1)
			r.must(r.bmc(1, 0, PowerOff))
		}},
		"powered off in turn": {StopUnapproved, []int{1}, func(r rolloutRig) {
			r.must(AskPower{MachineID: "m1", Action: PowerOff})
			r.must(r.bmc(1, PowerDone, PowerOff))
		}},
		"ID conflict":               {StopIDConflict, nil, func(r rolloutRig) { r.member(1).IDConflict = "a twin" }},
		"boot loop":                 {StopBootLoop, []int{1}, func(r rolloutRig) { r.member(1).Held = &Held{} }},
		"finished and off":          {StopOff, nil, func(r rolloutRig) { r.must(r.bmc(0, 0, PowerOff)) }},
		"finished and in the agent": {StopNoOS, nil, func(r rolloutRig) { r.netboot(0) }},
		"finished and dead": {StopUnreachable, nil, func(r rolloutRig) {
			r.must(NotePresence{Systems: []Presence{{MachineID: "m0", TaskID: "b-0", UnseenSince: r.at}}})
		}},
		"wrong password": {StopNotShutDown, []int{1}, func(r rolloutRig) { r.failBMC(1) }},
		"no power-on": {StopNotStarted, []int{1}, func(r rolloutRig) {
			r.must(r.bmc(1, PowerQueue, PowerOff))
			r.failBMC(1)
		}},
		"cancelled": {StopCancelled, []int{1}, func(r rolloutRig) { r.must(CancelTask{TaskID: "b-1"}) }},
		"failed": {StopFailed, []int{1}, func(r rolloutRig) {
			r.netboot(1)
			r.writeDisk("b-1", &wire.TaskError{Message: "no space"})
		}},
	} {
		stopped := func(t *testing.T) (rolloutRig, *Batch) {
			r := newRollout(t, Level, RollPlan{AtATime: 1})
			r.expect("", 0)
			r.reinstall(0)
			if test.inTurn != nil {
				r.expect("", 1)
			}
			test.happen(r)
			r.expect(test.cause, test.inTurn...)
			r.reloadSnapshot()
			r.refused(Conflict, steerRollout(BatchResume))
			return r, r.s.Batch("b")
		}
		t.Run(name+"/skip", func(t *testing.T) {
			r, b := stopped(t)
			reason := (&RollStop{Cause: test.cause}).Reason()
			if records := fmt.Sprint(r.s.Audit(10)); reason == "" || strings.Count(records, ": "+reason+"; no more") != 1 {
				t.Errorf("want one stop with %q in %s", reason, records)
			}
			r.runPrinted(b.SkipCommand(), 0)
			if rest := r.approveRest(ChangeRestart); rest.Confirm > 0 {
				r.must(rest)
			}
			r.expect("", b.Stopped().Place+1)
		})
		t.Run(name+"/fix", func(t *testing.T) {
			r, b := stopped(t)
			commands := r.s.FixCommands(b, b.Stopped())
			if len(commands) == 0 {
				return
			}
			for _, line := range commands {
				r.runPrinted(line, b.Stopped().Place)
			}
			if test.cause == StopOff {
				r.awaits(0, StopBooting)
				r.at = r.at.Add(BootTime)
			}
			r.expect("", 1)
			if m := r.member(1); !m.RunsAgent() && !m.Power.Request.Switches() {
				t.Fatal("nothing restarts the member")
			}
			r.reinstall(1)
			r.expect("", 2)
		})
	}
}

func TestARolloutReportsAStalledTurnAndContinuesAfterIt(t *testing.T) {
	t.Parallel()
	r := newRollout(t, Level, RollPlan{AtATime: 1})
	r.expect("", 0)
	r.at = r.at.Add(stalledAfter - time.Minute)
	r.expect("", 0)
	r.at = r.at.Add(time.Minute)
	r.expect(StopOverdue, 0)
	r.reinstall(0)
	r.expect("", 1)

	r.netboot(1)
	r.must(r.start("b-1"))
	r.at = r.at.Add(stalledAfter)
	r.expect(StopStalled, 1)
	r.runPrinted(r.s.Batch("b").SkipCommand(), 1)
	r.expect("", 2)
}

func TestASkipIsRefusedIfAnotherMemberHasBecomeTheBlocker(t *testing.T) {
	t.Parallel()
	r := newRollout(t, Level, RollPlan{AtATime: 1})
	r.expect("", 0)
	r.reinstall(0)
	r.must(ProtectMachine{MachineID: "m1", Protected: true})
	r.expect(StopProtected)
	r.must(r.bmc(0, 0, PowerOff))
	r.refused(Precondition, steerRollout(BatchSkip))
	r.expect(StopOff)
}

func TestAMemberWhoseRestartFailedHalfWayKeepsItsApprovedImage(t *testing.T) {
	t.Parallel()
	r := newRollout(t, Level, RollPlan{AtATime: 1})
	r.expect("", 0)
	r.must(r.bmc(0, PowerQueue, PowerOff))
	r.failBMC(0)
	r.must(newerImage())
	r.netboot(0)
	if got := r.task("b-0").Status; got != wire.StatusApproved {
		t.Errorf("the task is %s, want it to stay approved", got)
	}
}

func TestAMemberKeepsItsApprovedImageIfItsNetbootIsNotInTheLog(t *testing.T) {
	t.Parallel()
	r := newRollout(t, Level, RollPlan{AtATime: 1})
	r.expect("", 0)
	r.must(r.bmc(0, PowerQueue, PowerOff))
	r.must(r.bmc(0, PowerDone, PowerOn), newerImage())
	r.netboot(0)
	if got := r.task("b-0").Status; got != wire.StatusApproved {
		t.Errorf("the task is %s, want it to stay approved", got)
	}
}

func TestARestoredRolloutFirstFindsOutWhichMembersAreOff(t *testing.T) {
	t.Parallel()
	r := newRollout(t, Level, RollPlan{AtATime: 1})
	r.must(RaiseEpoch{Reason: "restored"})
	r.must(r.approveRest(ChangeRestart))
	r.expect("")
	r.must(r.bmc(0, 0, PowerOn), r.bmc(1, 0, PowerOn), r.bmc(2, 0, PowerOff), r.bmc(3, 0, PowerOn))
	r.expect("", 2)
}

func TestARolloutTakesMembersThatAreDownFirst(t *testing.T) {
	t.Parallel()
	r := newRollout(t, Level, RollPlan{AtATime: 2})
	r.must(r.bmc(3, 0, PowerOff))
	r.expect("", 0, 3)
	r.refused(Conflict, steerRollout(BatchSkip))
	r.reinstall(0)
	r.reinstall(3)
	r.expect("", 1, 2)
	r.must(r.bmc(3, 0, PowerOff))
	r.expect("", 1, 2) // nothing is left to shut down
}

func TestARolloutCountsAgainAfterADrain(t *testing.T) {
	t.Parallel()
	r := newRollout(t, Level, RollPlan{AtATime: 1, Drain: "k8s"})
	r.expect("", 0)
	r.must(r.bmc(3, 0, PowerOff), NoteTurn{BatchID: "b", Stage: TurnDraining})
	r.expect(StopOff, 0)
	if request := r.member(0).Power.Request; request != nil {
		t.Errorf("a second member goes down: %+v", request)
	}
}

func TestAnApprovalInARolloutHasItsRestartAndItsTime(t *testing.T) {
	t.Parallel()
	r := newRollout(t, Level, RollPlan{AtATime: 1})
	r.must(ProtectMachine{MachineID: "m0", Protected: true}, ProtectMachine{MachineID: "m0"})
	r.refused(Conflict, r.approveRest(ChangePowerOn))
	r.must(r.approve("b-0"))
	if task := r.task("b-0"); task.Approval.life() != rolloutLife || task.Power.Change != ChangeRestart {
		t.Errorf("got %s and %+v", task.Approval.life(), task.Power)
	}
	r.expect("", 0)
}

func TestASkippedMemberOfARolloutWaitsForANewTurn(t *testing.T) {
	t.Parallel()
	r := newRollout(t, Level, RollPlan{AtATime: 1})
	r.expect("", 0)
	r.failBMC(0)
	r.must(steerRollout(BatchSkip))
	r.expect("", 1)
	r.must(RetryTask{TaskID: "b-0", PhoneToken: "again"})
	r.must(r.approveRest(ChangeRestart))
	r.reinstall(1)
	r.expect("", 0)
}

func TestARolloutAcceptsAMemberThatAnotherTaskRepaired(t *testing.T) {
	t.Parallel()
	r := newRollout(t, Level, RollPlan{AtATime: 1})
	r.expect("", 0)
	r.netboot(0)
	r.writeDisk("b-0", &wire.TaskError{Message: "no space"})
	r.netboot(0)
	repair := create("repair")
	repair.TargetMAC = r.member(0).TargetMAC()
	r.must(repair)
	r.must(r.approve("repair"))
	r.expect(StopOtherTask, 0)
	r.writeDisk("repair", nil)
	r.expect(StopOtherTask, 0)
	wantSame(t, "stops in the audit", len(r.auditOfKind("batch.stopped")), 1)
	r.refused(Conflict, steerRollout(BatchResume))
	r.must(r.bmc(0, 0, PowerOff))
	r.expect(StopOff, 0)
	r.must(r.bmc(0, 0, PowerOn))
	r.must(ReportUp{PhoneToken: repair.PhoneToken}, steerRollout(BatchResume))
	r.expect("", 1)
}

func TestRolloutSeesProtectionAfterACancelledRepair(t *testing.T) {
	t.Parallel()
	r := newRollout(t, Level, RollPlan{AtATime: 1})
	r.expect("", 0)
	r.netboot(0)
	r.writeDisk("b-0", &wire.TaskError{Message: "no space"})
	repair := create("repair")
	repair.TargetMAC = r.member(0).TargetMAC()
	r.must(repair, CancelTask{TaskID: "repair"}, ProtectMachine{MachineID: r.member(0).ID, Protected: true})
	r.expect(StopProtected, 0)
}

func TestRolloutCountsAReinstalledMemberThatHasNotReported(t *testing.T) {
	t.Parallel()
	r := newRollout(t, Level, RollPlan{AtATime: 1})
	r.expect("", 0)
	r.reinstall(0)
	r.expect("", 1)
	again := create("again")
	again.TargetMAC = r.member(0).TargetMAC()
	r.must(again)
	r.netboot(0)
	r.must(r.approve("again"))
	r.writeDisk("again", nil)
	r.reinstall(1)
	r.awaits(0, StopBooting)
	r.at = r.at.Add(firstBootWait)
	r.expect(StopSilent)
	r.must(ReportUp{PhoneToken: again.PhoneToken}, steerRollout(BatchResume))
	r.expect("", 2)
}

func TestRolloutSaysThatAFailedRepairLeftNoOS(t *testing.T) {
	t.Parallel()
	r := withFirstWritten(t, Level, RollPlan{})
	r.must(finalReport(UserDataFailed))
	r.expect(StopUserDataFailed, 0)
	repair := create("repair")
	repair.TargetMAC = r.member(0).TargetMAC()
	r.must(repair)
	r.netboot(0)
	r.must(r.approve("repair"))
	r.writeDisk("repair", &wire.TaskError{Message: "no space"})
	r.expect(StopNoOS, 0)
}

func TestRolloutSkipsNoRepairThatItDidNotShow(t *testing.T) {
	t.Parallel()
	r := newRollout(t, Level, RollPlan{AtATime: 1})
	r.expect("", 0)
	r.reinstall(0)
	r.expect("", 1)
	r.netboot(1)
	r.writeDisk("b-1", &wire.TaskError{Message: "no space"})
	again := create("again")
	again.TargetMAC = r.member(0).TargetMAC()
	r.must(again)
	r.netboot(0)
	r.expect(StopFailed, 1)
	r.must(steerRollout(BatchSkip))
	r.expect(StopNoOS)
}

func TestARolloutInstallsTheApprovedBuildOnAMemberThatIsDown(t *testing.T) {
	t.Parallel()
	r := newRollout(t, Level, RollPlan{AtATime: 2})
	r.expect("", 0, 1)
	late := r.bmc(1, PowerShutDown, PowerOn)
	r.must(imageWithFacts()) // the same build changes nothing
	r.must(r.bmc(0, PowerShutDown, PowerOn), newerImage())
	r.refused(Conflict, late)
	r.reloadSnapshot()
	r.must(r.bmc(0, PowerNetboot, PowerOn))
	r.reinstall(0)
	if got, want := r.member(0).Installed.Digest, debian().Image.Digest; got != want {
		t.Errorf("installed %s, want %s", got, want)
	}
}

func TestANewImageEndsARestartOutsideARollout(t *testing.T) {
	t.Parallel()
	r := reinstalling(t)
	shown := r.approve("t1")
	r.must(newerImage())
	r.refused(Precondition, shown)
	r.must(r.approve("t1"))
	r.wantPower(PowerCycle)
	r.must(debian())
	r.wantPower("")
}

func TestARolloutContinuesAfterAnUpgrade(t *testing.T) {
	t.Parallel()
	r := newRollout(t, LevelPlans, RollPlan{AtATime: 1})
	r.expect("", 0)
	r.must(CancelTask{TaskID: "b-0"})
	r.expect(StopCancelled, 0)
	r.must(r.bmc(0, 0, PowerOff), steerRollout(BatchSkip))
	r.expect("", 1)
	r.must(RaiseLevel{Level: Level})
	r.reinstall(1)
	r.expect("", 2)
}

func TestAnUpgradeStopsARolloutWhoseImageWasReplaced(t *testing.T) {
	t.Parallel()
	r := newRollout(t, LevelPlans, RollPlan{AtATime: 1})
	r.must(newerImage(), RaiseLevel{Level: Level})
	r.expect(StopUnapproved)
	r.refused(Precondition, r.approve("b-0"))
	r.must(r.approveRest(ChangeRestart))
	r.expect("", 0)
	r.reinstall(0)
}

func TestAPlanFromBeforeAnUpgradeNeedsItsImageOutsideARollout(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.must(RaiseLevel{Level: LevelPlans}, debian(), report("boot-1"), LeaveAgent{SessionHash: "s-boot-1"}, reinstall())
	r.must(newerImage(), RaiseLevel{Level: Level})
	r.refused(Conflict, r.approve("t1"))
}

func TestARolloutStopsAtAPowerCutDuringAnInstall(t *testing.T) {
	t.Parallel()
	r := newRollout(t, Level, RollPlan{AtATime: 1})
	r.expect("", 0)
	r.netboot(0)
	r.must(r.start("b-0"))
	r.expect("", 0)
	r.must(r.bmc(0, 0, PowerOff))
	r.expect(StopOff, 0)
}

func TestARolloutDoesNotBlameAnImageThatWasApprovedSince(t *testing.T) {
	t.Parallel()
	r := newRollout(t, Level, RollPlan{AtATime: 1})
	r.must(newerImage())
	r.must(r.approveRest(ChangeRestart))
	r.must(ProtectMachine{MachineID: "m0", Protected: true}, ProtectMachine{MachineID: "m0"})
	r.expect(StopUnapproved)
}

func TestARestartThatIsTriedAgainWaitsWhileAnotherMemberIsDown(t *testing.T) {
	t.Parallel()
	retry := RetryTask{TaskID: "b-0", Restart: true, PhoneToken: "again"}
	for name, again := range map[string]Body{"retry": retry, "new BMC settings": PutBMC{MachineID: "m0", User: new("root")}} {
		t.Run(name, func(t *testing.T) {
			r := newRollout(t, Level, RollPlan{AtATime: 1})
			r.expect("", 0)
			r.failBMC(0)
			r.must(r.bmc(2, 0, PowerOff), again, steerRollout(BatchResume))
			r.must(r.bmc(0, PowerShutDown, PowerOn))
			if p := r.member(0).Power; p.Request != nil || p.OwesStart() || p.Failure() != nil {
				t.Fatalf("got %+v, want the machine left running", p)
			}
			r.expect("", 2)
			r.reinstall(2)
			r.expect("", 0)
			r.must(r.bmc(0, PowerShutDown, PowerOn))
			wantSame(t, "shut down in its next turn", r.member(0).Power.OwesStart(), true)
		})
	}
}

func TestOnlyAShutdownThatAddsTooManyDownMembersIsPostponed(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		level, atATime int
		off            []int
		change         func(rolloutRig)
		want           bool
	}{
		"nobody is down":      {Level, 1, nil, nil, false},
		"a whole group":       {Level, 2, nil, nil, false},
		"one too many":        {Level, 2, []int{3}, nil, true},
		"the released rule":   {LevelHosts, 1, []int{3}, nil, false},
		"it has no OS anyway": {Level, 1, []int{3}, func(r rolloutRig) { r.member(0).Unfinished = true }, false},
		"the other is skipped": {Level, 1, []int{3}, func(r rolloutRig) {
			r.s.Batch("b").Roll.Turns[3] = Turn{Stage: TurnOver, Skipped: true}
		}, false},
	} {
		r := newRollout(t, test.level, RollPlan{AtATime: test.atATime})
		r.must(BeginRound{"b"})
		for _, i := range test.off {
			r.must(r.bmc(i, 0, PowerOff))
		}
		if test.change != nil {
			test.change(r)
		}
		r.s.now = r.at
		wantSame(t, name, r.s.exceedsAtATime(r.member(0), PowerCut), test.want)
	}
}

func TestAnUnapprovedMemberIsNotShutDownWhileAnotherIsDown(t *testing.T) {
	t.Parallel()
	r := newRollout(t, Level, RollPlan{AtATime: 1})
	r.expect("", 0)
	r.must(r.bmc(2, 0, PowerOff))
	r.task("b-0").Status = wire.StatusReady
	r.must(r.bmc(0, PowerShutDown, PowerOn))
	wantSame(t, "refused", r.member(0).Power.Problem.Is(ProblemRefused), true)
	r.expect(StopNotShutDown, 0)
}
