package fleet

import "testing"

// withFailedReboot returns a running machine, m0, whose BMC has rejected a user's reboot at that step.
func withFailedReboot(t *testing.T, level int, step PowerStep) rolloutRig {
	r := newRollout(t, level, RollPlan{AtATime: 1})
	r.must(steerRollout(BatchCancel), AskPower{MachineID: "m0", Action: PowerCycle})
	r.must(r.bmc(0, step, PowerOn))
	r.failBMC(0)
	return r
}

func TestAMissedRebootOutlastsATestOfItsBMC(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		level int
		state string
		ends  bool
	}{
		"on":       {Level, PowerOn, false},
		"off":      {Level, PowerOff, false},
		"level 10": {LevelDefaults, PowerOn, true},
		"level 9":  {LevelOutages, PowerOn, false},
	} {
		r := withFailedReboot(t, c.level, PowerCheck)
		r.must(r.bmc(0, 0, PowerOn))
		wantSame(t, name+": missed after a poll", HasMissedReboot(r.member(0)), true)
		r.must(AskPower{MachineID: "m0", Action: PowerStatus})
		r.must(r.bmc(0, PowerDone, c.state))
		wantSame(t, name+": ended", r.member(0).Power.Failed() == nil, c.ends)
	}
}

func TestAMissedRebootEndsWithABootAndNotWithAnotherPassword(t *testing.T) {
	t.Parallel()
	r := withFailedReboot(t, Level, PowerCheck)
	r.must(PutBMC{MachineID: "m0", User: new("other")})
	wantSame(t, "missed after a new login", HasMissedReboot(r.member(0)), true)
	r.must(AskPower{MachineID: "m0", Action: PowerStatus})
	refused := r.bmc(0, PowerDone, "")
	refused.Problem = &PowerProblem{Kind: ProblemPassword, Text: "wrong password"}
	r.must(refused)
	wantSame(t, "missed after that has failed too", HasMissedReboot(r.member(0)), true)
	r.must(r.bmc(0, 0, PowerOff))
	r.must(r.bmc(0, 0, PowerOn))
	wantSame(t, "failed after a boot", r.member(0).Power.Failed() != nil, false)
}

func TestAFailedRebootIsDismissedUnlessTheMachineIsOff(t *testing.T) {
	t.Parallel()
	dismiss := DismissPowerFailure{MachineID: "m0"}
	for _, step := range []PowerStep{PowerCheck, PowerShutDown} {
		r := withFailedReboot(t, Level, step)
		r.must(dismiss)
		p := r.member(0).Power
		if p.Failed() != nil || p.Request != nil || !p.Problem.Is(ProblemPassword) {
			t.Errorf("at step %v, got %+v, want no failure, no request, and the rejected password on record", step, p)
		}
		r.refused(Conflict, dismiss)

		r = withFailedReboot(t, Level, step)
		r.must(r.bmc(0, 0, PowerOff))
		r.refused(Conflict, dismiss)
	}
}

func dismissalInLog(r *rig, do func(Body)) {
	do(PutMachines{[]MachineEdit{{NewID: "m190", MACs: []string{nthMAC(190)}}}})
	do(PutBMC{MachineID: "m190", Address: new("10.0.9.190")})
	do(AskPower{MachineID: "m190", Action: PowerCycle})
	note := r.powerStep(PowerDone)
	note.MachineID, note.Seq = "m190", r.machine("m190").Power.Seq
	note.Reading, note.Problem = PowerReading{}, &PowerProblem{Kind: ProblemPassword, Text: "wrong password"}
	do(note)
	if !HasMissedReboot(r.machine("m190")) {
		r.t.Fatal("the reboot has not failed")
	}
	do(DismissPowerFailure{MachineID: "m190"})
}
