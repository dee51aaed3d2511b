package fleet

import (
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

func labWith(ids ...string) PutMachinePool {
	return PutMachinePool{MachinePool{Name: "lab", Erase: wire.EraseClear, Machines: ids}}
}

func (r poolRig) bootRescue() { r.must(ask("rescue"), TakeBoot{MAC: mac1, ID: "b1"}) }

func (r poolRig) clear(task string) { r.eraseWith(task, Settings{Erase: wire.EraseClear}) }

func (r poolRig) wantAvailable(want bool) {
	r.t.Helper()
	m := r.machine("m1")
	err := m.CheckHandOut(r.s.OpenTask(m))
	if got := m.PoolState() == PoolFree && err == nil; got != want {
		r.t.Fatalf("available: got %v (%s, %v), want %v", got, m.PoolState(), err, want)
	}
}

func TestOnlyNewOrCertifiedDisksJoinAPoolUnerased(t *testing.T) {
	install := func(r poolRig) { r.must(create("t1")); r.install("t1") }
	for name, c := range map[string]struct {
		past       func(poolRig)
		erased     bool
		needsLevel bool // level 5 keeps no trace of it once the machine is forgotten
	}{
		"new":            {past: func(poolRig) {}},
		"task cancelled": {past: func(r poolRig) { r.must(create("t1"), CancelTask{TaskID: "t1"}) }},
		"cleared":        {past: func(r poolRig) { install(r); r.must(currentReport("b2")); r.clear("t2") }},
		"installed":      {past: install, erased: true},
		"task deleted":   {past: func(r poolRig) { install(r); r.must(DeleteTask{TaskID: "t1"}) }, erased: true},
		"quick erase":    {past: func(r poolRig) { r.eraseWith("t1", Settings{Erase: wire.EraseQuick}) }, erased: true},
		"erase cancelled": {erased: true, past: func(r poolRig) {
			r.startErase("t1", Settings{Erase: wire.EraseClear})
			r.must(CancelTask{TaskID: "t1"})
		}},
		"cleared and rescued": {past: func(r poolRig) { r.clear("t1"); r.bootRescue() }, erased: true},
		"cleared and moved":   {past: func(r poolRig) { r.clear("t1"); r.must(reportElsewhere()) }, erased: true},
		"rescued":             {past: poolRig.bootRescue, erased: true, needsLevel: true},
		"allocated": {erased: true, needsLevel: true, past: func(r poolRig) {
			r.must(labWith("m1"))
			r.handOut(time.Time{})
			r.must(ReturnMachine{MachineID: "m1"}, labWith())
		}},
	} {
		forget, upgrade := DeleteMachine{MachineID: "m1"}, RaiseLevel{Level: Level}
		try := func(how string, level int, then ...Body) {
			t.Run(name+"/"+how, func(t *testing.T) {
				r := poolRig{newRig(t)}
				r.must(RaiseLevel{Level: level}, debian(), live(), currentReport("b1"))
				c.past(r)
				r.must(then...)
				r.reloadSnapshot()
				blank := currentReport("b9")
				blank.NewID = "m9"
				r.must(blank)
				id := r.s.MachineByMAC(mac1).ID
				r.must(labWith(id))
				if got := r.s.IsErasedOnApproval(r.machine(id)); got != c.erased {
					t.Errorf("erased on approval: got %v, want %v", got, c.erased)
				}
			})
		}
		try("kept", Level)
		try("forgotten", Level, forget)
		try("forgotten after the upgrade", LevelPlans, upgrade, forget)
		if !c.needsLevel {
			try("forgotten before the upgrade", LevelPlans, forget, upgrade)
		}
	}
}

// reportElsewhere shows the disk of m1 in machine m2.
func reportElsewhere() ReportMachine {
	b := currentReport("elsewhere")
	b.NewID, b.MAC, b.IP = "m2", mac2, "10.0.0.2"
	b.Inventory = inventory(uuid2, "SER2", []string{mac2}, sda())
	return b
}

func TestAWrittenDiskIsNotNewInAnotherMachine(t *testing.T) {
	r := newPoolRig(t)
	r.must(create("t1"))
	r.install("t1")
	r.must(reportElsewhere(), labWith("m2"))
	if !r.s.IsErasedOnApproval(r.machine("m2")) {
		t.Error("m2 would be free without an erase")
	}
}

func TestAFreeMachineNeedsANewCertificateAfterAnyWrite(t *testing.T) {
	for name, write := range map[string]func(poolRig){
		"rescue":      poolRig.bootRescue,
		"quick erase": func(r poolRig) { r.eraseWith("t1", Settings{Erase: wire.EraseQuick}) },
		"every boot": func(r poolRig) {
			r.must(SetEveryBoot{MachineID: "m1", Profile: live().Profile.Name, Token: "every"}, EndEveryBoot{MachineID: "m1"})
		},
		"warning": func(r poolRig) { r.clear("t1"); r.wantAvailable(true); r.must(reportElsewhere()) },
	} {
		t.Run(name, func(t *testing.T) {
			r := newPoolRig(t)
			r.must(live(), r.approval(false))
			r.wantAvailable(true)
			write(r)
			r.must(currentReport("b2"))
			r.wantAvailable(false)
			if r.s.EraseIsDue(r.machine("m1")) {
				t.Fatal("an erase is due that nobody asked for")
			}
			r.clear("t2")
			r.wantAvailable(true)
		})
	}
}

func TestACertificateWithAWarningFreesNothing(t *testing.T) {
	r := newPoolRig(t)
	r.handOut(time.Time{})
	r.must(live(), ReturnMachine{MachineID: "m1"}, SetEveryBoot{MachineID: "m1", Profile: live().Profile.Name, Token: "every"})
	r.eraseReturned("t1", currentReport("b2"), nil)
	r.wantCaveat(1, CaveatBooted)
	r.is(PoolReturning)
}

func TestACertificateFromOutsideThePoolCounts(t *testing.T) {
	r := newPoolRig(t)
	r.handOut(time.Time{})
	r.must(ReturnMachine{MachineID: "m1"}, labWith())
	r.clear("t1")
	r.must(labWith("m1"))
	r.must(r.approval(false))
	r.wantAvailable(true)
}

func TestAFreeMachineStaysFreeAtTheUpgrade(t *testing.T) {
	r := poolRig{newRig(t)}
	r.must(RaiseLevel{Level: LevelPlans}, live(), currentReport("b1"), labWith("m1"))
	r.clear("t1")
	r.must(r.approval(false))
	r.bootRescue()
	r.must(RaiseLevel{Level: Level}, currentReport("b2"))
	r.wantAvailable(true)
}

func TestACertificateNamesAMissingDisk(t *testing.T) {
	lost := disk("B", 480)
	lost.Contents = wire.Contents{Table: "gpt"}
	for name, c := range map[string]struct {
		level int
		then  []Body
		want  EraseResult
	}{
		"missing":   {Level, nil, ResultPartial},
		"forgotten": {Level, []Body{DeleteMachine{MachineID: "m1"}, currentReport("b3")}, ResultPartial},
		"found":     {Level, []Body{DeleteMachine{MachineID: "m1"}, currentReport("b3", sda(), lost)}, ResultSanitized},
		"accepted":  {Level, []Body{AcceptMissingDisks{"m1", []wire.DiskID{lost.ID()}}}, ResultSanitized},
		"level 5":   {LevelPlans, nil, ResultSanitized},
	} {
		t.Run(name, func(t *testing.T) {
			r := poolRig{newRig(t)}
			r.must(RaiseLevel{Level: c.level}, currentReport("b1", sda(), lost), currentReport("b2"))
			r.must(c.then...)
			r.clear("t1")
			e := r.s.Certificate(1)
			if e.Result != c.want {
				t.Fatalf("got %s, want %s", e.Result, c.want)
			}
			if c.want == ResultSanitized {
				return
			}
			if want := (CertifiedDisk{DiskID: lost.ID(), Why: WhyMissing}); e.NotErased[0] != want {
				t.Errorf("got %+v, want %+v", e.NotErased, want)
			}
			r.must(labWith("m1"))
			r.ask(firstAdmin, Precondition, r.approval(false))
			r.must(currentReport("b4", sda(), lost))
			r.wantCaveat(1, CaveatDiskAdded)
		})
	}
}

func TestOnlyAnAdminAcceptsTheLossOfAHoldersDisk(t *testing.T) {
	b, c := disk("B", 480), disk("C", 480)
	r := newPoolRig(t, sda(), b, c)
	r.handOut(time.Time{})
	r.must(ReturnMachine{MachineID: "m1"}, currentReport("b2"))
	r.must(r.approval(true))
	r.eraseReturned("t1", currentReport("b3"), nil)
	r.ask(blueToken, Forbidden, AcceptMissingDisks{"m1", []wire.DiskID{b.ID()}})
	r.ask(firstAdmin, "", AcceptMissingDisks{"m1", []wire.DiskID{b.ID()}})
	r.wantAvailable(false)
	r.ask(firstAdmin, "", AcceptMissingDisks{"m1", []wire.DiskID{c.ID()}})
	r.wantAvailable(true)
}

func TestAcceptingALossReplacesNoErase(t *testing.T) {
	r := newPoolRig(t, sda(), disk("B", 480))
	r.clear("t1") // an allocation gives this certificate no warning
	r.handOut(time.Time{})
	r.must(currentReport("b2"))
	r.clear("t2")
	r.must(r.approval(false), ReturnMachine{MachineID: "m1"}, EraseReturned{MachineID: "m1", TaskID: "t3"})
	r.must(AcceptMissingDisks{"m1", r.machine("m1").MissingDisks})
	r.is(PoolReturning)
}

func TestAReturnContinuesWhenProtectionEnds(t *testing.T) {
	r := newPoolRig(t)
	r.handOut(time.Time{})
	r.must(ReturnMachine{MachineID: "m1"}, EraseReturned{MachineID: "m1", TaskID: "t1"})
	r.must(ProtectMachine{MachineID: "m1", Protected: true})
	if r.task("t1").Open() || r.s.EraseIsDue(r.machine("m1")) {
		t.Fatal("the protected machine is still to be erased")
	}
	r.must(ProtectMachine{MachineID: "m1"}, EraseReturned{MachineID: "m1", TaskID: "t2"}, currentReport("b2"))
	r.must(r.start("t2"), ProtectMachine{MachineID: "m1", Protected: true})
	if !r.task("t2").IsErasing() {
		t.Errorf("an erase that had started is %s", r.task("t2").Status)
	}
}

func TestAPoolRefusesAMethodThatAMemberLacks(t *testing.T) {
	r := newPoolRig(t)
	check := func(want Code, members ...string) {
		t.Helper()
		err := r.s.CheckPoolMethod(MachinePool{Name: "lab", Erase: wire.ErasePurge, Machines: members})
		if ErrorCode(err) != want {
			t.Errorf("got %v, want code %q", err, want)
		}
	}
	check("", "m1") // the review of its approval will say so
	r.must(r.approval(false))
	check(Conflict, "m1")
	check("")
}
