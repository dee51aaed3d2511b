package fleet

import (
	"testing"
	"time"
)

func TestAShutdownThatEndsAfterARestoreIsNamed(t *testing.T) {
	t.Parallel()
	r := switched(t)
	r.must(RaiseEpoch{Reason: "restored"})
	r.must(r.reads(0, PowerOn)) // on its way down, perhaps
	r.must(r.reads(0, PowerOff))
	if r.power().Failed() == nil {
		t.Error("nobody is told")
	}
}

func TestAMachineThatRanLongAfterARestoreMayBeSwitchedOff(t *testing.T) {
	t.Parallel()
	r := switched(t)
	r.must(RaiseEpoch{Reason: "restored"})
	r.at = r.at.Add(time.Hour)
	r.must(r.reads(0, PowerOn))
	r.must(r.reads(0, PowerOff))
	if failure := r.power().Failure(); failure != nil {
		t.Errorf("it needs a person: %s", failure.Text)
	}
}

func TestAMachineFoundOffStaysNamed(t *testing.T) {
	t.Parallel()
	for name, after := range map[string]func(*rig){
		"a start that is called off": func(r *rig) {
			r.must(AskBoot{ID: "b1", Token: "b1", MachineID: "m1", Profile: "rescue"})
			r.wantPower(PowerOn)
			r.must(CancelBoot{MachineID: "m1"})
		},
		"a second restore": func(r *rig) {
			r.must(RaiseEpoch{Reason: "restored"})
			r.must(r.reads(0, PowerOff))
		},
	} {
		r := switched(t)
		r.must(RaiseEpoch{Reason: "restored"})
		r.must(r.reads(0, PowerOff))
		after(r)
		if r.power().Failed() == nil {
			t.Errorf("after %s, nobody is told", name)
		}
	}
}

func TestAMachineTakenOutOfServiceOnItsWayBackStaysOff(t *testing.T) {
	t.Parallel()
	r := shutDown(t)
	r.must(CancelTask{TaskID: "t1"})
	r.wantPower(PowerOn)
	r.must(PutMachines{[]MachineEdit{{MachineID: "m1", OutOfService: new("technician inside")}}})
	r.wantPower("")
	if r.power().Failed() == nil {
		t.Error("nobody is told")
	}
}

func TestProtectionEndsAnOperatorsCutForGood(t *testing.T) {
	t.Parallel()
	r, off := switched(t), AskPower{MachineID: "m1", Action: PowerOff}
	r.must(off)
	r.must(r.powerStep(PowerShutDown), ProtectMachine{MachineID: "m1", Protected: true}, ProtectMachine{MachineID: "m1"})
	r.must(r.powerStep(PowerCut))
	r.wantPower("")
	if !r.power().Problem.Is(ProblemRefused) {
		t.Errorf("the problem is %+v", r.power().Problem)
	}
	r.must(off)
	r.must(r.powerStep(PowerCut))
	r.wantPower(PowerOff)
}

func TestProtectionEndsTheRestartOfAOneTimeBootForGood(t *testing.T) {
	t.Parallel()
	restarting := func() *rig {
		r, boot := switched(t), ask(agentProfile)
		boot.Restart, boot.Power = true, ChangeRestart
		r.must(LeaveAgent{SessionHash: r.machine("m1").SessionHash}, boot)
		r.wantPower(PowerCycle)
		return r
	}
	protect, unprotect := ProtectMachine{MachineID: "m1", Protected: true}, ProtectMachine{MachineID: "m1"}

	r := restarting()
	r.must(r.powerStep(PowerShutDown), protect, unprotect)
	r.must(r.powerStep(PowerCut))
	if !r.power().Problem.Is(ProblemRefused) {
		t.Errorf("got the problem %+v, want the forced power-off refused", r.power().Problem)
	}

	r = restarting()
	r.failPower(ProblemPassword)
	r.must(protect, unprotect, PutBMC{MachineID: "m1", User: new("root")})
	r.wantPower(PowerOn)
}
