package fleet

import (
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

// level12InLog gives a value to each field that LevelEvidence has added, as level11InLog does for its level.
func level12InLog(w logWriter) {
	volumeGroupsInLog(w)
	unnamedDiskInLog(w)
	cancelledRolloutInLog(w)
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
