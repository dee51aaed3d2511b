package fleet

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/lpmos/lpmos/agent/wire"
)

func failingDisk() wire.Readings {
	return wire.Readings{Disks: []wire.DiskHealth{{Disk: sda().ID(), Grade: wire.GradeBad, Reason: "it is worn out", Celsius: new(40)}},
		Memory: wire.MemoryHealth{Grade: wire.GradeGood},
		Ports:  []wire.Port{{MAC: mac1, Link: true, SpeedMbps: 25000, Grade: wire.GradeGood, Neighbour: &wire.Neighbour{Switch: "leaf-7", Port: "Eth1"}}}}
}

func askCheck(id string, machines ...string) AskCheck {
	return AskCheck{Check: wire.Check{ID: id, Seconds: 30}, MachineIDs: machines}
}

// checkBodies are all commands about readings, checks and expectations.
func checkBodies(m *Machine, name string) []Body {
	return []Body{
		NoteReadings{SessionHash: m.SessionHash, Readings: failingDisk()},
		askCheck("c1", m.ID),
		NoteCheck{SessionHash: m.SessionHash, Result: wire.CheckResult{ID: "c1", Memory: wire.Trial{Grade: wire.GradeGood, Bytes: 1 << 30}}},
		askCheck("c2", m.ID),
		PutExpectation{Expectation{Name: name, Select: "*", Expect: "disks=1"}},
		DeleteExpectation{name},
		PutExpectation{Expectation{Name: name, Select: "rack=r7", Expect: "nvme=2"}},
		AcceptHardware{MachineID: m.ID, Unmet: []string{"too small"}},
		AcceptHardware{MachineID: m.ID},
		AcceptHardware{MachineID: m.ID, Unmet: []string{"too slow"}},
	}
}

func anyCheckBody(t *rapid.T, m *Machine, name string) Body {
	return oneOf(t, "check", checkBodies(m, name)...)
}

// checkable has machine m1 wait in an agent that knows checks.
func checkable(t *testing.T, boot string) (*rig, ReportMachine) {
	r := newRig(t)
	b := report(boot, sda())
	b.Inventory.Version = 2
	r.must(RaiseLevel{Level: Level}, debian(), b)
	return r, b
}

func TestReadingsVoidNoApproval(t *testing.T) {
	r, b := checkable(t, "boot-1")
	r.must(CreateTask{ID: "t1", TargetMAC: mac1, Spec: Spec{Settings: Settings{Image: "debian-12"}}})
	hash := r.s.Task("t1").PlanHash
	r.must(DecideTask{TaskID: "t1", Approved: true, PlanHash: hash, By: "ann"}, NoteReadings{SessionHash: b.SessionHash, Readings: failingDisk()}, b)
	if task := r.s.Task("t1"); task.Status != wire.StatusApproved || task.PlanHash != hash {
		t.Errorf("the task is %s with plan %s", task.Status, task.PlanHash)
	}
	if got := r.s.Machine("m1").Readings; got == nil || got.Disks[0].Grade != wire.GradeBad || got.At.IsZero() {
		t.Errorf("after another report, the readings are %+v", got)
	}
	r.must(askCheck("c1", "m1"))
	if r.s.Machine("m1").CheckAsked != nil {
		t.Error("a machine with an approved task was asked for a test")
	}
}

func TestThePlaceOfADiskIsStoredFromItsLevelOn(t *testing.T) {
	readings := failingDisk()
	readings.Disks[0].Place.Bay = "3"
	for _, c := range []struct {
		raise RaiseLevel
		bay   string
	}{{RaiseLevel{Level: LevelConsent}, ""}, {RaiseLevel{Level: LevelPlans}, "3"}} {
		r, b := newRig(t), report("boot-1", sda())
		r.must(c.raise, b, NoteReadings{SessionHash: b.SessionHash, Readings: readings})
		if got := r.s.Machine("m1").PlaceOf(sda().ID()); got.Bay != c.bay {
			t.Errorf("at level %d, the disk is in %q", c.raise.Level, got)
		}
	}
}

func TestACheckBelongsToOneBootAndEnds(t *testing.T) {
	r, b := checkable(t, "boot-1")
	r.must(askCheck("c1", "m1", "unknown"), askCheck("c2", "m1"), NoteCheck{SessionHash: b.SessionHash, Result: wire.CheckResult{ID: "c2"}})
	m := r.s.Machine("m1")
	if !m.Checking(r.at) || m.CheckAsked.ID != "c1" || m.Checked != nil {
		t.Fatalf("a second request has disturbed the first: %+v, %+v", m.CheckAsked, m.Checked)
	}
	if m.Checking(r.at.Add(2 * time.Minute)) {
		t.Error("the request does not end")
	}
	r.must(NoteCheck{SessionHash: b.SessionHash, Result: wire.CheckResult{ID: "c1"}})
	if m := r.s.Machine("m1"); m.Checking(r.at) || m.Checked == nil {
		t.Errorf("the result was not kept: %+v", m)
	}
	again := report("boot-2", sda())
	again.Inventory.Version = 2
	r.must(askCheck("c3", "m1"), again)
	if r.s.Machine("m1").Checking(r.at) {
		t.Error("the request has outlived its boot")
	}
	r.must(firstAgentReport("boot-3", sda()), askCheck("c4", "m1"))
	if r.s.Machine("m1").Checking(r.at) {
		t.Error("an agent that knows no checks was asked")
	}
}

func TestACheckWaitsForABootIntoTheAgent(t *testing.T) {
	r, b := checkable(t, "boot-1")
	r.must(LeaveAgent{SessionHash: b.SessionHash}, askCheck("c1", "m1"))
	if r.s.Machine("m1").CheckAsked != nil {
		t.Fatal("a machine that has left the agent was asked")
	}
	r.must(ask("agent"), askCheck("c2", "m1"))
	if m := r.s.Machine("m1"); !m.ChecksAfterNetboot(r.at) || m.Checking(r.at) {
		t.Fatalf("the request is %+v", m.CheckAsked)
	}
	r.at = r.at.Add(20 * time.Minute)
	again := report("boot-2", sda())
	again.Inventory.Version = 2
	r.must(again)
	if m := r.s.Machine("m1"); !m.Checking(r.at) || m.ChecksAfterNetboot(r.at) {
		t.Errorf("after the report, the request is %+v", m.CheckAsked)
	}
}

func TestACheckWaitsForAMachineWithoutAMAC(t *testing.T) {
	r := newRig(t)
	r.must(RaiseLevel{Level: Level})
	r.s.putMachine(&Machine{ID: "m1", Name: "new", IDs: IDs{Serial: "SER1"}, Power: Power{Request: &PowerRequest{Action: PowerOn, Netboot: true}}}, EventMachine)
	b := report("boot-1")
	b.Inventory.Version = 2
	r.must(askCheck("c1", "m1"), b)
	if m := r.machine("m1"); !m.Checking(r.at) {
		t.Errorf("after its first report, the request is %+v", m.CheckAsked)
	}
}

func TestTheFirstReportOfABootIsKept(t *testing.T) {
	r, b := checkable(t, "boot-1")
	first := r.machine("m1").ReportedAt
	r.must(b, b)
	if got := r.machine("m1").FirstReport; !got.Equal(first) {
		t.Errorf("it is dated %v, want %v", got, first)
	}
	r.must(report("boot-2"))
	if got := r.machine("m1").FirstReport; !got.IsZero() {
		t.Errorf("it has outlived its boot: %v", got)
	}
}
