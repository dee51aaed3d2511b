package fleet

import (
	"fmt"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

func TestACertificateNamesTheKindOfMedia(t *testing.T) {
	t.Parallel()
	for want, d := range map[string]wire.Disk{
		MediaRemote:   {Erasing: &wire.EraseOffer{Remote: true}},
		MediaRAID:     {Erasing: &wire.EraseOffer{RAID: "megaraid_sas"}},
		MediaVirtual:  {Transport: "virtio"},
		"":            {Transport: "usb", Rotational: true},
		MediaMagnetic: {Rotational: true},
		MediaFlash:    {Erasing: &wire.EraseOffer{}},
	} {
		wantSame(t, "media", mediaOf(d), want)
	}
}

func TestADiskIsCertifiedOnlyByTheApprovedCommand(t *testing.T) {
	t.Parallel()
	planned := wire.PlanDisk{Emptied: true, Command: wire.CommandOverwrite}
	judged := func(last wire.DiskErasure) (d CertifiedDisk) {
		d.judge(planned, &wire.Progress{Disks: []wire.DiskErasure{last}})
		return d
	}
	wantSame(t, "no command", judged(wire.DiskErasure{State: wire.EraseDone, Markers: 1}).Why, WhyUnverified)
	wantSame(t, "kept data", judged(wire.DiskErasure{State: wire.EraseKeptData}).Why, WhyKeptData)
	var silent CertifiedDisk
	silent.judge(planned, nil)
	wantSame(t, "no progress", silent.Why, WhyUnfinished)

	r := certifying(t, Settings{Erase: wire.EraseQuick}, nil)
	disks := r.allVerified()
	disks[0].Markers = 0
	wantSame(t, "a quick erase needs no markers", r.endWith(disks, nil).NotErased, nil)
	r.wantAuditArgs("task.certified", audit.Args{"whole": false, "sanitized": false})
}

func TestAMachineIsSanitizedOnlyIfEveryDiskIs(t *testing.T) {
	t.Parallel()
	cleared := CertifiedDisk{Achieved: wire.EraseClear}
	mixed := EraseCertificate{Erased: []CertifiedDisk{cleared, {Achieved: wire.EraseQuick}}}
	wantSame(t, "one quick erase", mixed.sumUp(true), ResultPartial)
	remote := EraseCertificate{Erased: []CertifiedDisk{cleared}, NotErased: []CertifiedDisk{{Media: MediaRemote, Why: WhyFailed}}}
	wantSame(t, "a remote disk failed", remote.sumUp(true), ResultPartial)
	for _, truncated := range []bool{false, true} {
		r := certifying(t, Settings{Erase: wire.EraseClear}, nil)
		r.machine("m1").Inventory.Truncated = truncated
		wantSame(t, "last seen", r.endWith(r.allVerified(), nil).Erased[0].LastSeen, time.Time{})
		r.wantAuditArgs("task.certified", audit.Args{"whole": !truncated, "sanitized": true})
	}
}

func TestOnlyAPurgeOfItsOwnDiskReachesAHiddenArea(t *testing.T) {
	t.Parallel()
	a, b := sda(), disk("B", 100)
	inv := wire.Inventory{Version: wire.InventoryVersion, Disks: []wire.Disk{a, b}, Hidden: []wire.HiddenStorage{{Disk: a.ID()}}}
	purged, cleared := CertifiedDisk{Achieved: wire.ErasePurge}, CertifiedDisk{Achieved: wire.EraseClear}
	fellBack := CertifiedDisk{Achieved: wire.EraseClear, InsteadOf: wire.CommandSanitizeBlock}
	for name, test := range map[string]struct {
		own, other CertifiedDisk
		inPlan     []string
		want       int
	}{
		"purged":            {purged, cleared, nil, 0},
		"other disk purged": {cleared, purged, nil, 1},
		"fallback":          {fellBack, cleared, []string{"elsewhere"}, 1},
		"named in the plan": {cleared, fellBack, []string{"the area"}, 0},
	} {
		test.own.DiskID, test.other.DiskID = a.ID(), b.ID()
		e := EraseCertificate{Method: wire.EraseClear, Erased: []CertifiedDisk{test.own, test.other}, NotReached: test.inPlan}
		wantSame(t, name, len(e.placesBeyondPlan(inv)), test.want)
		e.Method = wire.EraseQuick
		wantSame(t, name+", quick", e.placesBeyondPlan(inv), nil)
	}
}

func TestEachEndOfAnEraseGetsOneCertificate(t *testing.T) {
	t.Parallel()
	r := clearedAt(t, Level)
	task := r.task("t1").clone()
	announce := func(what string, want uint64) {
		t.Helper()
		r.s.followErasures(Command{At: task.FinishedAt}, []Event{{Type: EventStatus, Task: task}})
		wantSame(t, "certificates after "+what, r.s.CertificatesIssued(), want)
	}
	announce("the same end", 1)
	task.ID = "t2"
	announce("another task at that time", 2)
	task.FinishedAt = task.FinishedAt.Add(time.Hour)
	announce("a retry", 3)
	task.ID, task.MachineID = "t3", "forgotten"
	announce("a task without a machine", 3)
}

func TestAStoppedEraseIsNotEndedByItsAgent(t *testing.T) {
	t.Parallel()
	now := newRig(t).at
	for _, status := range []wire.Status{wire.StatusCancelled, wire.StatusInterrupted, wire.StatusFailed} {
		task := Task{Status: status, DisksHeardAt: now, FinishedAt: now}
		wantSame(t, string(status), task.isEndedByAgent(), status == wire.StatusFailed)
		wantSame(t, "last heard", task.lastHeard(), now)
	}
	wantSame(t, "last heard without progress", (&Task{StartedAt: now}).lastHeard(), now)
}

func TestOldCertificatesGetTheirWarningsFromTheMachineRecord(t *testing.T) {
	t.Parallel()
	before, after := newRig(t).at, newRig(t).at.Add(time.Hour)
	for name, test := range map[string]struct {
		want   CaveatKind
		change func(*State, *Machine)
	}{
		"forgotten":      {"", func(s *State, _ *Machine) { delete(s.machines, "m1") }},
		"task deleted":   {"", func(_ *State, m *Machine) { m.TaskID = "" }},
		"earlier report": {"", func(_ *State, m *Machine) { m.Inventory.Disks = nil }},
		"earlier OS":     {CaveatHasSystem, func(_ *State, m *Machine) { m.Installed = &Installed{At: before} }},
		"later OS":       {CaveatInstalled, func(_ *State, m *Machine) { m.Installed = &Installed{At: after} }},
		"install waits":  {"", func(s *State, _ *Machine) { s.tasks["t1"] = &Task{} }},
		"install began":  {CaveatInstalled, func(s *State, _ *Machine) { s.tasks["t1"] = &Task{StartedAt: after} }},
		"later erase":    {"", func(s *State, _ *Machine) { s.tasks["t1"].StartedAt = after }},
		"earlier boot":   {"", func(_ *State, m *Machine) { m.LastBoot = &ProfileBoot{At: before} }},
		"later boot":     {CaveatBooted, func(_ *State, m *Machine) { m.LastBoot = &ProfileBoot{At: after} }},
		"every boot":     {CaveatBooted, func(_ *State, m *Machine) { m.EveryBoot = &EveryBoot{} }},
	} {
		t.Run(name, func(t *testing.T) {
			r := clearedAt(t, LevelConsent)
			test.change(r.s, r.machine("m1"))
			r.wantCaveat(1, test.want)
			other := &Machine{ID: "m2", Installed: &Installed{At: after}}
			wantSame(t, "warning from another machine", r.s.caveatInRecord(r.s.Certificate(1), other), nil)
		})
	}
}

func TestAMovedDiskIsWrittenOnlyByAnInstallOnIt(t *testing.T) {
	t.Parallel()
	for size, want := range map[uint64]CaveatKind{100: CaveatDiskMoved, 900: CaveatWritten} { // the smaller disk gets the OS
		r := clearedAt(t, Level)
		r.must(currentReport("boot-2", sda(), disk("B", 480), offering("LUN", wire.EraseOffer{Remote: true})))
		r.wantCaveat(1, "")
		other := rackReport(0, disk("B", 480))
		other.Inventory.Disks = append(other.Inventory.Disks, disk("C", size))
		r.must(other)
		r.must(r.reviewed("b", 1))
		r.must(r.start("b-0"))
		r.wantCaveat(1, want)
	}
}

func TestACertificateWarnsOfWhatBootsAfterTheErase(t *testing.T) {
	t.Parallel()
	r := certifying(t, Settings{Erase: wire.EraseClear}, nil)
	r.machine("m1").EveryBoot = &EveryBoot{Profile: "live"}
	r.endWith(r.allVerified(), nil)
	r.wantCaveat(1, CaveatBooted)

	r = clearedAt(t, Level)
	r.must(PutCluster{Cluster{ID: "c"}}, currentReport("boot-2", sda(), disk("B", 480)), create("t2"))
	r.must(r.approve("t2"))
	r.at = r.at.Add(2 * time.Hour)
	r.answers(Origin{}, r.start("t2"), "expired")
	r.wantCaveat(1, "")
}

func TestACertificateOmitsAPlaceholderAssetTag(t *testing.T) {
	t.Parallel()
	r := certifying(t, Settings{Erase: wire.EraseClear}, func(inv *wire.Inventory) { inv.System.AssetTag = "Default string" })
	wantSame(t, "asset tag", r.endWith(r.allVerified(), nil).Machine.AssetTag, "")
}

func TestAWarningReachesAFreeMachineUnderANewID(t *testing.T) {
	t.Parallel()
	r := clearedAt(t, Level)
	again := currentReport("boot-2", sda(), disk("B", 480))
	again.NewID = "m9"
	r.must(DeleteMachine{MachineID: "m1"}, again, clearingPool("lab", "m9"))
	r.must(approvalOfMember(r.s, r.machine("m9"), false))
	wantReason(t, "certified", r.machine("m9").CheckHandOut(nil), "")
	r.must(rackReport(0, disk("B", 480)))
	wantReason(t, "its disk was seen elsewhere", r.machine("m9").CheckHandOut(nil), "may have been written")
}

func TestAMissingDiskOrAWarningKeepsAMemberFromBeingFreed(t *testing.T) {
	t.Parallel()
	for level, want := range map[int]bool{LevelPlans: true, Level: false} {
		r := clearedAt(t, level)
		r.must(clearingPool("lab", "m1"))
		r.must(approvalOfMember(r.s, r.machine("m1"), true))
		e, m := r.s.Certificate(1), r.machine("m1")
		m.MissingDisks = []wire.DiskID{{Serial: "C"}}
		wantSame(t, fmt.Sprint("freed with a missing disk at level ", level), r.s.frees(e, m), want)
		m.MissingDisks = nil
		r.s.addCaveat(e, &Caveat{Kind: CaveatBooted})
		wantSame(t, fmt.Sprint("freed with a warning at level ", level), r.s.frees(e, m), want)
	}
}

func TestAnInterruptedEraseWarnsOfAnErasedDiskThatIsGone(t *testing.T) {
	t.Parallel()
	r := certifying(t, Settings{Erase: wire.EraseClear}, nil)
	r.must(r.reportDisks("t1", r.allVerified()), currentReport("boot-2", sda()))
	r.wantCaveat(1, CaveatDiskMissing)
}
