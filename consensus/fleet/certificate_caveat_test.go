package fleet

import (
	"bytes"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

// startErase starts an erase on m1, and returns what its agent says of the disks if all goes well.
func (r *rig) startErase(id string, set Settings) (verified []wire.DiskErasure) {
	r.t.Helper()
	b := create(id)
	b.Spec = SpecOf(set)
	r.must(b)
	r.must(r.approveErase(id))
	r.must(r.start(id))
	for _, d := range r.task(id).DiskErasures() {
		d.State, d.Markers = wire.EraseDone, 100
		verified = append(verified, d)
	}
	return verified
}

func (r *rig) eraseWith(id string, set Settings) {
	r.t.Helper()
	disks := r.startErase(id, set)
	end := r.finish(id, nil)
	end.Disks = disks
	r.must(end)
}

// clearedAt has m1 with certificate 1 for its disks DISK-A and B.
func clearedAt(t *testing.T, level int) *rig {
	r := newRig(t)
	r.must(RaiseLevel{Level: level}, debian(), installer(), live(), currentReport("boot-1", sda(), disk("B", 480)))
	r.eraseWith("t1", Settings{Erase: wire.EraseClear})
	return r
}

func (r *rig) wantCaveat(number uint64, want CaveatKind) {
	r.t.Helper()
	var got CaveatKind
	if c := r.s.CaveatOf(r.s.Certificate(number)); c != nil {
		got = c.Kind
	}
	if got != want {
		r.t.Fatalf("certificate %d has the caveat %q, want %q", number, got, want)
	}
}

func (r *rig) reloadSnapshot() {
	r.t.Helper()
	s, err := Restore(bytes.NewReader(snapshotOf(r.t, r.s)))
	if err != nil {
		r.t.Fatal(err)
	}
	r.s = s
}

func TestACertificateHasACaveatOnceItMayBeUntrue(t *testing.T) {
	t.Parallel()
	a, b, scribbled := sda(), disk("B", 480), sda()
	scribbled.Contents.Signatures = []string{wire.UnknownData}
	forget := DeleteMachine{MachineID: "m1"}
	back := func(disks ...wire.Disk) Body {
		seen := currentReport("boot-2", disks...)
		seen.NewID = "m9"
		return seen
	}
	elsewhere := func(disks ...wire.Disk) Body {
		return ReportMachine{NewID: "m2", BootID: "other", SessionHash: "s-other", MAC: mac2, Inventory: inventory(uuid2, "SER2", []string{mac2}, disks...)}
	}
	failInstall := func(r *rig) {
		r.must(create("t2"))
		r.must(r.approve("t2"))
		r.wantCaveat(1, "")
		r.must(r.start("t2"))
		r.must(r.finish("t2", diskBroke), DeleteTask{TaskID: "t2"})
	}
	for name, c := range map[string]struct {
		commands []Body
		then     func(*rig)
		want     CaveatKind
	}{
		"the same report":        {commands: []Body{back(a, b)}},
		"forgotten and back":     {commands: []Body{forget, back(a, b)}},
		"another machine's data": {commands: []Body{elsewhere(withDebian(disk("C", 480)))}},
		"a failed install":       {then: failInstall, want: CaveatInstalled},
		"the same as a new one":  {commands: []Body{forget, back(a, b)}, then: failInstall, want: CaveatInstalled},
		"an installer":           {then: func(r *rig) { r.must(r.askErase("ann"), back(a, b), TakeBoot{MAC: mac1, ID: "b1"}) }, want: CaveatInstalled},
		"the rescue system":      {commands: []Body{ask("rescue"), TakeBoot{MAC: mac1, ID: "b1"}}, want: CaveatBooted},
		"a profile every time":   {commands: []Body{everyTime(live().Profile.Name)}, want: CaveatBooted},
		"data that goes again":   {commands: []Body{back(withDebian(a), b), back(a, b)}, want: CaveatWritten},
		"data of no known kind":  {commands: []Body{back(scribbled, b)}, want: CaveatWritten},
		"a new id and disk":      {commands: []Body{forget, back(a, b, disk("C", 480))}, want: CaveatDiskAdded},
		"a disk is pulled":       {commands: []Body{back(a)}, want: CaveatDiskMissing},
		"a disk moves":           {commands: []Body{elsewhere(b)}, want: CaveatDiskMoved},
		"it moves and is filled": {commands: []Body{elsewhere(b), elsewhere(withDebian(b))}, want: CaveatWritten},
	} {
		t.Run(name, func(t *testing.T) {
			r := clearedAt(t, Level)
			r.reloadSnapshot()
			r.must(c.commands...)
			if c.then != nil {
				c.then(r)
			}
			r.wantCaveat(1, c.want)
			for _, m := range r.s.Machines() {
				r.must(DeleteMachine{MachineID: m.ID})
			}
			r.reloadSnapshot()
			r.wantCaveat(1, c.want)
		})
	}
}

func TestOnlyAnEraseThatLeavesNoSystemHasNoCaveat(t *testing.T) {
	t.Parallel()
	r := clearedAt(t, Level)
	r.must(create("t2"))
	r.installWith("t2")
	r.must(currentReport("boot-2", withDebian(sda()), disk("B", 480)))
	r.eraseWith("t3", Settings{Erase: wire.EraseClear, EraseDisks: []string{"B"}})
	r.eraseWith("t4", Settings{Erase: wire.EraseClear})
	r.wantCaveat(1, CaveatInstalled)
	r.wantCaveat(2, CaveatHasSystem)
	r.wantCaveat(3, "")
}

func TestAnUpgradeFindsWhatHasHappenedSinceAnErase(t *testing.T) {
	t.Parallel()
	r := clearedAt(t, LevelConsent)
	r.must(RaiseLevel{Level: Level})
	r.wantCaveat(1, "")
	if each := r.machine("m1").Erased.Each; len(each) != 2 || each[1].Method != wire.EraseClear {
		t.Errorf("its disks are %+v", each)
	}

	r = clearedAt(t, LevelConsent)
	r.must(currentReport("boot-2", withDebian(sda()), disk("B", 480)))
	r.wantCaveat(1, CaveatWritten)
	r.must(RaiseLevel{Level: Level})
	r.wantCaveat(1, CaveatWritten)

	r = clearedAt(t, LevelConsent)
	r.must(create("t2"))
	r.installWith("t2")
	r.wantCaveat(1, CaveatInstalled)
	r.must(DeleteMachine{MachineID: "m1"}, RaiseLevel{Level: Level})
	r.wantCaveat(1, CaveatInstalled)
}

func TestADiskIsCertifiedAsOfItsLastReport(t *testing.T) {
	t.Parallel()
	r := clearedAt(t, Level)
	disks := r.startErase("t2", Settings{Erase: wire.EraseClear})
	progress := r.advance("t2", wire.StageErasing, 50)
	progress.Items[0].Progress.Disks = disks[:1]
	r.must(progress)
	heard := r.at
	r.at = r.at.Add(60 * 24 * time.Hour)
	r.must(CancelTask{TaskID: "t2", By: "ann"})
	if erased := r.s.Certificate(2).Erased; len(erased) != 1 || !erased[0].LastSeen.Equal(heard) {
		t.Errorf("it was last heard at %s, and has %+v", heard, erased)
	}
	r.wantCaveat(2, CaveatUnseen)
}

func TestErasedSaysHowFarEachDiskHasGot(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	want := func(text string) {
		t.Helper()
		got := ""
		for _, d := range r.machine("m1").Erased.Each {
			got += d.Serial + "=" + string(d.Method) + " "
		}
		if got != text {
			t.Errorf("%q, want %q", got, text)
		}
	}
	a, b := disk("A", 480), disk("B", 480)
	r.must(RaiseLevel{Level: Level}, currentReport("boot-1", a, b))
	r.eraseWith("t1", Settings{Erase: wire.EraseQuick})
	r.eraseWith("t2", Settings{Erase: wire.EraseClear, EraseDisks: []string{"B"}})
	want("A=quick B=clear ")
	r.must(currentReport("boot-2", a), currentReport("boot-3", a, b))
	want("A=quick B= ")
}

func TestARestoreCastsDoubtOnEarlierCertificates(t *testing.T) {
	t.Parallel()
	for _, level := range []int{LevelConsent, Level} {
		r := clearedAt(t, level)
		r.s.cluster = &Cluster{ID: "c1", Epoch: 1}
		r.must(RaiseEpoch{Reason: "restored"})
		r.eraseWith("t2", Settings{Erase: wire.EraseClear})
		r.must(RaiseLevel{Level: Level})
		r.wantCaveat(1, CaveatRestored)
		r.wantCaveat(2, "")
	}
}
