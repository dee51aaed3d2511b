package fleet

import (
	"fmt"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

func TestOnlyAValidApprovalErasesAtTheNextBoot(t *testing.T) {
	t.Parallel()
	now := newRig(t).at
	valid := Consent{Approval: &Approval{At: now, ExpiresAt: now.Add(time.Hour)}}
	expired := Consent{Approval: &Approval{ExpiresAt: now}}
	off := Machine{Power: Power{PowerReading: PowerReading{State: PowerOff}}}
	erase := &Task{Status: wire.StatusInstalling, Spec: createErase("e1").Spec, Consent: expired}
	for name, test := range map[string]struct {
		machine Machine
		task    *Task
		want    bool
	}{
		"no task":          {off, nil, false},
		"approved":         {off, &Task{Status: wire.StatusApproved, Consent: valid}, true},
		"expired":          {off, &Task{Status: wire.StatusApproved, Consent: expired}, false},
		"cancelled":        {off, &Task{Status: wire.StatusCancelled, Consent: valid}, false},
		"before its turn":  {off, &Task{Status: wire.StatusApproved, Consent: valid, WaitsForTurn: true}, false},
		"erase lost power": {off, erase, true},
		"erase is running": {Machine{}, erase, false},
		"approved boot":    {Machine{NextBoot: &NextBoot{Consent: valid}}, nil, true},
		"unapproved boot":  {Machine{NextBoot: &NextBoot{}}, nil, false},
	} {
		wantSame(t, name, test.machine.ApprovedErase(test.task, now) != nil, test.want)
	}
	changed := Consent{FirstApproval: valid.Approval, PlanHash: "new"}
	wantSame(t, "first approval of another plan", changed.ValidFirstApproval(now), nil)
}

func TestAnInstallStartsOnlyWithItsOwnApprovalAndBoot(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		reason string
		change func(*Task, *Machine)
	}{
		{"queued in the rollout", func(task *Task, _ *Machine) { task.WaitsForTurn = true }},
		{"does not match the approved plan", func(task *Task, _ *Machine) { task.Approval.PlanHash = "other" }},
		{"does not match the approved plan", func(task *Task, _ *Machine) { task.Approval = nil }},
		{"not approved", func(task *Task, _ *Machine) { task.Status = wire.StatusInstalling }},
		{"different boot", func(_ *Task, m *Machine) { m.SessionHash = "" }},
	} {
		r := at(t, wire.StatusApproved)
		test.change(r.task("t1"), r.machine("m1"))
		r.answers(Origin{}, r.start("t1"), test.reason)
	}
}

func TestOnlyTheSameDecisionCanBeRepeated(t *testing.T) {
	t.Parallel()
	r := waitingAt(t, Level)
	same := r.approve("t1")
	r.must(same)
	r.ignores(same)
	r.refused(Conflict, DecideTask{TaskID: "t1", Approved: true, PlanHash: "other"})
	r.answers(firstAdmin, DecideTask{TaskID: "t1", PlanHash: same.PlanHash, Restart: true}, "nothing to approve or reject")
	same.Restart = true
	r.answers(firstAdmin, same, "already approved without a reboot")

	r = reinstalling(t)
	same.PlanHash = r.task("t1").PlanHash
	r.must(same)
	r.ignores(same)

	r = waitingAt(t, LevelFirst)
	same.PlanHash = r.task("t1").PlanHash
	r.must(same)
	r.ignores(same)
}

func TestAFirstApprovalEndsWithTimeOrProtection(t *testing.T) {
	t.Parallel()
	for _, level := range []int{LevelRacks, Level} {
		for _, end := range []Body{LapseApproval{"t1"}, ProtectMachine{MachineID: "m1", Protected: true}} {
			r := waitingAt(t, level)
			r.must(PutPolicy{ApprovalCap: 1, ApprovalWindow: time.Hour, SecondApprover: SecondAlways}, r.approve("t1"))
			r.ignores(LapseApproval{"t1"})
			r.at = r.at.Add(2 * time.Hour)
			r.must(end)
			wantSame(t, fmt.Sprintf("ended by %T at level %d", end, level), r.task("t1").FirstApproval == nil, level == Level)
		}
	}
}

func TestProtectionEndsARestartAndLeavesHarmlessWork(t *testing.T) {
	t.Parallel()
	protect := ProtectMachine{MachineID: "m1", Protected: true}
	r := reinstalling(t)
	r.must(protect)
	wantSame(t, "restart", r.task("t1").Restart, false)

	r = waitingAt(t, Level)
	before := r.task("t1").Logs
	r.must(protect)
	wantSame(t, "log of an unapproved task", r.task("t1").Logs, before)

	r = rigAt(t, Level)
	r.must(report("boot-1"), live(), ask(live().Profile.Name), protect)
	wantSame(t, "a boot that erases nothing stays", r.machine("m1").NextBoot != nil, true)
}

func TestTheAuditDescribesEachApprovalAndStart(t *testing.T) {
	t.Parallel()
	r := waitingAt(t, Level)
	r.must(PutPolicy{ApprovalCap: 1, ApprovalWindow: time.Hour, SecondApprover: SecondAlways}, r.approve("t1"))
	r.wantAuditArgs("task.approved", audit.Args{"needs_second": true, "several": false, "approvers": "[ann]"})
	r.must(r.approveAs("t1", "bob"), r.start("t1"))
	r.wantAuditArgs("task.approved", audit.Args{"needs_second": false, "over_cap": false, "approvers": "[ann bob]"})
	r.wantAuditArgs("task.started", audit.Args{"several": false})
	r = erasing(t)
	r.wantAuditArgs("task.approved", audit.Args{"several": true})
	r.wantAuditArgs("task.started", audit.Args{"several": true})
}

func TestOnlyTheSameNetworkDiskIsSharedWithAProtectedMachine(t *testing.T) {
	t.Parallel()
	s := NewState()
	s.putMachine(&Machine{ID: "declared", Protected: true}, EventMachine)
	s.putMachine(&Machine{ID: "m2", Protected: true, Inventory: &wire.Inventory{Disks: []wire.Disk{{WWN: "shared"}, {}}}}, EventMachine)
	for _, wwn := range []string{"shared", "other", ""} {
		lun := wire.PlanDisk{DiskID: wire.DiskID{WWN: wwn}, Transport: "iscsi"}
		wantSame(t, "WWN "+wwn, s.protectedSharer(lun) != nil, wwn == "shared")
	}
}

func TestAMirrorIsFinishedOnlyIfBothDisksAre(t *testing.T) {
	t.Parallel()
	a, b := sda(), disk("B", 100)
	done := wire.Contents{Marker: &wire.Marker{TaskID: "t1", MachineID: "m1"}}
	for name, test := range map[string]struct {
		first, second  wire.Contents
		bySystem, want bool
	}{
		"both":                  {first: done, second: done, want: true},
		"only the first":        {first: done},
		"only the second":       {second: done},
		"no partition table":    {first: done, second: wire.Contents{Marker: done.Marker, NoHead: true}},
		"the OS mirrors itself": {first: done, bySystem: true, want: true},
	} {
		a.Contents, b.Contents = test.first, test.second
		task := Task{ID: "t1"}
		task.Plan = &wire.Plan{Erase: wire.PlanDisk{DiskID: a.ID()},
			Storage: &wire.Storage{Mirror: &wire.Mirror{Second: b.ID(), BySystem: test.bySystem}}}
		wantSame(t, name, task.finished(&Machine{ID: "m1", Inventory: &wire.Inventory{Disks: []wire.Disk{a, b}}}), test.want)
	}
}

func TestAnApprovalAtCreationNeedsAPlan(t *testing.T) {
	t.Parallel()
	r := rigAt(t, Level)
	r.must(report("boot-1"), LeaveAgent{SessionHash: "s-boot-1"})
	b := create("t1")
	b.Approve = &Decision{PlanHash: "other"}
	r.answers(firstAdmin, b, "not running the agent")
	b.Restart = true
	r.answers(firstAdmin, b, "changed since you reviewed it")
}

func TestAReviewDoesNotStopARunningInstall(t *testing.T) {
	t.Parallel()
	r := at(t, wire.StatusInstalling)
	r.s.review(r.task("t1"), audit.Phrase{Kind: "ids_in_conflict"}, Command{At: r.at})
	wantSame(t, "status", r.task("t1").Status, wire.StatusInstalling)
}

func TestAnAccountTiedToSomebodyElseIsASecondPerson(t *testing.T) {
	t.Parallel()
	r := rigAt(t, Level)
	r.must(user("bob", people.Admin))
	bob := r.s.UserByName("bob")
	bob.TiedTo = "sso-bob"
	wantSame(t, "same person", r.s.SamePerson(&Approval{ByID: "sso-ann"}, bob.ID), false)
}
