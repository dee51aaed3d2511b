package fleet

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

// rackReport is the report of machine number i of a rack.
func rackReport(i int, disk wire.Disk) ReportMachine {
	mac := fmt.Sprintf("52:54:00:07:%02x:%02x", i>>8, i&255)
	return ReportMachine{NewID: fmt.Sprint("m", i), BootID: "boot", SessionHash: fmt.Sprint("s", i), MAC: mac,
		Inventory: inventory("", fmt.Sprint("SER", i), []string{mac}, disk)}
}

// rackRig has machines m0, m1, … that run the agent.
func rackRig(t *testing.T, n int) *rig {
	r := newRig(t)
	r.must(RaiseLevel{Level: Level}, debian())
	for i := range n {
		r.must(rackReport(i, sda()))
	}
	return r
}

// reviewed returns a batch of the first n machines as they are now. Its tasks are ID-0, ID-1, …
func (r *rig) reviewed(id string, n int) CreateBatch {
	r.t.Helper()
	b := CreateBatch{ID: id, Settings: Settings{Image: "debian-12"}}
	for i := range n {
		task := fmt.Sprint(id, "-", i)
		p := BatchPlan{MachineID: fmt.Sprint("m", i), Hostname: fmt.Sprint("web-", i), TaskID: task, PhoneToken: "token-" + task}
		t, _, err := r.s.Draft(b, p, r.at)
		if err != nil {
			r.t.Fatal(err)
		}
		if p.PlanHash = t.PlanHash; p.PlanHash != "" {
			b.Confirm++
		}
		b.Plans = append(b.Plans, p)
	}
	return b
}

func (r *rig) wantSummary(want string) {
	r.t.Helper()
	if got := r.s.Batch("b").Summary(); got != want {
		r.t.Fatalf("the batch is at %q, want %q", got, want)
	}
}

func (r *rig) writeDisk(task string, failure *wire.TaskError) {
	r.t.Helper()
	r.must(r.start(task), r.advance(task, wire.StageConfiguring, 95), r.finish(task, failure))
}

func TestABatchEndsWithOneRecord(t *testing.T) {
	t.Parallel()
	r := rackRig(t, 2)
	r.must(r.reviewed("b", 2))
	r.writeDisk("b-0", nil)
	r.writeDisk("b-1", nil)
	r.must(ReportUp{PhoneToken: "token-b-1"})
	r.wantSummary("2 machines: 1 starting, 1 up")
	r.at = r.at.Add(6 * time.Minute)
	r.must(ReportUp{PhoneToken: "token-b-0"}, ReportUp{PhoneToken: "token-b-0"}, DecideBatch{ID: "b", Action: BatchCancel})
	if last := r.s.Audit(2); last[0].What != "2 machines in 6 min 8 s, slowest web-0 (batch b)" || last[1].Task == "" {
		t.Errorf("the audit ends with %+v", last)
	}
}

func TestABatchEndsThoughASystemNeverReports(t *testing.T) {
	t.Parallel()
	r := rackRig(t, 1)
	r.must(r.reviewed("b", 1))
	r.writeDisk("b-0", nil)
	overdue := r.s.OverdueBatches(r.at.Add(firstBootWait))
	r.must(overdue...)
	r.wantSummary("1 machine: 1 starting")
	r.at = r.at.Add(firstBootWait)
	r.must(overdue...)
	r.wantSummary("1 machine in 3 s; 1 installed but no first boot reported")
	end := r.s.Audit(1)[0]
	r.must(ReportUp{PhoneToken: "token-b-0"})
	if r.s.Batch("b").Count(StepUp) != 1 || r.s.Audit(1)[0].Seq != end.Seq {
		t.Error("a late report was not counted, or ended the batch again")
	}
}

func TestWhatChangedFallsOutAlone(t *testing.T) {
	t.Parallel()
	r := rackRig(t, 9)
	used := sda()
	used.Contents.Table = "gpt"
	r.must(rackReport(0, used), rackReport(1, used))
	b := r.reviewed("b", 9)
	b.Plans[0].HasData = true
	r.must(rackReport(2, used), ProtectMachine{MachineID: "m3", Protected: true}, DeleteMachine{MachineID: "m4"}, LeaveAgent{SessionHash: "s5"})
	r.machine("m6").OutOfService = "fan"
	r.machine("m8").Name = "WEB-7"
	r.must(b)
	for i, want := range []string{"", "(has_data)", "changed since the review", "protected", "m4 not found", "not running the agent", "out of service", "name is in use", ""} {
		reason, task := r.s.Batch("b").Items[i].Reason, r.s.Task(b.Plans[i].TaskID)
		if !strings.Contains(reason, want) || (task == nil) != (want != "") {
			t.Errorf("machine %d has %v and reason %q, want %q", i, task, reason, want)
		}
	}
	r.wantSummary("9 machines: 2 installing, 7 skipped")
}

func TestARefusedBatchChangesNothing(t *testing.T) {
	t.Parallel()
	r := rackRig(t, 2)
	for _, c := range []struct {
		code  Code
		spoil func(*CreateBatch)
	}{
		{Invalid, func(b *CreateBatch) { b.Confirm = 1 }},
		{Invalid, func(b *CreateBatch) { b.Plans[1].MachineID = "m0" }},
		{Invalid, func(b *CreateBatch) { b.Plans[1].TaskID = "b-0" }},
		{Invalid, func(b *CreateBatch) { b.Plans, b.Confirm = nil, 0 }},
		{Precondition, func(b *CreateBatch) { b.Settings.UserData = "#!/bin/sh" }},
	} {
		b := r.reviewed("b", 2)
		c.spoil(&b)
		r.refused(c.code, b)
	}
	r.s.level = LevelFirst
	for _, b := range []Body{r.reviewed("b", 2), DecideBatch{}, PutPreset{}, DeletePreset{}} {
		r.refused(Conflict, b)
	}
}

func TestABatchFollowsRetriedAndDeletedTasks(t *testing.T) {
	t.Parallel()
	r := rackRig(t, 2)
	b := r.reviewed("b", 2)
	r.must(b)
	r.writeDisk("b-0", diskBroke)
	r.must(DecideBatch{ID: "b", Action: BatchCancel})
	r.wantSummary("2 machines: 1 failed, 1 cancelled")
	r.must(RetryTask{TaskID: "b-0", PhoneToken: "again"}, RetryTask{TaskID: "b-1"})
	r.wantSummary("2 machines: 2 waiting for approval")
	r.must(DeleteTask{TaskID: "b-1"}, DecideBatch{ID: "b", Action: BatchApprove, Plans: b.Plans, Confirm: 2})
	r.writeDisk("b-0", nil)
	r.must(ReportUp{PhoneToken: "again"})
	r.wantSummary("1 of 2 machines in 12 s; 1 cancelled")
}

func TestOnlyFinishedBatchesMakeWay(t *testing.T) {
	t.Parallel()
	r := rackRig(t, maxBatches+1)
	one := func(i int) CreateBatch {
		return CreateBatch{ID: fmt.Sprint("b", i), Settings: Settings{Image: "debian-12"}, Plans: []BatchPlan{{MachineID: fmt.Sprint("m", i), TaskID: fmt.Sprint("t", i)}}}
	}
	for i := range maxBatches {
		r.must(one(i))
	}
	r.refused(Conflict, one(maxBatches))
	r.must(CancelTask{TaskID: "t7"}, one(maxBatches), RetryTask{TaskID: "t7"})
	if r.s.Batch("b7") != nil || len(r.s.Batches()) != maxBatches {
		t.Errorf("%d batches are kept", len(r.s.Batches()))
	}
}

func TestTheLargestBatchIsOneSmallCommand(t *testing.T) {
	t.Parallel()
	r := rackRig(t, MaxBatch)
	b := r.reviewed("b", MaxBatch)
	r.must(b)
	r.wantSummary("1000 machines: 1000 waiting for a second approver")
	if raw, _ := (Command{Body: b}).Encode(); len(raw) > 1<<18 || len(r.events) != 3*MaxBatch+2 {
		t.Errorf("%d bytes and %d events", len(raw), len(r.events))
	}
}

func TestATaskRenamesItsMachineOnlyOnceInstalled(t *testing.T) {
	t.Parallel()
	r := rackRig(t, 0)
	r.must(report("boot"), create("t1"))
	before := r.machine("m1").Name
	if r.install("t1"); before != "ser1" || r.machine("m1").Name != "web1" {
		t.Errorf("it was called %s, then %s", before, r.machine("m1").Name)
	}
}

func TestAMachineOutOfServiceGetsNoTaskOrApproval(t *testing.T) {
	t.Parallel()
	r := rackRig(t, 0)
	r.must(report("boot"), create("t1"))
	r.machine("m1").OutOfService = "fan"
	r.refused(Conflict, r.approve("t1"))
	r.must(CancelTask{TaskID: "t1"})
	r.refused(Conflict, RetryTask{TaskID: "t1"})
	r.refused(Conflict, create("t2"))
}

func TestBatchesAndPresetsPrintNoSecrets(t *testing.T) {
	t.Parallel()
	set, plans := Settings{UserData: "hunter2"}, []BatchPlan{{PhoneToken: "hunter2"}}
	for _, v := range []any{set, &Preset{Settings: set}, PutPreset{Preset: Preset{Settings: set}}, CreateBatch{Settings: set, Plans: plans}, DecideBatch{Plans: plans}} {
		if got := fmt.Sprintf("%v %+[1]v %#[1]v %[1]s", v); strings.Contains(got, "hunter2") {
			t.Error(got)
		}
	}
}

func TestAMachineWithAnIDConflictFallsOutOfALaterApproval(t *testing.T) {
	t.Parallel()
	r := rackRig(t, 2)
	b := r.reviewed("b", 2)
	r.must(CreateBatch{ID: "b", Settings: b.Settings, Plans: []BatchPlan{
		{MachineID: "m0", TaskID: "t0", Hostname: "web-0"}, {MachineID: "m1", TaskID: "t1", Hostname: "web-1"}}})
	if _, err := r.do(seen("other", uuid2, "OTHER", r.machine("m0").AgentMAC)); err == nil {
		t.Fatal("no question was raised")
	}
	r.must(DecideBatch{ID: "b", Action: BatchApprove, Plans: b.Plans, Confirm: 2})
	r.wantSummary("2 machines: 1 waiting for approval, 1 installing")
}
