package fleet

import (
	"cmp"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// State.blockers is the one answer to what holds a rollout up. No group begins and no resume succeeds while it
// lists a member, a skip drops exactly those members, and the first of them is stored for views and the audit.

// RollStop is a member that blocks a rollout.
type RollStop struct {
	Place int       `json:"place"`
	Cause StopCause `json:"cause"`
	// Machine is its current name. The item has the name that it gets.
	Machine string `json:"machine"`
	// Detail is for people. Builds may word it differently, so no rule reads it.
	Detail string `json:"detail,omitempty"`
}

// StopCause is why a member blocks a rollout. Its values are stored.
type StopCause string

// The causes.
const (
	StopProtected     StopCause = "protected"
	StopOutOfService  StopCause = "out_of_service"
	StopIDConflict    StopCause = "id_conflict"
	StopBootLoop      StopCause = "boot_loop"
	StopNoPlan        StopCause = "no_plan"
	StopImageReplaced StopCause = "image_replaced"
	StopUnapproved    StopCause = "unapproved"
	StopNeedsSecond   StopCause = "needs_second"

	StopNotDrained  StopCause = "not_drained"
	StopNotShutDown StopCause = "not_shut_down"
	StopNotStarted  StopCause = "not_started"
	StopFailed      StopCause = "failed"
	StopCancelled   StopCause = "cancelled"
	StopSilent      StopCause = "silent"
	StopNotReady    StopCause = "not_ready"

	StopUserDataFailed  StopCause = "user_data_failed"
	StopUserDataRunning StopCause = "user_data_running"

	StopOverdue StopCause = "overdue"
	StopStalled StopCause = "stalled"

	StopOff         StopCause = "off"
	StopUnreachable StopCause = "unreachable"
	StopNoOS        StopCause = "no_os"

	StopOtherTask StopCause = "other_task"

	StopBooting      StopCause = "booting"
	StopShuttingDown StopCause = "shutting_down"
	StopRescue       StopCause = "rescue"
	StopOtherRollout StopCause = "other_rollout"
)

// sameAs compares two stops, either of which may be nil.
func (stop *RollStop) sameAs(other *RollStop) bool {
	if stop == nil || other == nil {
		return stop == other
	}
	return stop.Place == other.Place && stop.Cause == other.Cause && stop.Machine == other.Machine
}

// isRepairOf reports whether another task has taken over the member of an earlier stop, which is no new failure.
func (stop *RollStop) isRepairOf(earlier *RollStop) bool {
	return stop != nil && earlier != nil && stop.Place == earlier.Place && stop.Cause == StopOtherTask
}

// whyDown says how the machine, which may be nil, is known to be down, or returns "".
func (s *State) whyDown(m *Machine) StopCause {
	if m == nil {
		return ""
	}
	r, t := m.Power.Request, s.tasks[m.TaskID]
	switch {
	case m.IsOff(), r != nil && r.Action == PowerOff:
		return StopOff
	case m.RunsAgent(), m.Unfinished, m.Erased != nil, m.Power.OwesStart(), r != nil && r.cuts():
		return StopNoOS
	case t != nil && t.Open() && m.Netboots > 0, m.lacksOSAfterInstaller(t):
		return StopNoOS
	case !m.UnseenSince().IsZero():
		return StopUnreachable
	}
	return ""
}

// whyUnavailable is whyDown for a member of b. It also counts one that does not serve because of another task.
// It is used below LevelDefaults.
func (s *State) whyUnavailable(b *Batch, place int) StopCause {
	m := s.machines[b.Items[place].MachineID]
	switch cause := s.whyDown(m); {
	case cause != "" || m == nil || s.level < LevelOutages:
		return cause
	case s.isTakenOver(b, place):
		return StopOtherTask
	case !hasLaterInstall(m, b, place):
		return ""
	case b.Roll.stopsAtUserDataOf(m):
		return StopUserDataFailed
	case m.Installed.Config.Silent():
		return ""
	case b.Roll.Turns[place].endedBefore(m.Installed.At) && m.Installed.CameUp.IsZero(): // nothing waits for that OS
		return StopSilent
	}
	return ""
}

// isTakenOver reports whether another rollout may shut a member down at any time, or another task has just
// reinstalled it. It is false from LevelDefaults on.
func (s *State) isTakenOver(b *Batch, place int) bool {
	m := s.machines[b.Items[place].MachineID]
	if m == nil || s.level < LevelOutages || s.level >= LevelDefaults {
		return false
	}
	if hasLaterInstall(m, b, place) && s.awaitsFirstBoot(m.Installed) {
		return true
	}
	t := s.tasks[m.TaskID]
	if !s.rolls(t) || t.BatchID == b.ID {
		return false
	}
	other := s.batches[t.BatchID]
	return t.Open() || (other.FinishedAt.IsZero() && other.Roll.isAt(t.BatchPlace))
}

// hasOtherTask reports whether a member has an open task that is not the rollout's.
func (s *State) hasOtherTask(b *Batch, place int) bool {
	item := b.Items[place]
	m := s.machines[item.MachineID]
	if m == nil || s.level < LevelOutages {
		return false
	}
	t := s.tasks[m.TaskID]
	return t != nil && t.ID != item.TaskID && t.Open()
}

func (t Turn) endedBefore(at time.Time) bool { return t.Stage == TurnOver && t.Since.Before(at) }

func (r *Roll) stopsAtUserDataOf(m *Machine) bool {
	return HasUserDataFailure(m.Installed) && r.Ready == "" && !r.IgnoreUserDataErrors
}

// InServiceForRollout returns, by machine ID, the unfinished rollouts that count on a member to keep running or to come
// up. It leaves out the members that have failed or are down, which may be repaired.
func InServiceForRollout(s *State) map[string]*Batch {
	rollouts := map[string]*Batch{}
	for _, b := range s.Rolls() {
		for i, item := range b.Items {
			if b.Roll.Cancelled || b.Steps[i] == StepLeftOut || b.isSkipped(i) {
				continue
			}
			needsRepair := s.whyDown(s.machines[item.MachineID]) != ""
			if b.Roll.isAt(i) {
				cause, _ := s.turnProblem(b, i)
				needsRepair = cause != ""
			}
			if !needsRepair {
				rollouts[item.MachineID] = b
			}
		}
	}
	return rollouts
}

// isSkipped reports whether a user has chosen to continue the rollout without the machine at that index.
func (b *Batch) isSkipped(place int) bool {
	turn := b.Roll.Turns[place]
	// Below LevelHosts, a skip left no other trace than a turn that ended badly.
	return turn.Skipped || (turn.Stage == TurnOver && (turn.Late || b.Steps[place] != StepUp))
}

// blockers lists the members that need attention before another machine is shut down.
func (s *State) blockers(b *Batch, at time.Time) (stops []RollStop) {
	if b.Roll.Cancelled {
		return nil // no shutdown is left to hold up
	}
	add := func(place int, cause StopCause, detail string) {
		if cause != "" {
			stops = append(stops, s.stopAt(b, place, cause, detail))
		}
	}
	for i := range b.Items {
		if b.Roll.isAt(i) {
			cause, detail := s.turnProblem(b, i)
			add(i, cmp.Or(cause, s.whyStalled(b, i, at)), detail)
		}
	}
	if s.level < LevelHosts {
		return stops
	}
	unproven, _ := s.missingProof(b, at)
	stops = append(stops, unproven...)
	for _, i := range s.downOutOfTurn(b) {
		add(i, s.whyUnavailable(b, i), "")
	}
	if len(stops) > 0 {
		return stops // skipping these must not cancel the next group too
	}
	for _, i := range s.nextGroup(b, at) {
		cause, detail := s.taskProblem(s.tasks[b.Items[i].TaskID])
		add(i, cause, detail)
	}
	return stops
}

func (s *State) stopAt(b *Batch, place int, cause StopCause, detail string) RollStop {
	stop := RollStop{Place: place, Cause: cause, Machine: b.Items[place].Name, Detail: plain.Cut(detail)}
	if m := s.machines[b.Items[place].MachineID]; m != nil {
		stop.Machine = m.Name
	}
	return stop
}

// downOutOfTurn returns the members that are down, and that the rollout will not bring up before its next shutdown.
// From LevelDefaults on, missingProof replaces it.
func (s *State) downOutOfTurn(b *Batch) (places []int) {
	if s.level >= LevelDefaults {
		return nil
	}
	var waiting []int
	inTurn, hasWork, isDraining := 0, false, false
	for i, item := range b.Items {
		waits, isDown := s.waitsForTurn(item), s.whyUnavailable(b, i) != ""
		hasWork = hasWork || waits
		switch {
		case b.Roll.isAt(i):
			inTurn++
			isDraining = isDraining || (waits && !isDown)
		case !isDown || b.Steps[i] == StepLeftOut || b.isSkipped(i):
		case waits:
			waiting = append(waiting, i)
		default:
			places = append(places, i)
		}
	}
	if !hasWork {
		return nil
	}
	if isDraining && inTurn+len(waiting) > b.Roll.AtATime { // it is too late for them to go first
		places = append(places, waiting...)
	}
	return places
}

// turnProblem says what has gone wrong in a member's turn, if anything.
func (s *State) turnProblem(b *Batch, place int) (cause StopCause, detail string) {
	cause, detail = b.turnFailure(place)
	t := s.tasks[b.Items[place].TaskID]
	m := s.machines[b.Items[place].MachineID]
	if current := s.repairProblem(b, place); cause != "" && current != "" {
		return current, ""
	}
	if t == nil && s.level >= LevelOutages {
		t = s.Task(b.Items[place].TaskID) // the machine has had a later task
	}
	switch {
	case s.level >= LevelDefaults && cause == StopNotReady && m != nil && m.IsOff(): // more time would not help
		return StopOff, ""
	case s.level >= LevelDefaults && cause == StopNotReady && m != nil && m.Monitoring.InProfile:
		return StopRescue, ""
	case s.level < LevelHosts || t == nil || b.Roll.Turns[place].Late:
	case t.Open():
		return s.taskProblem(t)
	case cause == StopFailed && m != nil && m.IsPutAside(): // a retry would be refused
		return s.taskProblem(t)
	case cause == StopFailed && t.Error != nil:
		detail = t.Error.Message
	}
	return cause, detail
}

// repairProblem says what a member lacks since another task has taken it over. The failure of its turn is outdated then.
func (s *State) repairProblem(b *Batch, place int) StopCause {
	item := b.Items[place]
	m := s.machines[item.MachineID]
	if s.level < LevelOutages || m == nil || b.Roll.Turns[place].Stage != TurnDown {
		return ""
	}
	if s.hasOtherTask(b, place) {
		return StopOtherTask
	}
	own := s.tasks[item.TaskID]
	lostItsOS := m.TaskID != item.TaskID && (m.Unfinished || m.Erased != nil)
	switch {
	case own != nil && own.Open():
		return ""
	case lostItsOS && b.Steps[place] != StepFailed:
		return StopNoOS
	case !hasLaterInstall(m, b, place):
		return ""
	case m.IsOff() && !m.Power.OwesStart():
		return StopOff
	case s.whyDown(m) != "" && !m.Installed.CameUp.IsZero():
		return s.whyDown(m)
	case HasUserDataFailure(m.Installed):
		return StopUserDataFailed
	}
	if repair := s.tasks[m.Installed.TaskID]; repair != nil {
		if its := s.batches[repair.BatchID]; its != nil && its.Steps[repair.BatchPlace] == StepSilent {
			if UserDataResult(m.Installed) == UserDataRunning {
				return StopUserDataRunning
			}
			return StopSilent
		}
	}
	return StopOtherTask // its first boot has yet to end
}

// hasLaterInstall reports whether another task has installed a member since the rollout was created.
func hasLaterInstall(m *Machine, b *Batch, place int) bool {
	switch {
	case m.Installed == nil || m.Installed.TaskID == b.Items[place].TaskID:
		return false
	case b.Roll != nil && place < len(b.Roll.FormerInstalls):
		return m.Installed.TaskID != b.Roll.FormerInstalls[place]
	}
	return m.Installed.At.After(b.CreatedAt)
}

func (s *State) noteFormerInstalls(b *Batch) {
	if s.level < LevelHistory || b.Roll == nil {
		return
	}
	b.Roll.FormerInstalls = make([]string, len(b.Items))
	for i, item := range b.Items {
		if m := s.machines[item.MachineID]; m != nil {
			b.Roll.FormerInstalls[i] = installedTask(m)
		}
	}
}

// whyStalled catches a turn in which nothing has failed, and nothing happens either.
func (s *State) whyStalled(b *Batch, place int, at time.Time) StopCause {
	t := s.tasks[b.Items[place].TaskID]
	switch {
	case s.level < LevelHosts || b.Roll.Turns[place].Stage != TurnDown:
		return ""
	case t == nil || !t.Open() || at.Sub(t.UpdatedAt) < stalledAfter:
		return ""
	case t.Status == wire.StatusApproved:
		return StopOverdue
	}
	return StopStalled
}

// turnFailure is as much of turnProblem as the batch itself shows.
func (b *Batch) turnFailure(place int) (cause StopCause, detail string) {
	turn, step := b.Roll.Turns[place], b.Steps[place]
	switch {
	case turn.Late && turn.Stage == TurnDraining:
		return StopNotDrained, turn.LastAnswer
	case turn.Late:
		return StopNotReady, turn.LastAnswer
	case step == StepInstall || step == StepWritten || turn.Stage == TurnProbing:
		return "", ""
	case step == StepFailed:
		return StopFailed, ""
	case step == StepCancelled:
		return StopCancelled, ""
	case BatchResult(b, place) == UserDataFailed:
		return StopUserDataFailed, ""
	case BatchResult(b, place) == UserDataRunning:
		return StopUserDataRunning, ""
	case step == StepSilent:
		return StopSilent, ""
	}
	return StopUnapproved, ""
}

// taskProblem says what keeps a member's open task from running, if anything.
func (s *State) taskProblem(t *Task) (cause StopCause, detail string) {
	m := s.machines[t.MachineID]
	switch {
	case m == nil:
		return StopNoPlan, "the machine was removed"
	case t.Status == wire.StatusInstalling && m.IsOff():
		return StopOff, ""
	case t.Status == wire.StatusInstalling:
		return "", ""
	case m.Protected:
		return StopProtected, ""
	case m.OutOfService != "":
		return StopOutOfService, m.OutOfService
	case m.IDConflict != "":
		return StopIDConflict, m.IDConflict
	case m.Held != nil:
		return StopBootLoop, ""
	case t.NotStarted && m.Power.Failed() != nil:
		if m.Power.Failed().Step == PowerCheck && s.whyDown(m) == "" {
			return StopNotShutDown, m.Power.Failure().Text
		}
		return StopNotStarted, m.Power.Failure().Text
	case t.Status == wire.StatusApproved:
		return "", ""
	case t.FirstApproval != nil:
		return StopNeedsSecond, ""
	case t.Plan == nil && (t.Undecided() || s.NotInAdvance(m) != ""):
		return StopNoPlan, cmp.Or(t.Problem, s.NotInAdvance(m))
	case t.Review != "" && t.Plan != nil && t.FormerPlan != nil && t.FormerPlan.Image.Digest != t.Plan.Image.Digest:
		return StopImageReplaced, ""
	}
	return StopUnapproved, t.Review
}

// firstStop returns the blocker to show, or nil. A rollout that waits for its second approver has not begun.
func (b *Batch) firstStop(blockers []RollStop) *RollStop {
	if len(blockers) == 0 || (blockers[0].Cause == StopNeedsSecond && b.StartedAt.IsZero()) {
		return nil
	}
	return new(blockers[0])
}

// followStop records what blocks the rollout. After a failure or an outage, a user has to resume the rollout. If the
// next group only lacks an approval, approving it is enough.
func (s *State) followStop(b *Batch, c Command) {
	r, stop := b.Roll, b.firstStop(s.blockers(b, c.At))
	isNew := !r.Paused
	if s.level >= LevelHosts {
		isNew = !stop.sameAs(r.Stop) && !stop.isRepairOf(r.Stop)
		r.Stop, r.Awaited = stop, s.awaited(b, c.At)
	}
	if stop == nil {
		return
	}
	endsWithProgress := stop.Cause == StopOverdue || stop.Cause == StopStalled
	if !endsWithProgress && (stop.Cause == StopOtherRollout || !slices.Contains(s.nextGroup(b, c.At), stop.Place)) {
		r.Paused = true
	}
	if !isNew {
		return
	}
	cause := ""
	if s.level >= LevelHosts {
		cause = string(stop.Cause)
	}
	s.recordTurn(b, stop.Place, c, audit.Fact{Kind: "batch.stopped", Args: audit.Args{"stop": cause}})
}

// isRepaired reports whether another task has installed a member whose turn failed, and the new OS is running.
func (s *State) isRepaired(b *Batch, place int) bool {
	item := b.Items[place]
	m, t := s.machines[item.MachineID], s.tasks[item.TaskID]
	switch {
	case s.level < LevelHosts || b.Roll.Turns[place].Stage != TurnDown:
		return false
	case m == nil || (t != nil && t.Open()) || !hasLaterInstall(m, b, place):
		return false
	case s.awaitsFirstBoot(m.Installed): // a readiness check could pass before the user data has ended
		return false
	case b.Roll.stopsAtUserDataOf(m):
		return false
	}
	return s.whyDown(m) == "" && (b.Roll.Ready != "" || !m.Installed.CameUp.IsZero())
}

// RollIsOutdated reports whether time or its machines have changed what blocks the rollout. BeginRound records that.
func (s *State) RollIsOutdated(b *Batch, at time.Time) bool {
	if s.level < LevelHosts || b == nil || b.Roll == nil || !b.FinishedAt.IsZero() {
		return false
	}
	for i, item := range b.Items {
		isPostponed := s.level >= LevelDefaults && b.Roll.Turns[i].Stage == TurnDown && s.waitsForTurn(item)
		if isPostponed || s.whyUnusable(s.tasks[item.TaskID], at) != nil || s.isRepaired(b, i) {
			return true
		}
	}
	return !b.firstStop(s.blockers(b, at)).sameAs(b.Roll.Stop) || !s.awaited(b, at).sameAs(b.Roll.Awaited)
}
