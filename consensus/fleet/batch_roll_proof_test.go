package fleet

import (
	"testing"
	"time"
)

// awaits checks that the rollout shuts nothing down, and names the machine that it waits for.
func (r rolloutRig) awaits(place int, cause StopCause) {
	r.t.Helper()
	r.expect("")
	if got := r.s.Batch("b").Roll.Awaited; got == nil || got.Place != place || got.Cause != cause || got.Reason() == "" {
		r.t.Fatalf("the rollout waits for %+v, want member %d and %q", got, place, cause)
	}
}

func (r rolloutRig) powerCycle(i int) {
	r.t.Helper()
	r.at = r.at.Add(time.Second)
	r.must(r.bmc(i, 0, PowerOff))
	r.must(r.bmc(i, 0, PowerOn))
}

// withFirstBooting has finished m0, which a node probes, and which has then begun another boot.
func withFirstBooting(t *testing.T) rolloutRig {
	r := newRollout(t, Level, RollPlan{AtATime: 1})
	r.expect("", 0)
	r.reinstall(0)
	r.must(NotePresence{Systems: []Presence{{MachineID: "m0", TaskID: "b-0", Address: new("192.0.2.1")}}})
	r.powerCycle(0)
	r.awaits(0, StopBooting)
	r.reloadSnapshot()
	return r
}

func TestARolloutWaitsForAnAnswerSinceTheLastBoot(t *testing.T) {
	t.Parallel()
	r := withFirstBooting(t)
	answer := Presence{MachineID: "m0", TaskID: "b-0"}
	r.must(NotePresence{Systems: []Presence{answer}})
	r.awaits(0, StopBooting)
	answer.BootedAt = r.member(0).Monitoring.BootedAt
	r.must(NotePresence{Systems: []Presence{answer}})
	r.expect("", 1)
}

func TestAReportFromBeforeTheClockWentBackIsNoProofOfALaterBoot(t *testing.T) {
	t.Parallel()
	r := newRollout(t, Level, RollPlan{AtATime: 1})
	r.expect("", 0)
	r.at = r.at.Add(time.Minute)
	r.reinstall(0)
	r.at = r.at.Add(-time.Minute)
	r.powerCycle(0)
	r.reloadSnapshot()
	r.awaits(0, StopBooting)
}

func TestARolloutWaitsForAMemberThatDidNotAnswerItsProbe(t *testing.T) {
	t.Parallel()
	r := newRollout(t, Level, RollPlan{AtATime: 1})
	r.expect("", 0)
	r.reinstall(0)
	r.must(NotePresence{Systems: []Presence{{MachineID: "m0", TaskID: "b-0", Unanswered: new(true)}}})
	r.reloadSnapshot()
	r.awaits(0, StopUnreachable)
	r.must(NotePresence{Systems: []Presence{{MachineID: "m0", TaskID: "b-0", Unanswered: new(false)}}})
	r.expect("", 1)
}

func TestARolloutStopsIfItsProbesStayUnanswered(t *testing.T) {
	t.Parallel()
	r := newRollout(t, Level, RollPlan{AtATime: 1})
	r.expect("", 0)
	r.reinstall(0)
	silence := NotePresence{Systems: []Presence{{MachineID: "m0", TaskID: "b-0", Unanswered: new(true)}}}
	r.must(silence)
	r.at = r.at.Add(BootTime - time.Minute)
	r.must(silence)
	r.awaits(0, StopUnreachable)
	r.at = r.at.Add(time.Minute)
	r.expect(StopUnreachable)
	r.must(NotePresence{Systems: []Presence{{MachineID: "m0", TaskID: "b-0", Unanswered: new(false)}}})
	r.must(steerRollout(BatchResume))
	r.expect("", 1)
}

func TestARolloutStopsIfABootIsNotAnswered(t *testing.T) {
	t.Parallel()
	r := withFirstBooting(t)
	r.at = r.at.Add(BootTime)
	r.expect(StopUnreachable)
	r.refused(Conflict, steerRollout(BatchResume))
}

func TestASkipExemptsTheMachineThatARolloutWaitsFor(t *testing.T) {
	t.Parallel()
	r := withFirstBooting(t)
	r.must(steerRollout(BatchSkip))
	r.expect("", 1)
}

func TestAMachineThatNobodyProbesServesTenMinutesAfterItsBoot(t *testing.T) {
	t.Parallel()
	r := newRollout(t, Level, RollPlan{AtATime: 1})
	r.powerCycle(3)
	r.at = r.at.Add(BootTime - time.Minute)
	r.awaits(3, StopBooting)
	r.at = r.at.Add(time.Minute)
	r.expect("", 0)
}

func TestARolloutCountsALeftOutMachine(t *testing.T) {
	t.Parallel()
	withLeftOut := func(atATime int) rolloutRig {
		r := newRollout(t, Level, RollPlan{AtATime: atATime})
		r.must(memberReport(4), PutBMC{MachineID: "m4", Address: new("10.0.9.5")})
		r.must(r.bmc(4, PowerDone, PowerOff))
		r.member(4).WrittenBy = "installer"
		r.s.addLeftOut(r.s.Batch("b"), []string{"m4"})
		return r
	}
	withLeftOut(2).expect("", 0)

	r := withLeftOut(1)
	r.expect(StopOff)
	r.must(steerRollout(BatchSkip))
	r.expect("", 0)

	r = withLeftOut(1)
	r.must(PutMachines{[]MachineEdit{{MachineID: "m4", OutOfService: new("fan")}}})
	r.expect("", 0)
}

func TestTheLimitOfEveryRolloutOfAMachineApplies(t *testing.T) {
	t.Parallel()
	r := newRollout(t, Level, RollPlan{AtATime: 1})
	first := r.s.Batch("b")
	second := &Batch{ID: "second", Items: first.Items[2:], Steps: first.Steps[2:],
		Roll: &Roll{RollPlan: RollPlan{AtATime: 2}, Turns: first.Roll.Turns[2:]}}
	allowed := func() []int {
		places, _ := r.s.mayShutDown(second, []int{0, 1}, r.at)
		return places
	}
	wantSame(t, "before the first turn", allowed(), []int{0})
	r.must(BeginRound{"b"})
	wantSame(t, "during a turn", len(allowed()), 0)
	r.must(r.bmc(3, 0, PowerOff))
	wantSame(t, "with a member that is down", allowed(), []int{1})
}
