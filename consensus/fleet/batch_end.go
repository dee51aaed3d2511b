package fleet

import (
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// Cancellable reports whether anything in the batch is open. In a finished one, that is the task of a
// machine that could not be started.
func (s *State) Cancellable(b *Batch) bool {
	return b.FinishedAt.IsZero() || slices.ContainsFunc(b.Items, func(item BatchItem) bool {
		t := s.tasks[item.TaskID]
		return t != nil && t.Open()
	})
}

// Spares reports whether cancelling the batch lets this task, which may be nil, continue.
func (d DecideBatch) Spares(t *Task) bool {
	return d.SpareWriting && t.isWriting() && !slices.Contains(d.Interrupt, t.ID)
}

// cancelBatch cancels every open task, running installs too, and ends the batch. If it spares any, the batch ends
// when they do. A rollout also waits for the machines that it has written, because they are down, and may have got
// user data that fails. A second cancellation gives up on those.
func (s *State) cancelBatch(b *Batch, d DecideBatch, c Command) *Batch {
	followsWritten := s.level >= LevelEvidence && b.Roll != nil && !b.Roll.Cancelled
	if followsWritten {
		b.Roll.Cancelled = true
	}
	for i, item := range b.Items {
		if s.level >= LevelHistory && d.Spares(s.tasks[item.TaskID]) {
			continue
		}
		if followsWritten && (b.Steps[i] == StepWritten || b.Roll.Turns[i].awaitsProbe()) {
			continue
		}
		if b.Roll.isAt(i) {
			b.Roll.Turns[i].Stage = TurnOver
		}
		if old := s.tasks[item.TaskID]; old != nil && old.Open() {
			t := old.clone()
			s.cancel(t, plain.Who(c.Actor), c)
			b.follow(t, c.At, s.level)
		}
		s.endRestartConsent(s.machines[item.MachineID], item.TaskID, c.At)
	}
	s.record(c, audit.Record{Batch: b.ID}, audit.Fact{Kind: "batch.cancelled"})
	if followsWritten {
		s.putBatch(b, c)
		return b
	}
	return s.giveUp(b, c)
}

// rejectBatch rejects the plans that wait for an approval. What is approved goes on.
func (s *State) rejectBatch(b *Batch, c Command) (*Batch, error) {
	if b.Count(StepReview, StepSecond) == 0 {
		return nil, refuse(Conflict, "batch %s has no tasks waiting for approval; to stop it, run lpmos batch cancel %[1]s", b.ID)
	}
	for _, item := range b.Items {
		if old := s.tasks[item.TaskID]; old != nil && old.Undecided() {
			t := old.clone()
			s.reject(t, Decision{By: c.Actor, PlanHash: t.PlanHash}, c)
			b.follow(t, c.At, s.level)
		}
	}
	s.putBatch(b, c)
	return b, nil
}

// giveUp stops waiting for written systems to report.
func (s *State) giveUp(b *Batch, c Command) *Batch {
	for i, step := range b.Steps {
		if step == StepWritten {
			b.Steps[i] = StepSilent
		}
	}
	s.putBatch(b, c)
	return b
}

func (b *Batch) overdue(at time.Time) bool {
	return b.Count(StepWritten) > 0 && at.Sub(b.LastAt) >= b.firstBootTimeout()
}

// OverdueBatches returns the commands that end the wait for systems that have not reported in time.
func (s *State) OverdueBatches(at time.Time) (commands []Body) {
	for _, b := range s.Batches() {
		if b.overdue(at) {
			commands = append(commands, DecideBatch{ID: b.ID, Action: batchGiveUp})
		}
	}
	return commands
}

// FailedStart returns the open task that a new batch replaces because it could not boot its machine, or nil. That is
// how repeating a command retries it. Rollouts and pools have their own ways to retry.
func (s *State) FailedStart(m *Machine) *Task {
	t := s.OpenTask(m)
	switch {
	case s.level < LevelVerified || t == nil || !t.NotStarted || t.MachineID != m.ID:
		return nil
	case s.rolls(t) || m.isReturnErase(t):
		return nil
	case !t.underWay() && s.batches[t.BatchID] == nil: // a batch takes this task over with its settings
		return nil
	}
	return t
}

// TaskForBatch returns the open task that a new batch has to take over or leave alone, or nil.
func (s *State) TaskForBatch(m *Machine) *Task {
	if s.FailedStart(m) != nil {
		return nil
	}
	return s.OpenTask(m)
}

func (m *Machine) isReturnErase(t *Task) bool {
	return m.Membership != nil && m.Membership.EraseTask == t.ID
}

// ApprovedFailures counts the batch's failed tasks that can still erase a disk, and returns their latest expiry.
func (s *State) ApprovedFailures(b *Batch) (count int, until time.Time) {
	for i, step := range b.Steps {
		if step != StepFailed {
			continue
		}
		t := s.tasks[b.Items[i].TaskID]
		if t == nil || t.Status != wire.StatusApproved || t.Approval == nil {
			continue
		}
		count++
		if t.Approval.ExpiresAt.After(until) {
			until = t.Approval.ExpiresAt
		}
	}
	return count, until
}
