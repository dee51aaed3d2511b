package fleet

import (
	"net/netip"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

var bmcNet = netip.MustParsePrefix("10.0.9.0/24")

// switched returns a rig whose machine m1 has a BMC and runs the agent.
func switched(t *testing.T) *rig {
	r := newRig(t)
	r.must(debian(), RaiseLevel{Level: Level}, PutCluster{Cluster{ID: "c"}}, report("boot-1"), PutBMC{MachineID: "m1", Address: new("10.0.9.1")})
	r.must(r.powerStep(PowerDone))
	return r
}

func (r *rig) power() Power { return r.machine("m1").Power }

func (r *rig) powerStep(step PowerStep) NotePower {
	return NotePower{MachineID: "m1", Seq: r.power().Seq, Term: r.s.leader.Term, Step: step, Reading: PowerReading{State: PowerOn, Pin: "ab"}}
}

func (r *rig) failPower(kind string) {
	b := r.powerStep(PowerDone)
	b.Problem = &PowerProblem{Kind: kind, Text: kind, Network: bmcNet.String()}
	r.must(b)
}

// wantPower expects the action of the current request, or "" for none.
func (r *rig) wantPower(action string) {
	r.t.Helper()
	if got := r.power().Request; got == nil && action != "" || got != nil && got.Action != action {
		r.t.Fatalf("the request is %+v, want %q", got, action)
	}
}

// reinstalling returns a rig whose running machine has a task with a restart, yet to be approved.
func reinstalling(t *testing.T) *rig {
	r, task := switched(t), create("t1")
	task.Restart = true
	r.must(LeaveAgent{SessionHash: "s-boot-1"}, task)
	return r
}

func TestARestartBeginsAndEndsWithItsApproval(t *testing.T) {
	t.Parallel()
	for _, end := range []Body{
		CancelTask{TaskID: "t1"}, LapseApproval{TaskID: "t1"}, RaiseEpoch{Reason: "restored"}, ServeBoot{MAC: mac1}, report("boot-2"),
		ProtectMachine{MachineID: "m1", Protected: true}, PutBMC{MachineID: "m1", Address: new("")},
	} {
		r := reinstalling(t)
		r.wantPower("")
		r.must(r.approve("t1"))
		r.wantPower(PowerCycle)
		late := r.powerStep(PowerCut)
		if _, lapses := end.(LapseApproval); lapses {
			r.at = r.at.Add(time.Hour)
		}
		r.must(end, PutMachines{[]MachineEdit{{MachineID: "m1", Note: new("touched")}}})
		r.wantPower("")
		r.refused(Conflict, late)
	}
}

func TestATaskWithoutARestartOnlyPowersOn(t *testing.T) {
	t.Parallel()
	r := switched(t)
	r.must(LeaveAgent{SessionHash: "s-boot-1"}, create("t1"))
	r.wantPower(PowerOn)
	r.must(RaiseEpoch{Reason: "restored"})
	r.wantPower("")
}

func TestStepsGoForwardAndBelongToOneLeader(t *testing.T) {
	t.Parallel()
	r, cycle := switched(t), AskPower{MachineID: "m1", Action: PowerCycle}
	r.must(cycle)
	deposed := r.powerStep(PowerCut)
	r.must(NoteLeader{NodeID: "n2", Term: 2})
	r.refused(Conflict, deposed)
	r.must(r.powerStep(PowerStart), cycle) // a double click
	r.refused(Conflict, r.powerStep(PowerCut))
	r.at = r.at.Add(powerRequestLife)
	if r.must(r.powerStep(PowerStart)); !r.power().Problem.Is(ProblemTimeout) {
		t.Errorf("an expired request went on: %+v", r.power())
	}
}

func TestWritingAndCuttingThePowerExcludeEachOther(t *testing.T) {
	t.Parallel()
	off := AskPower{MachineID: "m1", Action: PowerOff}
	approved := func() *rig {
		r := switched(t)
		r.must(create("t1"))
		r.must(r.approve("t1"), off)
		return r
	}
	r := approved()
	r.must(r.powerStep(PowerCut))
	r.refused(Conflict, r.start("t1"))

	r = approved()
	r.must(r.start("t1"))
	r.must(r.powerStep(PowerCut))
	r.wantPower("")
	r.refused(Conflict, off)
}

func TestAOneTimeBootIsPreparedWhenTheAgentLeaves(t *testing.T) {
	t.Parallel()
	r := switched(t)
	r.must(ask("rescue"))
	r.must(r.powerStep(PowerDone), LeaveAgent{SessionHash: "s-boot-1"})
	if got := r.power().Request; got == nil || !got.AgentLeft {
		t.Fatalf("the request is %+v", got)
	}
	take := TakeBoot{MAC: mac1, ID: r.machine("m1").NextBoot.ID}
	r.must(r.powerStep(PowerCut))
	r.refused(Conflict, take)
	r.must(r.powerStep(PowerStart), take)
	r.wantPower("")
}

func TestACorrectedPasswordContinuesOnlyWhatWasNotSwitched(t *testing.T) {
	t.Parallel()
	r := reinstalling(t)
	r.must(r.approve("t1"))
	r.failPower(ProblemPassword)
	r.must(PutBMCNetwork{Network: netip.MustParsePrefix("10.0.8.0/24")})
	r.wantPower("")
	r.must(PutBMCNetwork{Network: bmcNet})
	r.wantPower(PowerCycle)
	r.must(r.powerStep(PowerStart))
	r.failPower(ProblemPassword)
	r.must(PutBMCNetwork{Network: bmcNet})
	r.wantPower("")
}

func TestABatchDoesNotWaitForAMachineThatCannotBeStarted(t *testing.T) {
	t.Parallel()
	r := switched(t)
	r.must(LeaveAgent{SessionHash: "s-boot-1"}, CreateBatch{ID: "b", Settings: Settings{Image: "debian-12"}, Plans: []BatchPlan{{MachineID: "m1", TaskID: "t1"}}})
	r.failPower(ProblemSetup)
	r.wantSummary("1 machine: 1 failed")
	r.must(PutBMCNetwork{Network: bmcNet})
	r.wantSummary("1 machine: 1 waiting for network boot")
}

func TestANewAddressDropsPinAndPassword(t *testing.T) {
	t.Parallel()
	for address, kept := range map[string]bool{"10.0.9.1": true, "10.0.9.2": false} {
		for _, change := range []Body{PutBMC{MachineID: "m1", Address: &address}, PutMachines{[]MachineEdit{{MachineID: "m1", BMC: &address}}}} {
			r := switched(t)
			r.must(PutBMC{MachineID: "m1", Password: new(people.Secret("sealed"))}, change)
			if p := r.power(); (p.Pin != "") != kept || (p.Password != "") != kept {
				t.Errorf("%T with %s leaves %+v", change, address, p)
			}
		}
	}
}

func TestARestartDoesNotPassToALaterApproval(t *testing.T) {
	t.Parallel()
	r := reinstalling(t)
	r.must(report("boot-2"))
	r.at = r.at.Add(72 * time.Hour)
	r.must(r.approve("t1"))
	r.wantPower(PowerOn)
}

func TestACycleOutlastsALongQueue(t *testing.T) {
	t.Parallel()
	r := switched(t)
	r.must(AskPower{MachineID: "m1", Action: PowerCycle})
	r.must(r.powerStep(PowerQueue))
	r.at = r.at.Add(powerRequestLife)
	r.must(r.powerStep(PowerStart))
	r.wantPower(PowerCycle)
}

func TestASystemThatAnswersEndsTheWaitForANetboot(t *testing.T) {
	t.Parallel()
	r := reinstalling(t)
	r.must(r.approve("t1"))
	r.must(r.powerStep(PowerNetboot), NotePresence{[]Presence{{MachineID: "m1", PowerSeq: r.power().Seq - 1}}})
	r.wantPower(PowerCycle)
	r.must(NotePresence{[]Presence{{MachineID: "m1", PowerSeq: r.power().Seq}}})
	if !r.power().Problem.Is(ProblemNetboot) || !r.s.Task("t1").NotStarted {
		t.Errorf("the wait goes on: %+v", r.power())
	}
}

// anyPowerBody is anyBody for BMCs and power.
func anyPowerBody(t *rapid.T, r *rig, machine string) Body {
	if m := r.s.Machine(machine); m != nil && m.HasBMC() && r.s.level >= LevelHistory && rapid.Bool().Draw(t, "job") {
		return anyJobBody(t, r, m)
	}
	switch m, kind := r.s.Machine(machine), rapid.IntRange(0, 5).Draw(t, "power kind"); {
	case m != nil && kind == 0 && r.s.level >= LevelObserved && rapid.Bool().Draw(t, "bios"):
		return NoteBIOSChange{MachineID: machine, Changes: []BIOSChange{{Name: "Pxe", Old: "Off", New: "On"}}}
	case m == nil || kind == 0:
		return rapid.SampledFrom([]Body{PutBMCNetwork{Network: bmcNet}, DeleteBMCNetwork{bmcNet}, OpenConsole{machine}}).Draw(t, "command")
	case m.BMC == "" || kind == 1:
		return PutBMC{MachineID: machine, Address: new(rapid.SampledFrom([]string{"10.0.9.1", "10.0.9.2", WakeOnLAN, ""}).Draw(t, "bmc"))}
	case kind == 3 && m.RunsAgent():
		return LeaveAgent{SessionHash: m.SessionHash}
	case kind == 4 && rapid.IntRange(0, 3).Draw(t, "moves") == 0:
		return anyDiscoveryBody(t, r, m)
	case kind == 5 && r.s.level >= LevelHosts && rapid.IntRange(0, 3).Draw(t, "offline") == 0:
		return anyOfflineBody(t, r, machine)
	case m.Power.Failed() != nil && r.s.level >= LevelDefaults && rapid.Bool().Draw(t, "dismiss"):
		return DismissPowerFailure{MachineID: machine}
	case kind == 2:
		return AskPower{MachineID: machine, Action: rapid.SampledFrom([]string{PowerOn, PowerOff, PowerCycle, PowerStatus}).Draw(t, "action")}
	default:
		return NotePower{MachineID: machine, Seq: m.Power.Seq, Term: r.s.leader.Term, Step: PowerStep(rapid.IntRange(0, int(PowerDone)).Draw(t, "step")),
			Reading:  PowerReading{State: rapid.SampledFrom([]string{"", PowerOn, PowerOff}).Draw(t, "state")},
			Problem:  rapid.SampledFrom([]*PowerProblem{nil, nil, {Kind: ProblemPassword}, {Kind: ProblemSetup}}).Draw(t, "problem"),
			Versions: oneOf(t, "versions", nil, &FirmwareVersions{}, &FirmwareVersions{BIOS: "2.19.1", BMC: "7.00.00"})}
	}
}

func checkPower(t *rapid.T, s *State, m *Machine) {
	checkJob(t, s, m)
	r, task := m.Power.Request, s.Task(m.TaskID)
	switch {
	case task != nil && task.InAdvance && task.Status == wire.StatusInstalling:
		t.Fatalf("task %s is installing before its machine has reported", task.ID)
	case r == nil:
	case m.BMC == "" || r.For != "" && r.For != s.needOf(m).id:
		t.Fatalf("machine %s has request %+v without a driver or a reason", m.ID, r)
	case m.checkPowerStays() != nil && task != nil && task.Status == wire.StatusInstalling:
		t.Fatalf("machine %s is being switched off while it writes its disk", m.ID)
	}
}
