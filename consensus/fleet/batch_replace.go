package fleet

import "time"

// A new batch replaces a task that nobody has approved, so that a command can be repeated with other flags. The review
// names that task, and the rule looks at it again, because somebody may have approved it since.

// Replaceable returns the machine's open task if a new batch may replace it because it has no approval, or nil.
// A rollout and a pool depend on their tasks, so those stay.
func (s *State) Replaceable(m *Machine) *Task {
	t := s.TaskForBatch(m)
	switch {
	case s.level < LevelHistory || t == nil || t.MachineID != m.ID:
		return nil
	case t.Approval != nil || t.FirstApproval != nil || t.underWay() || !t.StartedAt.IsZero():
		return nil
	case s.rolls(t) || m.isReturnErase(t):
		return nil
	}
	return t
}

// Replaced returns the open task that the row's new task takes the place of, or nil.
func (s *State) Replaced(m *Machine, p BatchPlan) *Task {
	if t := s.Replaceable(m); t != nil && t.ID == p.Replaces {
		return t
	}
	return s.FailedStart(m)
}

// TaskForRow returns the open task that the row has to take over or leave alone, or nil.
func (s *State) TaskForRow(m *Machine, p BatchPlan) *Task {
	if s.Replaced(m, p) != nil {
		return nil
	}
	return s.OpenTask(m)
}

// CheckRow is CheckJoin for a row that may replace the machine's task.
func (s *State) CheckRow(m *Machine, p BatchPlan, set Settings, at time.Time) error {
	if s.level < LevelHistory || p.Replaces == "" || m.IDConflict != "" {
		return s.CheckJoin(m, set, at)
	}
	if t := s.TaskForRow(m, p); t != nil {
		return refuse(Conflict, "machine %s has task %s, which was approved or created after the review, so it was not replaced; "+
			"to see it, run lpmos task show %[2]s", m.Name, t.ID)
	}
	return s.CheckFree(m, set, at)
}
