package fleet

import (
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/hwraid"
)

// level12InLog gives a value to each field that LevelEvidence has added, as level11InLog does for its level.
func level12InLog(w logWriter) {
	volumeGroupsInLog(w)
	unnamedDiskInLog(w)
	cancelledRolloutInLog(w)
	unreadDrivesInLog(w)
	unidentifiedJobInLog(w)
	purgedToZerosInLog(w)
}

func unreadDrivesInLog(w logWriter) {
	partly, restarted := w.newMachine(905), w.newMachine(906)
	w.addsBMC(partly, "10.8.9.105")
	w.changes(NotePower{MachineID: partly, Seq: w.machine(partly).Power.Seq, Reading: PowerReading{State: PowerOn, Verified: true},
		Identity: &BMCIdentity{Serials: []string{"SER905"}}})
	note := w.raidNote(partly, describedMirror())
	note.Incomplete = true
	w.changes(note)

	w.addsBMC(restarted, "10.8.9.106")
	w.changes(w.raidNote(restarted, edited(asItIs)), w.raidNote(restarted, edited(vanished)))
	w.changes(w.raidNote(restarted, edited(asItIs)), w.raidNote(restarted, hwraid.Storage{}))

	dead, spare := w.newMachine(907), w.newMachine(908)
	w.installs(dead, "debian-12")
	replacement := ReplaceMachine{MachineID: dead, SpareID: spare, RAIDLevel: "1"}
	plan, err := w.s.PlanReplacement(replacement)
	if err != nil {
		w.t.Fatal(err)
	}
	replacement.Hash = plan.Hash
	w.changes(replacement)
}

// unidentifiedJobInLog deletes an OS volume after all, and then has one BIOS job take the place of another.
func unidentifiedJobInLog(w logWriter) {
	id := w.newMachine(909)
	w.installs(id, "debian-12")
	w.addsBMC(id, "10.8.9.109")
	w.bootsAgent(id)
	deletion := volumeDeletion(w.machine(id), "j909")
	deletion.Plans[0].Candidates = deletion.Plans[0].Replaced
	w.changes(deletion)
	w.stepsJob(id, NoteBMCJob{To: JobStaged})
	w.stepsJob(id, NoteBMCJob{To: JobStaged, Unidentified: "/tasks/909"})
	w.stepsJob(id, NoteBMCJob{To: JobDone, Applied: true})
	for _, job := range []string{"first", "second"} {
		change := biosJobOf(job, "Pxe")
		change.MachineID = id
		w.changes(change)
	}
}

func purgedToZerosInLog(w logWriter) {
	m := w.machine(w.newMachine(910))
	inventory := *m.Inventory
	inventory.Disks = disksBySerial("Z910")
	inventory.Disks[0].Erasing = &wire.EraseOffer{Commands: []wire.EraseCommand{wire.CommandSanitizeCrypto}}
	w.changes(ReportMachine{BootID: "purge", SessionHash: "purge", MAC: m.TargetMAC(), Inventory: inventory})
	b := taskWith("purge", Settings{Erase: wire.ErasePurge})
	b.TargetMAC = m.TargetMAC()
	w.changes(b)
	w.changes(w.approveErase(b.ID))
	w.changes(w.start(b.ID))
	end := w.finish(b.ID, nil)
	end.Disks = slices.Clone(w.task(b.ID).DiskErasures())
	end.Disks[0].State, end.Disks[0].Markers, end.Disks[0].LeftZeros = wire.EraseDone, 100, true
	w.changes(end)
}

// cancelledRolloutInLog leaves a cancelled rollout that waits for the machine that it has written.
func cancelledRolloutInLog(w logWriter) {
	written, waiting := w.newMachine(903), w.newMachine(904)
	plan := RollPlan{AtATime: 1, Patience: time.Minute, Life: rolloutLife}
	reporting := imageWithFacts()
	reporting.Image.Name = "reporting"
	reporting.Image.Digest = strings.Repeat("12", 32)
	w.changes(reporting)
	rollout := CreateBatch{ID: "ended", Settings: Settings{Image: "reporting"}, Roll: &plan}
	w.changes(w.reviewed(rollout, written, waiting), BeginRound{"ended"})
	task := "ended-" + written
	w.changes(w.start(task), w.advance(task, wire.StageConfiguring, 95), w.finish(task, nil))
	w.refuses(Origin{}, DeleteMachine{MachineID: written}, "rollout ended")
	w.changes(DecideBatch{ID: "ended", Action: BatchCancel})
	wantSame(w.t, "step after the cancellation", w.s.Batch("ended").Steps[0], StepWritten)
}

func volumeGroupsInLog(w logWriter) {
	m := w.machine(w.newMachine(901))
	inventory := *m.Inventory
	inventory.Disks = []wire.Disk{storageDisk("G", mdMember("x"), onArray(volumeGroup("1", "pve", 2), "x"))}
	w.changes(ReportMachine{BootID: "groups", SessionHash: "groups", MAC: m.TargetMAC(), Inventory: inventory})
}

// unnamedDiskInLog runs an installer that reads no answer file, and so gets no disk and does not report.
func unnamedDiskInLog(w logWriter) {
	put := kickstartProfile(hidingAnswers + "curl {{up}}\n")
	put.Profile.Name = "by-hand"
	put.Profile.Args = "quiet"
	put.Profile.Arch = "arm64"
	w.changes(put)
	w.changes(DescribeProfile{Name: "by-hand", Digest: w.s.Profile("by-hand").Digest, Arch: "amd64"})

	id := w.newMachine(902)
	b := w.taskFor(id, Settings{Profile: "by-hand"})
	w.changes(b)
	w.changes(w.approveErase(b.ID))
	w.bootsAgent(id)
	w.changes(TakeBoot{MAC: b.TargetMAC, ID: w.task(b.ID).runID()})
	w.wantStatus(b.ID, wire.StatusCompleted)
	w.changes(ReportUp{PhoneToken: w.task(b.ID).PhoneToken})
}
