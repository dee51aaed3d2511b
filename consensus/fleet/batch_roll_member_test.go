package fleet

import (
	"cmp"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// memberChange puts member 0 of a rollout, which is running and waits for its turn, into another situation.
type memberChange func(m *Machine, task *Task)

func rolloutWith(t *testing.T, changes ...memberChange) (*State, *Machine, *Task) {
	r := newRollout(t, Level, RollPlan{AtATime: 1})
	for _, change := range changes {
		change(r.member(0), r.task("b-0"))
	}
	return r.s, r.member(0), r.task("b-0")
}

func memberOff(m *Machine, _ *Task)               { m.Power.State = PowerOff }
func memberInAgent(m *Machine, _ *Task)           { m.AgentDone, m.SessionHash = false, "s" }
func memberNetbooted(m *Machine, _ *Task)         { m.Netboots = 1 }
func memberOverwritten(m *Machine, _ *Task)       { m.WrittenBy = "d-i" }
func memberWithoutBMC(m *Machine, _ *Task)        { m.BMC = "" }
func memberInTurn(_ *Machine, task *Task)         { task.WaitsForTurn = false }
func memberOverSSH(_ *Machine, task *Task)        { task.OverSSH = true }
func memberForgotten(_ *Machine, task *Task)      { task.MachineID = "gone" }
func memberNotStarted(_ *Machine, task *Task)     { task.NotStarted = true }
func memberWithoutPlan(_ *Machine, task *Task)    { task.Plan = nil }
func memberWithoutRestart(_ *Machine, task *Task) { task.Power.Change = ChangePowerOn }

func memberStatus(status wire.Status) memberChange {
	return func(_ *Machine, task *Task) { task.Status = status }
}

func memberRequest(request PowerRequest) memberChange {
	return func(m *Machine, _ *Task) { m.Power.Request = &request }
}

type memberCases[T any] map[string]struct {
	want    T
	changes []memberChange
}

func (cases memberCases[T]) check(t *testing.T, got func(*State, *Machine, *Task) T) {
	t.Helper()
	for name, test := range cases {
		wantSame(t, name, got(rolloutWith(t, test.changes...)), test.want)
	}
}

func TestARolloutKnowsWhichMembersAreDown(t *testing.T) {
	t.Parallel()
	memberCases[StopCause]{
		"forgotten":         {"", []memberChange{memberForgotten}},
		"powering on":       {"", []memberChange{memberRequest(PowerRequest{Action: PowerOn})}},
		"powering off":      {StopOff, []memberChange{memberRequest(PowerRequest{Action: PowerOff})}},
		"shutting down":     {StopNoOS, []memberChange{func(m *Machine, _ *Task) { m.Power.Shutdown = ShutdownSent }}},
		"half installed":    {StopNoOS, []memberChange{func(m *Machine, _ *Task) { m.Unfinished = true }}},
		"erased":            {StopNoOS, []memberChange{func(m *Machine, _ *Task) { m.Erased = &Erased{} }}},
		"netbooting":        {StopNoOS, []memberChange{memberNetbooted}},
		"netbooted earlier": {"", []memberChange{memberNetbooted, memberStatus(wire.StatusCancelled)}},
		"task deleted":      {"", []memberChange{func(m *Machine, _ *Task) { m.TaskID = "" }}},
	}.check(t, func(s *State, _ *Machine, task *Task) StopCause { return s.whyDown(s.Machine(task.MachineID)) })
}

func TestARolloutNamesWhatBlocksAMembersTask(t *testing.T) {
	t.Parallel()
	ready, review := memberStatus(wire.StatusReady), memberStatus(wire.StatusNeedsReview)
	bmcFailed := func(step PowerStep) memberChange {
		return func(m *Machine, _ *Task) { m.Power.Problem = &PowerProblem{Stopped: &PowerRequest{Step: step}} }
	}
	sameImage := func(_ *Machine, task *Task) { task.Review, task.FormerPlan = "a disk changed", task.Plan }
	memberCases[StopCause]{
		"forgotten":            {StopNoPlan, []memberChange{memberForgotten}},
		"installing":           {"", []memberChange{memberStatus(wire.StatusInstalling)}},
		"old BMC failure":      {"", []memberChange{bmcFailed(PowerCheck)}},
		"BMC recovered":        {"", []memberChange{memberNotStarted}},
		"BMC failed while off": {StopNotStarted, []memberChange{memberNotStarted, bmcFailed(PowerCheck), memberOff}},
		"BMC failed late":      {StopNotStarted, []memberChange{memberNotStarted, bmcFailed(PowerNetboot)}},
		"planning failed":      {StopNoPlan, []memberChange{review, memberWithoutPlan}},
		"report outdated":      {StopNoPlan, []memberChange{ready, memberWithoutPlan, memberOverwritten}},
		"not planned yet":      {StopUnapproved, []memberChange{ready, sameImage, memberWithoutPlan}},
		"disk changed":         {StopUnapproved, []memberChange{review, sameImage}},
		"never approved":       {StopUnapproved, []memberChange{review, func(_ *Machine, task *Task) { task.FormerPlan = &wire.Plan{} }}},
	}.check(t, func(s *State, _ *Machine, task *Task) StopCause {
		cause, _ := s.taskProblem(task)
		return cause
	})
}

func TestARolloutWithdrawsOnlyApprovalsThatCannotWork(t *testing.T) {
	t.Parallel()
	expiring := func(_ *Machine, task *Task) { task.Approval.ExpiresAt = task.Approval.At }
	memberCases[string]{
		"expiring":         {"approval_too_short", []memberChange{expiring}},
		"expiring in turn": {"", []memberChange{expiring, memberInTurn}},
		"off in turn":      {"powered_off_in_turn", []memberChange{memberOff, memberInTurn}},
		"no restart":       {"restart_not_approved", []memberChange{memberWithoutRestart}},
		"off":              {"", []memberChange{memberWithoutRestart, memberOff}},
		"over SSH":         {"", []memberChange{memberWithoutRestart, memberOverSSH}},
		"no BMC":           {"", []memberChange{memberWithoutRestart, memberWithoutBMC}},
		"in the agent":     {"", []memberChange{memberWithoutRestart, memberInAgent}},
		"netbooting":       {"", []memberChange{memberWithoutRestart, memberInTurn, memberNetbooted}},
	}.check(t, func(s *State, _ *Machine, task *Task) string {
		return cmp.Or(s.whyUnusable(task, task.Approval.At), &audit.Phrase{}).Kind
	})
	s, m, _ := rolloutWith(t, memberOverSSH)
	wantReason(t, "over SSH", rolloutCanRestart(s, &candidate{machine: m, decision: Decision{Power: ChangeNone}}), "")
}

func TestOnlyARunningMemberWaitsForAnotherTurn(t *testing.T) {
	t.Parallel()
	memberCases[bool]{
		"running":           {true, nil},
		"waiting, over SSH": {true, []memberChange{memberOverSSH}},
		"unrelated request": {true, []memberChange{memberInTurn, memberRequest(PowerRequest{Step: PowerNetboot})}},
		"restarting":        {false, []memberChange{memberInTurn, memberOverSSH}},
		"off":               {false, []memberChange{memberOff}},
		"report outdated":   {false, []memberChange{memberOverwritten}},
		"forgotten":         {false, []memberChange{memberForgotten}},
	}.check(t, func(s *State, _ *Machine, task *Task) bool { return s.needsNewTurn(task) })
	for stage, want := range map[TurnStage]bool{TurnWaiting: true, TurnDraining: true, TurnDown: false} {
		s, _, task := rolloutWith(t, memberOff)
		s.Batch("b").Roll.Turns[0].Stage = stage
		s.joinRoll(task, s.Batch("b"))
		wantSame(t, "waits when approved while "+string(stage), task.WaitsForTurn, want)
	}
}

func TestApprovingAMemberImpliesARestartIfItNeedsOne(t *testing.T) {
	t.Parallel()
	ready := memberStatus(wire.StatusReady)
	memberCases[bool]{
		"running":      {true, []memberChange{ready}},
		"approved":     {false, nil},
		"failed":       {false, []memberChange{memberStatus(wire.StatusFailed)}},
		"in the agent": {false, []memberChange{ready, memberInAgent}},
		"forgotten":    {false, []memberChange{ready, memberForgotten}},
	}.check(t, func(s *State, _ *Machine, task *Task) bool { return s.ImpliesRestart(task) })
}

func TestAMemberIsRepairedOnlyByALaterInstallThatRuns(t *testing.T) {
	t.Parallel()
	repaired := func(m *Machine, task *Task) {
		later := task.CreatedAt.Add(time.Hour)
		task.Status = wire.StatusFailed
		m.Installed = &Installed{TaskID: "repair", At: later, CameUp: later}
	}
	for _, ready := range []string{"", "22"} {
		memberCases[bool]{
			"repaired":  {true, []memberChange{repaired}},
			"off":       {false, []memberChange{repaired, memberOff}},
			"retried":   {false, []memberChange{repaired, memberStatus(wire.StatusReady)}},
			"forgotten": {false, []memberChange{repaired, memberForgotten}},
			"own task":  {false, []memberChange{repaired, func(m *Machine, task *Task) { m.Installed.TaskID = task.ID }}},
			"old OS":    {false, []memberChange{repaired, func(m *Machine, _ *Task) { m.Installed.TaskID = "former" }}},
			"misdated":  {true, []memberChange{repaired, func(m *Machine, _ *Task) { m.Installed.At = time.Time{} }}},
			"silent":    {ready != "", []memberChange{repaired, func(m *Machine, _ *Task) { m.Installed.CameUp = time.Time{} }}},
		}.check(t, func(s *State, _ *Machine, task *Task) bool {
			b := s.Batch("b")
			b.Items[0].MachineID = task.MachineID
			b.Roll.FormerInstalls[0] = "former"
			b.Roll.Ready = ready
			b.Roll.Turns[0].Stage = TurnDown
			return s.isRepaired(b, 0)
		})
	}
}

func TestAnOutageBlocksADrainOnlyIfTooManyWouldBeDown(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct{ off, want []int }{
		"one is still to be shut down": {[]int{1, 3}, []int{3}},
		"the group is down anyway":     {[]int{0, 1, 3}, nil},
	} {
		r := newRollout(t, LevelOutages, RollPlan{AtATime: 2, Drain: "k8s"})
		r.expect("", 0, 1)
		for _, i := range test.off {
			r.must(r.bmc(i, 0, PowerOff))
		}
		b := r.s.Batch("b")
		wantSame(t, name, r.s.downOutOfTurn(b), test.want)
		b.Roll.AtATime = 3
		wantSame(t, name+", with room", r.s.downOutOfTurn(b), nil)
		b.Roll.AtATime, b.Steps[3] = 2, StepLeftOut
		wantSame(t, name+", left out", r.s.downOutOfTurn(b), nil)
	}
	released := newRollout(t, LevelPlans, RollPlan{AtATime: 1})
	released.must(released.bmc(3, 0, PowerOff))
	released.expect("", 0)
}

func TestARolloutThatHasBegunStopsForASecondApprover(t *testing.T) {
	t.Parallel()
	r := newRollout(t, Level, RollPlan{AtATime: 1})
	r.must(PutPolicy{ApprovalCap: 1, ApprovalWindow: time.Hour, SecondApprover: SecondAlways},
		ProtectMachine{MachineID: "m0", Protected: true}, ProtectMachine{MachineID: "m0"})
	r.must(r.approveRest(ChangeRestart))
	r.expect(StopNeedsSecond)
	r.s.Batch("b").StartedAt = time.Time{}
	r.expect("")
	r.reloadSnapshot()
	r.answers(firstAdmin, steerRollout(BatchResume), "needs a second approver")
	r.must(steerRollout(BatchPause), steerRollout(BatchResume)) // a pause can be taken back meanwhile
	r.expect("")
	r.must(ProtectMachine{MachineID: "m0", Protected: true})
	r.expect(StopProtected)
}

func TestTheStopOfARolloutFollowsItsMember(t *testing.T) {
	t.Parallel()
	r := newRollout(t, Level, RollPlan{AtATime: 1})
	r.expect("", 0)
	r.netboot(0)
	r.writeDisk("b-0", diskBroke)
	r.member(0).Name = "renamed"
	r.expect(StopFailed, 0)
	b := r.s.Batch("b")
	wantSame(t, "stop", *b.Stopped(), RollStop{Cause: StopFailed, Machine: "renamed", Detail: diskBroke.Message})
	r.answers(firstAdmin, steerRollout(BatchResume), "to continue: lpmos task retry b-0")
	wantSame(t, "advice without a command", strings.HasPrefix(r.s.RollAdvice(b, &RollStop{Cause: StopSilent}), "fix that"), true)
	r.must(DeleteTask{TaskID: "b-0"}, steerRollout(BatchSkip), DeleteMachine{MachineID: "m0"})
	r.expect("", 1)
}

func TestANewImageKeepsOnlyApprovalsThatNeedNoRestart(t *testing.T) {
	t.Parallel()
	reported := func(_ *Machine, task *Task) { task.InAdvance = false }
	memberCases[wire.Status]{
		"about to write":  {wire.StatusApproved, []memberChange{memberInAgent, reported, memberInTurn}},
		"before its turn": {wire.StatusNeedsReview, []memberChange{memberInAgent, reported}},
		"yet to report":   {wire.StatusNeedsReview, []memberChange{memberInAgent, memberInTurn}},
		"left the agent":  {wire.StatusNeedsReview, []memberChange{reported, memberInTurn}},
	}.check(t, func(s *State, _ *Machine, task *Task) wire.Status {
		r := &rig{t: t, s: s, index: s.index, made: int(s.index), at: task.CreatedAt, planner: CurrentPlanner{}}
		r.must(newerImage())
		return r.task("b-0").Status
	})
	r := waitingAt(t, Level)
	r.must(newerImage(), r.approve("t1"))
}
