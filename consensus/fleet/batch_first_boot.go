package fleet

import (
	"slices"
	"time"
)

// BatchResult returns the first-boot result of the machine at that place, or "" if it has reported none.
func BatchResult(b *Batch, place int) FirstBootResult {
	if len(b.Results) == 0 {
		return ""
	}
	return b.Results[place]
}

// setResult copies the list, because clones of a batch share it.
func (b *Batch) setResult(place int, result FirstBootResult) {
	if BatchResult(b, place) == result {
		return
	}
	results := make([]FirstBootResult, len(b.Steps))
	copy(results, b.Results)
	results[place] = result
	b.Results = results
}

// countResults returns how many machines have the result and are at one of the steps.
func (b *Batch) countResults(result FirstBootResult, steps ...Step) (n int) {
	for i, got := range b.Results {
		if got == result && slices.Contains(steps, b.Steps[i]) {
			n++
		}
	}
	return n
}

// countUnheard returns how many machines have timed out without sending either report.
func (b *Batch) countUnheard() int {
	return b.Count(StepSilent) - b.countResults(UserDataRunning, StepSilent)
}

// firstBootTimeout is how long after its last progress the batch stops waiting for reports.
func (b *Batch) firstBootTimeout() time.Duration {
	switch {
	case b.Roll == nil || b.Roll.UserDataTimeout == 0:
		return firstBootWait
	case b.countResults(UserDataRunning, StepWritten) == b.Count(StepWritten):
		return b.Roll.UserDataTimeout
	}
	// One of the machines is still in POST, or its early report was lost.
	return max(firstBootWait, b.Roll.UserDataTimeout)
}

// passesFirstBoot reports whether a rollout without a readiness check may continue after this machine.
func (b *Batch) passesFirstBoot(place int) bool {
	switch BatchResult(b, place) {
	case UserDataFailed:
		return b.Roll.IgnoreUserDataErrors
	case UserDataRunning:
		return b.Roll.IgnoreUserDataErrors && b.Steps[place] == StepSilent
	}
	return b.Steps[place] == StepUp
}

// awaitsFirstBoot reports whether the OS is running its user data, or its batch still expects it to report.
func (s *State) awaitsFirstBoot(in *Installed) bool {
	if UserDataResult(in) == UserDataRunning {
		return true
	}
	t := s.tasks[in.TaskID]
	if s.level < LevelObserved || t == nil {
		return false
	}
	b := s.batches[t.BatchID]
	return b != nil && b.Steps[t.BatchPlace] == StepWritten
}

// mayLackService reports whether the machine, which may be nil, has failed or unfinished user data.
func (m *Machine) mayLackService() bool {
	if m == nil {
		return false
	}
	return HasUserDataFailure(m.Installed) || UserDataResult(m.Installed) == UserDataRunning
}

// endAcceptedTurn unblocks the rollout that the task's failed user data has stopped, if any. The rollout stays
// paused. t may be nil.
func (s *State) endAcceptedTurn(t *Task, c Command) {
	if !s.rolls(t) {
		return
	}
	b := s.batches[t.BatchID].clone()
	if b.Roll.Turns[t.BatchPlace].Stage == TurnDown && b.Steps[t.BatchPlace] == StepUp {
		s.endTurn(b, t.BatchPlace, c)
		s.putBatch(b, c)
	}
}
