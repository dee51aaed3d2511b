package fleet

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/lpmos/lpmos/agent/wire"
)

// encryptingImage is mirrorImage with a placeholder before its root.
func encryptingImage() PutImage {
	put := mirrorImage()
	put.Image.Name, put.Image.Digest = "encrypting", strings.Repeat("ec", 32)
	f := put.Image.Facts
	header := wire.Partition{Number: 3, StartBytes: f.Partitions[1].StartBytes, SizeBytes: wire.HeaderBytes, Label: wire.HeaderLabel}
	f.Partitions[1].StartBytes += wire.HeaderBytes
	f.Partitions = append(f.Partitions, header)
	f.UUIDs = []wire.VolumeUUIDs{{Partition: 3, PartUUID: "luks-uuid"}}
	return put
}

func withTPM(b ReportMachine) ReportMachine {
	b.Inventory.Version, b.Inventory.TPM = wire.InventoryVersion, &wire.TPM{Version: "2.0"}
	return b
}

func taskWith(id string, set Settings) CreateTask {
	b := create(id)
	b.Spec = SpecOf(set)
	return b
}

func (r *rig) putKey(task string) PutRecoveryKey {
	t := r.task(task)
	return PutRecoveryKey{TaskID: task, Generation: t.Generation, SessionHash: r.sessionOf(t), Sealed: fmt.Append(nil, "sealed ", r.index)}
}

// readyToEncrypt has the machine m1 waiting with these disks.
func readyToEncrypt(t testing.TB, disks ...wire.Disk) *rig {
	r := newRig(t)
	r.must(RaiseLevel{Level}, mirrorImage(), encryptingImage(), withTPM(report("boot-0", disks...)))
	return r
}

// runInstall takes a new task to its end, which failure may be nil for.
func (r *rig) runInstall(b CreateTask, failure *wire.TaskError) {
	r.t.Helper()
	r.must(b)
	r.must(r.approveErase(b.ID))
	r.must(r.start(b.ID))
	if r.task(b.ID).Plan.Encryption != nil {
		r.must(r.putKey(b.ID))
	}
	end := r.finish(b.ID, failure)
	if len(r.task(b.ID).Plan.Cleared()) > 0 {
		end.Disks = r.disksIn(b.ID, wire.EraseDone)
	}
	r.must(r.advance(b.ID, wire.StageConfiguring, 95), end)
}

// rebootWith has the agent of m1 report these disks.
func (r *rig) rebootWith(disks ...wire.Disk) {
	r.t.Helper()
	r.must(withTPM(report(fmt.Sprint("boot-", r.index), disks...)))
}

// wantKeys compares the keys of m1, written as "t2[A]* t1[B]". A star marks the current one.
func (r *rig) wantKeys(want string) {
	r.t.Helper()
	keys, hasCurrent := r.s.RecoveryKeysOf(r.machine("m1"))
	var got []string
	for _, key := range keys {
		got = append(got, fmt.Sprint(key.TaskID, key.Disks))
	}
	if hasCurrent {
		got[0] += "*"
	}
	wantSame(r.t, "keys", strings.Join(got, " "), want)
}

func TestOnlyTheInstallingAgentStoresAKeyAndTheFirstWins(t *testing.T) {
	t.Parallel()
	r := readyToEncrypt(t, disksBySerial("A")...)
	r.must(taskWith("t1", Settings{Image: "encrypting"}))
	r.must(r.approve("t1"))
	r.refused(Conflict, r.putKey("t1"))
	r.must(r.start("t1"))
	stranger, later := r.putKey("t1"), r.putKey("t1")
	stranger.SessionHash = "another"
	later.Generation++
	r.refused(Conflict, stranger)
	r.refused(Conflict, later)
	first := r.putKey("t1")
	r.must(first)
	r.must(r.putKey("t1"))
	wantSame(t, "key", string(r.s.RecoveryKeyOf(r.task("t1")).Sealed), string(first.Sealed))
	r.wantKeys("t1[A]*")

	r.must(CancelTask{TaskID: "t1"}, taskWith("t2", Settings{Image: "mirrored"}))
	r.must(r.approve("t2"))
	r.must(r.start("t2"))
	r.refused(Conflict, r.putKey("t2"))
}

func TestAKeyStaysUntilAllOfItsDisksAreOverwritten(t *testing.T) {
	t.Parallel()
	r := readyToEncrypt(t, disksBySerial("A B")...)
	r.runInstall(taskWith("t1", Settings{Image: "encrypting", Mirror: true}), nil)
	r.must(systemSays("A B"), systemSays("A N+"))
	r.wantKeys("t1[A B N]*")

	r.rebootWith(disksBySerial("A")...)
	r.runInstall(taskWith("t2", Settings{Image: "encrypting"}), &wire.TaskError{Code: wire.CodeDiskBusy, Message: "busy"})
	r.wantKeys("t2[A] t1[A B N]") // the disk was reported blank
	r.runInstall(taskWith("t3", Settings{Image: "encrypting"}), nil)
	r.wantKeys("t3[A]* t1[B N]")

	r.rebootWith(disksBySerial("A B")...)
	r.must(createErase("e1"))
	r.must(r.approveErase("e1"))
	r.must(r.start("e1"))
	r.wantKeys("t3[A] t1[B N]")
	r.must(r.finishErase("e1"))
	r.wantKeys("t1[N]")
}

func TestFailedInstallsDoNotPushOutTheKeyInUse(t *testing.T) {
	t.Parallel()
	r := readyToEncrypt(t, disksBySerial("A")...)
	r.must(PutPolicy{ApprovalCap: 1000, ApprovalWindow: r.s.Policy().ApprovalWindow, SecondApprover: SecondNever})
	r.runInstall(taskWith("t1", Settings{Image: "encrypting"}), nil)
	r.rebootWith(disksBySerial("A")...)
	for i := range maxRecoveryKeys + 1 {
		r.runInstall(taskWith(fmt.Sprint("failed-", i), Settings{Image: "encrypting"}), diskBroke)
	}
	keys := r.s.KeyRing("m1").Keys
	wantSame(t, "keys", len(keys), maxRecoveryKeys)
	wantSame(t, "oldest keys", keys[0].TaskID+" "+keys[1].TaskID, "t1 failed-2")
}

func TestAKeyFollowsItsDiskAndOutlastsItsMachine(t *testing.T) {
	t.Parallel()
	r := readyToEncrypt(t, disksBySerial("A")...)
	r.runInstall(taskWith("t1", Settings{Image: "encrypting"}), nil)
	encrypted := r.machine("m1").Inventory.Disks[0]
	installOn := func(i int, disk wire.Disk) {
		reported := withTPM(rackReport(i, disk))
		task := taskWith(fmt.Sprint("plain-", i), Settings{Image: "mirrored", AllowUnencrypted: true})
		task.TargetMAC = reported.MAC
		r.must(reported)
		r.runInstall(task, nil)
	}
	installOn(2, disksBySerial("A")[0]) // another virtual machine with the same serial
	installOn(3, encrypted)             // a clone
	r.wantKeys("t1[A]*")

	name := r.machine("m1").Name
	r.must(DeleteMachine{MachineID: "m1"}, NoteRecoveryKeyRead{MachineID: "m1"})
	for _, word := range []string{"m1", name, "SER1", "A"} {
		wantSame(t, "keys for "+word, len(r.s.FindRecoveryKeys(word)), 1)
	}
	r.must(withTPM(rackReport(4, encrypted))) // a new mainboard
	keys, hasCurrent := r.s.RecoveryKeysOf(r.machine("m4"))
	if len(keys) != 1 || !hasCurrent || !IsEncrypted(r.machine("m4")) {
		t.Errorf("got %d keys (current: %v), want an encrypted machine with its key", len(keys), hasCurrent)
	}
	installOn(4, encrypted)
	wantSame(t, "key rings", len(r.s.KeyRings()), 0)
}

func TestWhatCannotBeEncryptedIsRefused(t *testing.T) {
	t.Parallel()
	type change func(*wire.Inventory, *wire.ImageFacts)
	for name, c := range map[string]struct {
		change change
		kind   string
	}{
		"no TPM":   {func(inv *wire.Inventory, _ *wire.ImageFacts) { inv.TPM = nil }, "no_tpm"},
		"TPM 1.2":  {func(inv *wire.Inventory, _ *wire.ImageFacts) { inv.TPM.Version = "1.2" }, "no_tpm"},
		"0.5.0":    {func(inv *wire.Inventory, _ *wire.ImageFacts) { inv.Version = 3 }, "old_agent"},
		"0.1.0":    {func(inv *wire.Inventory, _ *wire.ImageFacts) { inv.Version = 0 }, "old_agent"},
		"layout":   {func(_ *wire.Inventory, f *wire.ImageFacts) { f.Partitions[2].SizeBytes-- }, "cannot_encrypt_image"},
		"no seed":  {func(_ *wire.Inventory, f *wire.ImageFacts) { f.NoSeed = "the table is full" }, "cannot_encrypt_image"},
		"Ignition": {func(_ *wire.Inventory, f *wire.ImageFacts) { f.Config = wire.ConfigCoreOS }, "cannot_encrypt_image"},
		"same UUID": {func(inv *wire.Inventory, _ *wire.ImageFacts) {
			inv.Disks[1].UUIDs = []wire.VolumeUUIDs{{UUID: "luks-uuid"}}
		}, "same_uuids"},
	} {
		r, image, reported := newRig(t), encryptingImage(), withTPM(report("boot", disksBySerial("A B")...))
		c.change(&reported.Inventory, image.Image.Facts)
		r.must(RaiseLevel{Level}, image, reported)
		wantSame(t, name, r.refusalOf(Settings{Image: "encrypting", Disk: "A"}), c.kind)
	}
	r := newRig(t)
	r.must(RaiseLevel{LevelHosts}, encryptingImage(), withTPM(report("boot")))
	wantSame(t, "level 6", r.refusalOf(Settings{Image: "encrypting"}), "encryption_needs_upgrade")
}

// refusalOf returns the kind of the planner's refusal to install m1, or "".
func (r *rig) refusalOf(set Settings) string {
	_, err := r.s.MakePlan(r.machine("m1"), SpecOf(set), r.s.Image(set.Image))
	if err == nil {
		return ""
	}
	return refusalIn(err).Finding.Kind
}

func TestAnEncryptedRootIsNotEditedForAConfigDrive(t *testing.T) {
	t.Parallel()
	r := readyToEncrypt(t, disksBySerial("A")...)
	m, inv := *r.machine("m1"), *r.machine("m1").Inventory
	inv.Host = &wire.Host{Storage: &wire.HostStorage{ConfigDrives: []wire.ConfigDrive{{Name: "sr0", Label: wire.ConfigDriveLabel}}}}
	m.Inventory = &inv
	for image, wantsEdit := range map[string]bool{"mirrored": true, "encrypting": false} {
		p, err := r.s.MakePlan(&m, SpecOf(Settings{Image: image, Disk: "A", UserData: "#cloud-config\n"}), r.s.Image(image))
		if err != nil {
			t.Fatal(err)
		}
		wantSame(t, image+" is edited", p.FirstBoot.Root != nil, wantsEdit)
		wantSame(t, image+" locks out", strings.Contains(fmt.Sprint(p.Findings), "config_drive_wins"), !wantsEdit)
	}
}

func TestAPlainInstallOnAnEncryptedMachineIsConfirmedEachTime(t *testing.T) {
	t.Parallel()
	r := readyToEncrypt(t, disksBySerial("A")...)
	r.runInstall(taskWith("t1", Settings{Image: "encrypting", AllowUnencrypted: true}), nil)
	wantSame(t, "plain", r.refusalOf(Settings{Image: "mirrored"}), "would_lose_encryption")
	wantSame(t, "confirmed", r.refusalOf(Settings{Image: "mirrored", AllowUnencrypted: true}), "")
	wantSame(t, "inherited", r.s.ReinstallSettings(r.machine("m1")).AllowUnencrypted, false)
	r.must(DeleteTask{TaskID: "t1"})
	wantSame(t, "inherited without the task", r.s.ReinstallSettings(r.machine("m1")).AllowUnencrypted, false)
	r.refused(Invalid, PutPreset{Preset: Preset{Name: "plain", Settings: Settings{AllowUnencrypted: true}}})

	// The record has a plain install, as after the restore of an older backup.
	encrypted := r.machine("m1").Inventory.Disks[0]
	r.rebootWith(encrypted)
	r.runInstall(taskWith("t2", Settings{Image: "mirrored", AllowUnencrypted: true}), nil)
	r.wantKeys("")
	wantSame(t, "plain again", r.refusalOf(Settings{Image: "mirrored"}), "")
	r.rebootWith(encrypted)
	wantSame(t, "by the disk", r.refusalOf(Settings{Image: "mirrored"}), "would_lose_encryption")
}

func startEncrypting(t *testing.T) *rig {
	r := readyToEncrypt(t, disksBySerial("A B")...)
	r.must(taskWith("t1", Settings{Image: "encrypting", Mirror: true}))
	r.must(r.approveErase("t1"))
	r.must(r.start("t1"))
	return r
}

func anyRecoveryKeyBody(t *rapid.T, r *rig, m *Machine) Body {
	if r.s.Task("t1") == nil {
		return NoteRecoveryKeyRead{MachineID: m.ID}
	}
	return evenly[Body](t, "kind", r.putKey("t1"), NoteRecoveryKeyRead{MachineID: m.ID}, systemSays("A N"),
		r.advance("t1", wire.StageConfiguring, 95), r.finish("t1", nil))
}

// encryptionInLog adds an encrypted install and its reinstall to a kept log.
func encryptionInLog(r *rig, do func(Body)) {
	do(encryptingImage())
	for _, id := range []string{"t140", "t141"} {
		reported := withTPM(rackReport(140, disksBySerial("ENCRYPTED")[0]))
		reported.BootID, reported.SessionHash = id, id
		task := taskWith(id, Settings{Image: "encrypting"})
		task.TargetMAC = reported.MAC
		do(reported)
		do(task)
		do(r.approve(id))
		do(r.start(id))
		do(r.putKey(id))
		do(r.advance(id, wire.StageConfiguring, 95))
		do(r.finishErase(id))
	}
	do(NoteRecoveryKeyRead{MachineID: "m140"})
	if r.s.level >= LevelDefaults {
		clearInLog(r, do)
	}
}
