package fleet

import (
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

func blankDiskA(residue wire.Residue) wire.Disk {
	d := diskAWith(wire.Contents{})
	d.Residue = residue
	return d
}

func TestPoolsAndEncryptedInstallsReadOneHistory(t *testing.T) {
	t.Parallel()
	blank := blankDiskA("")
	encrypt := func(r *rig) { r.rebootWith(usedDiskA()); r.runInstall(taskWith("t1", encrypted), nil) }
	restore := func(r *rig) {
		r.s.cluster = &Cluster{ID: "c1", Epoch: 1}
		r.must(RaiseEpoch{Reason: "restored"})
	}
	for name, c := range map[string]struct {
		past           func(*rig)
		clears, erases bool
	}{
		"new":             {past: func(*rig) {}},
		"wiped":           {func(r *rig) { r.rebootWith(usedDiskA()); r.rebootWith(blank) }, true, true},
		"data in samples": {func(r *rig) { r.rebootWith(blankDiskA(wire.ResidueFound)); r.rebootWith(blank) }, true, true},
		"samples failed":  {func(r *rig) { r.rebootWith(blankDiskA(wire.ResidueUnknown)) }, true, true},
		"samples retried": {past: func(r *rig) { r.rebootWith(blankDiskA(wire.ResidueUnknown)); r.rebootWith(blank) }},
		"old agent": {clears: true, erases: true, past: func(r *rig) {
			b := withTPM(report("old", blank))
			b.Inventory.Version = wire.VersionSamples - 1
			r.must(b)
		}},
		"restored":             {restore, true, true},
		"restored and sampled": {past: func(r *rig) { restore(r); r.rebootWith(blank) }},
		"purged to a pattern": {past: func(r *rig) {
			d := usedDiskA()
			d.Erasing = &wire.EraseOffer{Commands: []wire.EraseCommand{wire.CommandSanitizeCrypto}}
			r.rebootWith(d)
			r.eraseWith("e1", Settings{Erase: wire.ErasePurge})
			r.rebootWith(blankDiskA(wire.ResidueFound))
		}},
		"purged to zeros, and written": {clears: true, erases: true, past: func(r *rig) {
			d := usedDiskA()
			d.Erasing = &wire.EraseOffer{Commands: []wire.EraseCommand{wire.CommandSanitizeCrypto}}
			r.rebootWith(d)
			disks := r.startErase("e1", Settings{Erase: wire.ErasePurge})
			disks[0].LeftZeros = true
			end := r.finish("e1", nil)
			end.Disks = disks
			r.must(end)
			r.rebootWith(blankDiskA(wire.ResidueFound))
		}},
		"a new RAID volume": {clears: true, erases: true, past: func(r *rig) {
			volume := blankDiskA("")
			volume.Erasing = &wire.EraseOffer{RAID: "megaraid_sas"}
			r.rebootWith(volume)
		}},
		"encrypted": {past: encrypt, erases: true},
		"encrypted and forgotten": {erases: true, past: func(r *rig) {
			encrypt(r)
			d := r.machine("m1").Inventory.Disks[0]
			r.must(DeleteMachine{MachineID: "m1"})
			r.reloadSnapshot()
			r.rebootWith(d)
		}},
		"encrypted, wiped and put back": {clears: true, erases: true, past: func(r *rig) {
			encrypt(r)
			d := r.machine("m1").Inventory.Disks[0]
			r.rebootWith(blank)
			r.rebootWith(d)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			r := readyToEncrypt(t, blank)
			c.past(r)
			wantSame(t, "clears", r.plansClear(encrypted), c.clears)
			if m := r.machine("m1"); m.Inventory.Disks[0].Contents.Blank() {
				wantSame(t, "--follow prompts", len(r.s.UsedBlankDisks(m)) > 0, c.clears)
			}
			r.must(labWith("m1"))
			wantSame(t, "erases", r.s.IsErasedOnApproval(r.machine("m1")), c.erases)
		})
	}
}

func TestAnEncryptedMirrorIsClearedOnce(t *testing.T) {
	t.Parallel()
	disks := disksBySerial("A B")
	disks[1].Residue = wire.ResidueFound
	r := readyToEncrypt(t, disks...)
	mirror := Settings{Image: "encrypting", Mirror: true, Disk: "A,B"}
	wantSame(t, "first install", r.plansClear(mirror), true)
	r.runInstall(taskWith("t1", mirror), nil)
	r.rebootWith(r.machine("m1").Inventory.Disks...)
	wantSame(t, "reinstall", r.plansClear(mirror), false)
}

func TestDataThatTurnsUpEndsAnApprovalAndAMachinesFreedom(t *testing.T) {
	t.Parallel()
	r := readyToEncrypt(t, blankDiskA(""))
	r.must(taskWith("t1", encrypted))
	r.must(r.approve("t1"))
	r.rebootWith(blankDiskA(wire.ResidueFound))
	wantSame(t, "status", r.task("t1").Status, wire.StatusNeedsReview)

	here, elsewhere := currentReport("b2"), reportElsewhere()
	for _, b := range []ReportMachine{here, elsewhere} {
		p := memberIn(t, PoolFree)
		b.Inventory.Disks[0].Residue = wire.ResidueFound
		p.must(b)
		p.wantAvailable(false)
	}
}

func atLevel10(t *testing.T, d wire.Disk) poolRig {
	r := poolRig{newRig(t)}
	r.must(RaiseLevel{LevelDefaults}, encryptingImage(), withTPM(report("boot-0", d)))
	return r
}

func TestABlankDiskIsNotNewAtLevel10(t *testing.T) {
	t.Parallel()
	r := atLevel10(t, blankDiskA(""))
	wantSame(t, "clears", r.plansClear(encrypted), true)
	r.must(labWith("m1"))
	r.must(r.approval(false)) // as a node of that level would
	r.must(RaiseLevel{Level})
	r.wantAvailable(false)
	r.clear("e1")
	r.wantAvailable(true)
}

func TestADiskThatWasEncryptedAtLevel10IsClearedAgain(t *testing.T) {
	t.Parallel()
	r := atLevel10(t, usedDiskA())
	r.runInstall(taskWith("t1", encrypted), nil)
	r.must(RaiseLevel{Level})
	wantSame(t, "clears", r.plansClear(encrypted), true)
}

// plannerWithoutHistory never clears a disk, as the planner of level 10 for one that is blank or encrypted.
type plannerWithoutHistory struct{ CurrentPlanner }

func (p plannerWithoutHistory) Make(in planning.Input) (wire.Plan, error) {
	in.Advice.NeedNoClear = []wire.DiskID{usedDiskA().ID()}
	return p.CurrentPlanner.Make(in)
}

func TestAnEncryptedInstallStaysApprovedAtTheUpgrade(t *testing.T) {
	t.Parallel()
	luks := diskAWith(wire.Contents{Table: "gpt", Local: []string{"luks"}})
	for name, c := range map[string]struct {
		planner       Planner
		before, after wire.Disk
		want          wire.Status
	}{
		"encrypted":      {plannerWithoutHistory{}, luks, luks, wire.StatusApproved},
		"new":            {plannerWithoutHistory{}, blankDiskA(""), blankDiskA(""), wire.StatusApproved},
		"needless clear": {CurrentPlanner{}, blankDiskA(""), blankDiskA(""), wire.StatusApproved},
		"data is found":  {plannerWithoutHistory{}, blankDiskA(""), blankDiskA(wire.ResidueFound), wire.StatusNeedsReview},
	} {
		r := atLevel10(t, c.before)
		r.planner = c.planner
		r.must(taskWith("t1", encrypted))
		r.must(r.approve("t1"))
		r.planner = CurrentPlanner{}
		r.must(RaiseLevel{Level})
		r.rebootWith(c.after)
		wantSame(t, name, r.task("t1").Status, c.want)
	}
}
