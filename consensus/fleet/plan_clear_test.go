package fleet

import (
	"slices"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

var encrypted = Settings{Image: "encrypting", Disk: "A"}

func diskAWith(c wire.Contents) wire.Disk {
	d := disksBySerial("A")[0]
	d.Contents = c
	return d
}

func usedDiskA() wire.Disk { return diskAWith(wire.Contents{Signatures: []string{"xfs"}}) }

// plansClear reports whether an install of m1 would clear a disk first.
func (r *rig) plansClear(set Settings) bool {
	r.t.Helper()
	p, err := r.s.MakePlan(r.machine("m1"), SpecOf(set), r.s.Image(set.Image))
	if err != nil {
		r.t.Fatal(err)
	}
	return len(p.Cleared()) > 0
}

func TestAnEncryptedInstallClearsAUsedDisk(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		contents wire.Contents
		clears   bool
	}{
		"new":               {},
		"encrypted":         {wire.Contents{Table: "gpt", Local: []string{"luks"}}, true},
		"one LUKS volume":   {wire.Contents{Signatures: []string{"luks"}}, true},
		"unrecognized data": {wire.Contents{Signatures: []string{wire.UnknownData}}, true},
		"an OS":             {withDebian(sda()).Contents, true},
		"a filesystem":      {usedDiskA().Contents, true},
	} {
		r := readyToEncrypt(t, diskAWith(c.contents))
		wantSame(t, name, r.plansClear(encrypted), c.clears)

		skipping := encrypted
		skipping.SkipClear = true
		r.must(taskWith("t1", skipping))
		plan := r.task("t1").Plan
		isWarning := func(f wire.Finding) bool { return f.Kind == "old_data_stays_readable" }
		wantSame(t, name+": disks cleared with skip_clear", len(plan.Cleared()), 0)
		wantSame(t, name+": warning with skip_clear", slices.ContainsFunc(plan.Findings, isWarning), c.clears)
	}
}

func TestOnlyAThoroughEraseSavesTheClear(t *testing.T) {
	t.Parallel()
	for method, clears := range map[wire.EraseMethod]bool{wire.EraseQuick: true, wire.EraseClear: false} {
		r := readyToEncrypt(t, usedDiskA())
		r.eraseWith("e1", Settings{Erase: method})
		r.rebootWith(diskAWith(wire.Contents{}))
		wantSame(t, string(method), r.plansClear(encrypted), clears)
	}
}

func TestAnAllocatedMachineIsNotClearedAgain(t *testing.T) {
	t.Parallel()
	r := poolRig{readyToEncrypt(t, diskAWith(wire.Contents{}))}
	r.must(clearingPool("lab", "m1"))
	r.handOut(time.Time{})
	wantSame(t, "clears", r.plansClear(encrypted), false)
}

func TestAClearIsNeverSkippedSilently(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.must(RaiseLevel{LevelDefaults - 1}, encryptingImage(), withTPM(report("boot-0", usedDiskA())))
	wantSame(t, "an older cluster", r.refusalOf(encrypted), "clearing_needs_upgrade")

	older := withTPM(report("boot-1", usedDiskA()))
	older.Inventory.Version = wire.VersionClear - 1
	r.must(RaiseLevel{LevelDefaults}, older)
	wantSame(t, "an older agent", r.refusalOf(encrypted), "old_agent")

	r.rebootWith(usedDiskA())
	r.must(taskWith("t1", encrypted))
	r.must(r.approveErase("t1"))
	r.must(r.start("t1"))
	r.must(r.putKey("t1"), r.advance("t1", wire.StageConfiguring, 95))
	_, _, err := r.apply(r.command(r.finish("t1", nil)))
	wantSame(t, "completing without the clear", ErrorCode(err), Conflict)
	r.must(r.finishErase("t1"))
}

func TestSkipClearHoldsForOneRequest(t *testing.T) {
	t.Parallel()
	r := readyToEncrypt(t, usedDiskA())
	skipping := encrypted
	skipping.SkipClear = true
	r.runInstall(taskWith("t1", skipping), nil)
	wantSame(t, "inherited by a reinstall", r.s.ReinstallSettings(r.machine("m1")).SkipClear, false)
	_, _, err := r.apply(r.command(PutPreset{Preset: Preset{Name: "p", Settings: skipping}}))
	wantSame(t, "in a preset", ErrorCode(err), Invalid)
}

// clearInLog adds an encrypted install that clears its disk, and one that skips that, to a kept log.
func clearInLog(r *rig, do func(Body)) {
	for _, id := range []string{"t142", "t143"} {
		used := disksBySerial("CLEARED")[0]
		used.Contents = usedDiskA().Contents
		reported := withTPM(rackReport(142, used))
		reported.BootID, reported.SessionHash = id, id
		task := taskWith(id, Settings{Image: "encrypting", SkipClear: id == "t143"})
		task.TargetMAC = reported.MAC
		do(reported)
		do(task)
		do(r.approve(id))
		do(r.start(id))
		do(r.putKey(id))
		do(r.advance(id, wire.StageConfiguring, 95))
		do(r.finishErase(id))
	}
}
