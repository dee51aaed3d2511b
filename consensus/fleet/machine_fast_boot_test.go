package fleet

import (
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// fastApproved returns a rig whose machine m1 has a BMC, and an approved task t1 with a fast boot.
func fastApproved(t *testing.T) *rig {
	r := switched(t)
	r.must(fastImage(), fastReport("boot-2"), createWith("t1", Settings{FastBoot: true}))
	r.must(r.approve("t1"))
	return r
}

func (r *rig) fastEnd(id string) FinishInstall {
	r.must(r.start(id))
	r.must(r.advance(id, wire.StageConfiguring, 95))
	end := r.finish(id, nil)
	end.FastBoot = &wire.FastBootResult{}
	return end
}

func (r *rig) endFastInstall(id string) { r.must(r.fastEnd(id)) }

func fastBooted(t *testing.T) *rig {
	r := fastApproved(t)
	r.endFastInstall("t1")
	r.wantFastBoot(FastBootStarted, "")
	return r
}

func found(f Finding) NoteFastBoot { return NoteFastBoot{MachineID: "m1", TaskID: "t1", Found: f} }

var (
	firstBoot = NoteSystemBoot{Key: StorageKey("token-t1")}
	laterBoot = NoteSystemBoot{Key: StorageKey("token-t1"), ThroughFirmware: true}
	fastUp    = ReportUp{PhoneToken: "token-t1"}
)

func (r *rig) staySilent() {
	r.at = r.at.Add(planning.FastBootSilence)
	r.must(found(FoundSilence))
}

func (r *rig) stepWhileOff(step PowerStep) {
	b := r.powerStep(step)
	b.Reading.State = PowerOff
	r.must(b)
}

// cycle carries out the request.
func (r *rig) cycle() {
	r.must(r.powerStep(PowerCut))
	r.stepWhileOff(PowerQueue)
	r.stepWhileOff(PowerStart)
	r.must(r.powerStep(PowerDone))
}

// wantFastBoot also expects the action of the power request.
func (r *rig) wantFastBoot(state FastBootState, action string) {
	r.t.Helper()
	if f := r.machine("m1").FastBoot(); f == nil || f.State != state {
		r.t.Fatalf("the fast boot is %+v, want %s", f, state)
	}
	r.wantPower(action)
}

func TestASystemHasNotBootedThroughItsFirmwareUntilItHas(t *testing.T) {
	t.Parallel()
	for _, later := range [][]Body{{laterBoot}, {ServeBoot{MAC: mac1}, fastUp}, {DeleteTask{TaskID: "t1"}, laterBoot}} {
		r := fastBooted(t)
		r.must(firstBoot, firstBoot)
		if r.task("t1").CameUp != nil {
			t.Fatal("a booting system counts as up")
		}
		r.must(fastUp)
		r.staySilent()
		r.wantFastBoot(FastBootRunning, "")
		r.must(later...)
		r.must(firstBoot)
		r.wantFastBoot(FastBootFirmware, "")
		if m := r.machine("m1"); m.Hung != nil || m.FastBoot().Sentence() != "" {
			t.Errorf("hung is %v, and people read %q", m.Hung, m.FastBoot().Sentence())
		}
	}
}

func TestARefusedFastBootIsNotWatched(t *testing.T) {
	t.Parallel()
	r := fastApproved(t)
	end := r.fastEnd("t1")
	end.FastBoot.Refused = "the kernel is too large"
	r.must(end)
	r.staySilent()
	r.must(firstBoot, laterBoot)
	r.wantFastBoot(FastBootRefused, "")
}

func TestASilentMachineIsRestartedOnce(t *testing.T) {
	t.Parallel()
	r := fastBooted(t)
	r.must(found(FoundSilence))
	r.wantFastBoot(FastBootStarted, "")
	r.staySilent()
	r.wantFastBoot(FastBootRestarted, PowerCycle)
	if request := r.power().Request; !request.Hard || request.Netboot {
		t.Errorf("the request is %+v", request)
	}
	r.cycle()
	r.staySilent()
	r.wantFastBoot(FastBootRestarted, "")
	r.at = r.at.Add(firstBootWait)
	r.staySilent()
	r.wantFastBoot(FastBootSilent, "")
	if r.machine("m1").Hung != nil {
		t.Error("kexec is blamed for a system that does not start at all")
	}
}

func TestWhatCallsTheRestartOff(t *testing.T) {
	t.Parallel()
	for _, event := range []Body{
		firstBoot, fastUp, found(FoundSystem), found(FoundFirmware), found(FoundDoubt), ServeBoot{MAC: mac1}, fastReport("boot-3"),
		create("t2"), DeleteTask{TaskID: "t1"}, RaiseEpoch{Reason: "restored"}, ProtectMachine{MachineID: "m1", Protected: true},
		PutMachines{[]MachineEdit{{MachineID: "m1", OutOfService: new("fan")}}}, AskPower{MachineID: "m1", Action: PowerOn},
		AskBoot{MachineID: "m1", ID: "b1", Profile: "rescue", Token: "boot-token"}, PutBMC{MachineID: "m1", Address: new("")},
	} {
		for _, isAsked := range []bool{false, true} {
			r := fastBooted(t)
			r.at = r.at.Add(planning.FastBootSilence)
			if isAsked {
				r.must(found(FoundSilence))
			}
			r.must(event)
			if r.power().Request != nil && r.power().Request.byPerson() {
				r.must(r.powerStep(PowerDone))
			}
			r.must(ProtectMachine{MachineID: "m1"})
			r.staySilent()
			if f := r.machine("m1").FastBoot(); r.power().Request.isAfterFastBoot() || f.State == FastBootRestarted || !f.RestartedAt.IsZero() {
				t.Errorf("after %T%+[1]v (asked before: %t) the fast boot is %+v", event, isAsked, f)
			}
		}
	}
}

func TestNobodyIsRestartedHoursLater(t *testing.T) {
	t.Parallel()
	r := fastBooted(t)
	r.at = r.at.Add(fastBootWatch)
	r.staySilent()
	r.wantFastBoot(FastBootSilent, "")

	r = fastApproved(t)
	end := r.fastEnd("t1")
	end.HeardAt, r.at = r.at, r.at.Add(time.Hour) // it has waited for a majority
	r.must(end)
	r.staySilent()
	r.wantFastBoot(FastBootSilent, "")
}

func TestThePowerIsCutOnlyOnAFreshFinding(t *testing.T) {
	t.Parallel()
	r := fastBooted(t)
	r.staySilent()
	r.must(NoteLeader{NodeID: "n2", Term: 2})
	r.wantFastBoot(FastBootStarted, "")

	r.must(found(FoundSilence))
	r.at = r.at.Add(silenceLife)
	r.must(r.powerStep(PowerCut))
	r.wantFastBoot(FastBootStarted, "")

	r.must(found(FoundSilence))
	r.staySilent() // in a long queue
	r.must(r.powerStep(PowerCut), NoteLeader{NodeID: "n3", Term: 3})
	r.wantFastBoot(FastBootRestarted, PowerCycle)
}

func TestASilentMachineThatSomebodySwitchedOffStaysOff(t *testing.T) {
	t.Parallel()
	r := fastBooted(t)
	r.staySilent()
	r.stepWhileOff(PowerQueue)
	r.staySilent()
	r.wantFastBoot(FastBootStarted, "")
}

func TestAnUnverifiedBMCRestartsNoSilentMachine(t *testing.T) {
	t.Parallel()
	r := fastBooted(t)
	r.staySilent()
	cut := r.powerStep(PowerCut)
	cut.Identity = &BMCIdentity{Model: "unknown"}
	r.must(cut)
	r.wantFastBoot(FastBootSilent, "")
	r.must(fastUp)
	if r.wantFastBoot(FastBootRunning, ""); r.power().Failure() != nil {
		t.Errorf("a machine that runs still needs a person: %+v", r.power().Failure())
	}
}

func TestASlowSystemThatIsCutIsStartedAgainAndNotBlamed(t *testing.T) {
	t.Parallel()
	r := fastBooted(t)
	r.staySilent()
	r.must(r.powerStep(PowerCut), firstBoot)
	r.wantFastBoot(FastBootRunning, PowerOn)
	r.stepWhileOff(PowerStart)
	r.must(r.powerStep(PowerDone), laterBoot)
	if r.wantFastBoot(FastBootFirmware, ""); r.machine("m1").Hung != nil {
		t.Error("its model is remembered")
	}
}

func TestAModelThatHangsIsRemembered(t *testing.T) {
	t.Parallel()
	r := fastBooted(t)
	sibling := func(n int, firmware string) ReportMachine {
		b := rackReport(n, sda())
		b.Inventory.Version, b.Inventory.System.Vendor, b.Inventory.System.Product = wire.InventoryVersion, "Dell", "R640"
		b.Inventory.Firmware = wire.Firmware{Mode: "uefi", Version: firmware}
		return b
	}
	taskOf := func(id string, m ReportMachine) CreateTask {
		b := createWith(id, Settings{FastBoot: true})
		b.TargetMAC, b.Spec.Hostname = m.MAC, ""
		return b
	}
	early, late, updated := sibling(7, "2.1"), sibling(8, "2.1"), sibling(9, "2.2")
	r.must(early, taskOf("early", early))
	r.must(r.approve("early"))
	r.staySilent()
	r.cycle()
	r.must(firstBoot)
	r.wantFastBoot(FastBootFirmware, "")

	r.must(fastReport("boot-3"), create("t2"))
	r.install("t2")
	r.must(late, taskOf("late", late), updated, taskOf("updated", updated))
	if p := finding.WordedPlan(r.task("late").Plan); p.FastBoot != nil || !strings.Contains(plain.JSON(p.Notes), "web1, which is the same model (Dell R640 with firmware 2.1); to try again, run lpmos machine resolve web1") {
		t.Errorf("its sibling's notes are %q", p.Notes)
	}
	if r.task("updated").Plan.FastBoot == nil {
		t.Error("new firmware earns no new try")
	}
	r.must(r.approve("late"), early, ReleaseHold{MachineID: "m1"}, late)
	if r.task("early").Status != wire.StatusApproved || r.task("late").Status != wire.StatusApproved || r.task("late").Plan.FastBoot != nil {
		t.Errorf("approvals did not stand as they were given: %s and %s", r.task("early").Status, r.task("late").Status)
	}
	if p, _ := r.s.MakePlan(r.machine("m8"), r.task("late").Spec, r.s.Image("debian-12")); p.FastBoot == nil {
		t.Errorf("after the release the notes are %q", p.Notes)
	}
}

func anyFastBootBody(t *rapid.T, r *rig, machine string) Body {
	m := r.s.Machine(machine)
	if m == nil || m.Installed == nil {
		return firstBoot
	}
	if rapid.Bool().Draw(t, "by the system") {
		return NoteSystemBoot{Key: m.FastBootKey, ThroughFirmware: rapid.Bool().Draw(t, "later")}
	}
	return NoteFastBoot{MachineID: machine, TaskID: m.Installed.TaskID, Found: oneOf(t, "found", FoundSystem, FoundFirmware, FoundSilence, FoundDoubt)}
}

// fastBootInLog has a fast boot hang on a machine without a BMC, which somebody restarts.
func fastBootInLog(r *rig, do func(Body)) {
	img, reported := fastImage(), rackReport(95, sda())
	img.Image.Name, reported.Inventory.Version = "fast", wire.InventoryVersion
	do(img)
	do(reported)
	do(CreateTask{ID: "t95", TargetMAC: reported.MAC, PhoneToken: "token-t95", Spec: SpecOf(Settings{Image: "fast", FastBoot: true})})
	r.at = r.at.Add(time.Hour) // past the policy's cap
	do(r.approve("t95"))
	do(r.start("t95"))
	do(r.advance("t95", wire.StageConfiguring, 95))
	end := r.finish("t95", nil)
	end.FastBoot = &wire.FastBootResult{}
	do(end)
	r.at = r.at.Add(planning.FastBootSilence)
	do(NoteFastBoot{MachineID: "m95", TaskID: "t95", Found: FoundSilence})
	do(NoteSystemBoot{Key: StorageKey("token-t95"), ThroughFirmware: true})
}
