package fleet

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// usedDisks are a system's disk and a larger one with data.
func usedDisks() []wire.Disk {
	data := plainDisk("DATA")
	data.SizeBytes, data.Contents.Signatures = 500*gb, []string{"ext4"}
	return []wire.Disk{withDebian(sda()), data}
}

func createErase(id string, disks ...string) CreateTask {
	return CreateTask{ID: id, RegionID: "dc1", TargetMAC: mac1, PhoneToken: "token-" + id, Spec: SpecOf(Settings{Erase: wire.EraseClear, EraseDisks: disks})}
}

func (r *rig) approveErase(task string) DecideTask {
	b := r.approve(task)
	b.Disks = len(r.task(task).Plan.Disks())
	return b
}

// erasing returns a rig whose machine m1 has begun to erase its usedDisks in task e1.
func erasing(t *testing.T) *rig {
	r := newRig(t)
	r.must(RaiseLevel{Level: Level}, debian(), currentReport("boot-1", usedDisks()...), createErase("e1"))
	r.must(r.approveErase("e1"))
	r.must(r.start("e1"))
	return r
}

// disksIn returns the task's disks in these states, the last of which stands for the rest.
func (r *rig) disksIn(task string, states ...wire.EraseState) []wire.DiskErasure {
	disks := slices.Clone(r.task(task).DiskErasures())
	for i := range disks {
		disks[i].State, disks[i].Markers = states[min(i, len(states)-1)], 1000
	}
	return disks
}

func (r *rig) reportDisks(task string, disks []wire.DiskErasure) Advance {
	b := r.advance(task, wire.StageErasing, 50)
	b.Items[0].Progress.Disks = disks
	return b
}

func (r *rig) finishErase(task string) FinishInstall {
	b := r.finish(task, nil)
	b.Disks = r.disksIn(task, wire.EraseDone)
	return b
}

func (r *rig) wantLogged(task, text string) {
	r.t.Helper()
	if !slices.ContainsFunc(r.task(task).Logs, func(l LogLine) bool { return strings.Contains(l.Text, text) }) {
		r.t.Errorf("the log of %s lacks %q: %v", task, text, r.task(task).Logs)
	}
}

func TestAnEraseLeavesTheMachineErased(t *testing.T) {
	t.Parallel()
	r := erasing(t)
	r.must(r.finishErase("e1"))
	m := r.machine("m1")
	if m.Erased == nil || m.Unfinished || !m.RunsAgent() || !planning.AllBlank(m.Inventory.Disks) || r.s.Boot(mac1).Action != BootAgent {
		t.Fatalf("the machine is %s", plain.JSON(m))
	}
	for _, record := range r.s.AuditTrail() {
		if record.Task == "e1" && strings.Contains(record.Sentence(), "install") {
			t.Errorf("the audit says %q", record.Sentence())
		}
	}
	r.refused(Conflict, ReportUp{PhoneToken: "token-e1"})

	noise := sda()
	noise.Contents.Signatures = []string{wire.UnknownData}
	r.must(currentReport("boot-2", noise))
	if r.machine("m1").Erased == nil {
		t.Error("what a change of the key leaves is taken for data")
	}
	r.must(currentReport("boot-3", withDebian(sda())))
	if r.machine("m1").Erased != nil || r.s.Boot(mac1).Action != BootLocal {
		t.Error("it still counts as erased, though somebody has put a system on it")
	}
}

func TestAnEraseIsApprovedOnlyByWhoKnowsItsDisks(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	other, task := rackReport(7, plainDisk("ONLY")), createErase("e2")
	other.Inventory.Version, task.TargetMAC = wire.InventoryVersion, other.MAC
	r.must(RaiseLevel{Level: Level}, currentReport("boot-1", usedDisks()...), createErase("e1"), other, task)
	b := r.approve("e1")
	b.CheckSerial, b.ConfirmSerial = true, Confirm(r.task("e1").Plan)
	r.refused(Conflict, b) // as a program sends it that knows only installs
	b.Disks = 1
	r.refused(Conflict, b)
	b.Disks, b.ConfirmSerial = 2, ""
	r.refused(Invalid, b)
	b.ConfirmSerial = "SK-A"
	r.must(b)

	one := r.s.Task("e2")
	row := BatchPlan{MachineID: one.MachineID, TaskID: "unused", PlanHash: one.PlanHash, HasData: true}
	r.refused(Conflict, CreateBatch{ID: "b", Settings: Settings{Image: "debian-12"}, Confirm: 1, Plans: []BatchPlan{row}})
	r.refused(Conflict, CreateBatch{ID: "b", Settings: one.Spec.Settings, Confirm: 1, Plans: []BatchPlan{row}})
	row.Disks = 1
	r.must(CreateBatch{ID: "b", Settings: one.Spec.Settings, Confirm: 1, Plans: []BatchPlan{row}})
	r.must(r.start("e2"))
	r.wantSummary("1 machine: 1 erasing")
	r.must(r.finishErase("e2"))
	r.wantSummary("1 machine erased in 2 s")
}

func TestAnEraseFromARestoredBackupGetsNoNewGrant(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.must(RaiseLevel{Level: Level}, PutCluster{Cluster{ID: "c1"}}, currentReport("boot-1", usedDisks()...), createErase("e1"))
	r.must(r.approveErase("e1"))
	r.must(r.start("e1"), RaiseEpoch{Reason: "restored"})
	r.refused(Conflict, r.start("e1"))
	r.must(currentReport("boot-1", usedDisks()...))
	r.wantLogged("e1", "the cluster started a new epoch, which cancels")
}

func TestAnEraseIsCompleteOnlyAsPlanned(t *testing.T) {
	t.Parallel()
	r := erasing(t)
	for _, spoil := range []func(*FinishInstall){
		func(b *FinishInstall) { b.Disks = nil },
		func(b *FinishInstall) { b.Disks = b.Disks[:1] },
		func(b *FinishInstall) { b.Disks[1] = b.Disks[0] },
		func(b *FinishInstall) { b.Disks[1].State = wire.EraseKeptData },
		func(b *FinishInstall) { b.Disks[1].MarkersLeft = 1 },
		func(b *FinishInstall) { b.Disks[1].Command = wire.CommandSignatures },
	} {
		b := r.finishErase("e1")
		spoil(&b)
		r.refused(Conflict, b)
	}
}

func TestAnEraseThatEndsEarlySaysWhatIsLeft(t *testing.T) {
	t.Parallel()
	for _, end := range []func(*rig) Body{
		func(*rig) Body { return CancelTask{TaskID: "e1"} },
		func(r *rig) Body { return r.finish("e1", diskBroke) },
		func(*rig) Body { return currentReport("boot-2", sda()) },
	} {
		r := erasing(t)
		disks := r.disksIn("e1", wire.EraseDone, wire.EraseRunning)
		disks[1].FlushedBytes = 200 * gb
		r.must(r.reportDisks("e1", disks))
		r.must(end(r))
		task, m := r.task("e1"), r.machine("m1")
		if got := task.DiskText(task.DiskErasures()[1]); !strings.Contains(got, "NOT ERASED: at least the first 200 GB of 500 GB") {
			t.Errorf("%s: of the second disk it says %q", task.Status, got)
		}
		r.wantLogged("e1", "data may remain on disk DATA")
		if task.Open() || m.Erased != nil || r.s.Boot(mac1).Action != BootAgent {
			t.Errorf("%s: the machine is %s", task.Status, plain.JSON(m))
		}
	}
}

func TestAnEraseGoesOnAfterAWeekAndANewBoot(t *testing.T) {
	t.Parallel()
	r := erasing(t)
	disks := r.disksIn("e1", wire.EraseDone, wire.EraseRunning)
	disks[1].Percentage, disks[1].StillSeconds = 12, 3600
	r.must(r.reportDisks("e1", disks), r.reportDisks("e1", disks))
	r.wantLogged("e1", "disk DATA reports no progress at 12 %")
	stale := r.start("e1")

	r.at = r.at.Add(7 * 24 * time.Hour)
	if r.s.Boot(mac1).Action != BootAgent || len(r.s.LapsedTasks(r.at)) > 0 {
		t.Fatal("the machine is not sent to the agent, or the approval has expired")
	}
	now := usedDisks()
	now[0].Contents, now[1].Contents = wire.Contents{}, wire.Contents{Unreadable: "sanitize in progress"}
	r.must(currentReport("boot-2", now...))
	r.refused(Conflict, stale)
	r.must(r.start("e1"))
	if task := r.task("e1"); !task.IsErasing() || !slices.Equal(task.DiskErasures(), disks) {
		t.Fatalf("the task is %s with %+v", task.Status, task.DiskErasures())
	}
	r.must(r.finishErase("e1"))
}

func TestAnEraseDoesNotGoOnBeyondItsApproval(t *testing.T) {
	t.Parallel()
	for why, c := range map[string]struct {
		meanwhile Body
		disks     []wire.Disk
	}{
		"disk DATA is missing": {ServeBoot{MAC: mac1}, []wire.Disk{sda(), plainDisk("NEW")}},
		"the hardware changed": {ServeBoot{MAC: mac1}, append(usedDisks(), plainDisk("NEW"))},
		"is now protected":     {ProtectMachine{MachineID: "m1", Protected: true}, usedDisks()},
		"out of service":       {outOfService("fan"), usedDisks()},
	} {
		r := erasing(t)
		r.must(c.meanwhile, currentReport("boot-2", c.disks...))
		r.wantLogged("e1", why)
		r.refused(Conflict, r.start("e1"))
	}
}

func TestStartingAMachineThatLostItsPowerGoesOnErasing(t *testing.T) {
	t.Parallel()
	r := erasing(t)
	r.must(PutBMC{MachineID: "m1", Address: new("10.0.9.1")})
	r.refused(Conflict, AskPower{MachineID: "m1", Action: PowerOff})
	r.refused(Conflict, AskPower{MachineID: "m1", Action: PowerCycle})
	r.must(r.reads(0, PowerOff))
	r.refused(Precondition, AskPower{MachineID: "m1", Action: PowerOn, Erases: new("")})
	r.must(AskPower{MachineID: "m1", Action: PowerOn, Erases: new(r.task("e1").PlanHash)})
	if !r.power().Request.Netboot {
		t.Error("it is not told to boot from the network")
	}
	r.must(AskPower{MachineID: "m1", Action: PowerCycle, Netboot: true})
}

func TestErasingADataDiskSparesTheSystem(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.must(RaiseLevel{Level: Level}, debian(), currentReport("boot-1", usedDisks()...), create("t1"))
	r.install("t1")
	r.must(currentReport("boot-2", usedDisks()...))
	for _, step := range []struct {
		task, disk string
		boots      BootAction
	}{{"e1", "DATA", BootLocal}, {"e2", "DISK-A", BootAgent}} {
		r.must(createErase(step.task, step.disk))
		r.must(r.approveErase(step.task))
		r.must(r.start(step.task))
		r.must(r.finishErase(step.task))
		m, spared := r.machine("m1"), step.boots == BootLocal
		if got := r.s.Boot(mac1).Action; got != step.boots || (m.Installed != nil) != spared || (m.Erased == nil) != spared {
			t.Errorf("after erasing %s it boots %s, has %+v and is %+v", step.disk, got, m.Installed, m.Erased)
		}
	}
	r.must(create("t2"))
	r.install("t2")
	if r.machine("m1").Erased != nil {
		t.Error("it is installed, and still counts as erased")
	}
}

func TestAnInstallWaitsForTheOtherDisks(t *testing.T) {
	t.Parallel()
	r, b := newRig(t), create("t1")
	b.Spec.EraseOthers = wire.EraseQuick
	r.must(RaiseLevel{Level: Level}, debian(), currentReport("boot-1", usedDisks()...), b)
	r.refused(Conflict, r.approve("t1"))
	r.must(r.approveErase("t1"))
	r.must(r.start("t1"), r.advance("t1", wire.StageConfiguring, 95))
	r.refused(Conflict, r.finish("t1", nil))
	r.must(r.finishErase("t1"))
	m := r.machine("m1")
	if m.Installed == nil || m.Erased != nil || !m.Inventory.Disks[1].Contents.Blank() {
		t.Errorf("the machine is %s", plain.JSON(m))
	}
	again, err := r.s.SpecFor(CreateBatch{Reinstall: true}, m)
	if err != nil || again.EraseOthers != "" {
		t.Errorf("a reinstall would empty the other disks again by %q (%v)", again.EraseOthers, err)
	}
}

func TestALongEraseCostsFewEntries(t *testing.T) {
	t.Parallel()
	r := erasing(t)
	disks := r.disksIn("e1", wire.EraseRunning)
	entries := 0
	for end := r.at.Add(7 * 24 * time.Hour); r.at.Before(end); r.at = r.at.Add(5 * time.Second) {
		if r.task("e1").WantsLogged(wire.Progress{Stage: wire.StageErasing, Disks: disks}, r.at) {
			r.must(r.reportDisks("e1", disks))
			entries++
		}
	}
	if entries < 1000 || entries > 1500 {
		t.Errorf("a week has cost %d entries; want one every ten minutes, and some more at first", entries)
	}
	if !r.task("e1").WantsLogged(wire.Progress{Stage: wire.StageErasing, Disks: r.disksIn("e1", wire.EraseDone)}, r.task("e1").UpdatedAt) {
		t.Error("a new state of a disk has to wait")
	}
}

func TestOlderNodesDoNotSeeErases(t *testing.T) {
	t.Parallel()
	r, install := newRig(t), create("t1")
	install.Spec.EraseOthers = wire.EraseQuick
	r.must(RaiseLevel{Level: LevelRacks}, debian(), currentReport("boot-1", raidMember("M", 1), plainDisk("A")))
	r.refused(Invalid, createErase("e1"))
	r.must(install, PutPreset{Preset: Preset{Name: "p", Settings: install.Spec.Settings}})
	if state := content(t, r.s); strings.Contains(state, "erase_others") || strings.Contains(state, `"arrays"`) || strings.Contains(state, `"erasing"`) {
		t.Errorf("the state is %s", state)
	}
}

// eraseInLog adds to a kept log an erase that outlasts a restart, and an install that empties a disk.
func eraseInLog(r *rig, do func(Body)) {
	reported := rackReport(78, sda())
	reported.Inventory.Version = wire.InventoryVersion
	reported.Inventory.Disks = []wire.Disk{raidMember("A", 2), raidMember("B", 2), namespace("n1", false, wire.CommandSanitizeBlock)}
	reported.Inventory.Detached = []wire.DetachedNamespace{{Device: "dev", Number: 2}}
	do(reported)
	task := createErase("e78", "ssd")
	task.TargetMAC = reported.MAC
	do(task)
	do(r.approveErase("e78"))
	do(r.start("e78"))
	do(r.reportDisks("e78", r.disksIn("e78", wire.EraseDone, wire.EraseRunning)))
	reported.BootID, reported.SessionHash = "after-the-cut", "s-after-the-cut"
	reported.Inventory.Disks = slices.Clone(reported.Inventory.Disks)
	reported.Inventory.Disks[0].Contents = wire.Contents{}
	do(reported)
	do(r.finishErase("e78"))
	do(CreateTask{ID: "t78", TargetMAC: reported.MAC, PhoneToken: "token-78", Spec: SpecOf(Settings{Image: "debian-12", EraseOthers: wire.EraseQuick})})
	do(r.approveErase("t78"))
}

func TestAMachineWithADiskWithoutASizeIsNotCertifiedWhole(t *testing.T) {
	t.Parallel()
	r, reported := newRig(t), currentReport("boot-1", usedDisks()...)
	reported.Inventory.Unusable = []string{"X422 S520"}
	r.must(RaiseLevel{Level: Level}, reported, createErase("e1"))
	r.must(r.approveErase("e1"))
	r.must(r.start("e1"))
	r.must(r.finishErase("e1"))
	if e := r.s.Certificate(1); e.Result != ResultPartial || !strings.Contains(plain.JSON(e.NotReached), "S520") {
		t.Errorf("the certificate is %s", plain.JSON(e))
	}
}
