package fleet

import (
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

// StartTimes say when a machine was started for the approved task of a batch. The machine collects them,
// and the task takes them over when it begins to write. No rule depends on them.
type StartTimes struct {
	PoweredOn time.Time `json:"powered_on,omitzero"` // its BMC was told to, for the last time before the netboot
	Netbooted time.Time `json:"netbooted,omitzero"`  // it first asked a node what to boot
}

// startTimesOf returns a copy of the times that the machine has collected since its task was approved. It
// returns nil if none are kept, or if the machine has netbooted and so has them all.
func (s *State) startTimesOf(m *Machine) *StartTimes {
	t := s.tasks[m.TaskID]
	if s.level < LevelConsent || t == nil || t.BatchID == "" || t.Status != wire.StatusApproved {
		return nil
	}
	switch old := m.StartTimes; {
	case old == nil:
		return &StartTimes{}
	case old.Netbooted.After(t.allowedAt()):
		return nil
	case old.PoweredOn.After(t.allowedAt()):
		return &StartTimes{PoweredOn: old.PoweredOn}
	}
	return &StartTimes{} // the old ones are those of an earlier approval
}

func (s *State) timePowerOn(m *Machine, at time.Time) {
	times := s.startTimesOf(m)
	if times != nil {
		times.PoweredOn, m.StartTimes = at, times
	}
}

func (s *State) timeNetboot(m *Machine, at time.Time) {
	times := s.startTimesOf(m)
	if times != nil {
		times.Netbooted, m.StartTimes = at, times
	}
}

// TimePart names a part of the time between a task's approval and its end. docs/installing.md defines them.
type TimePart string

// The parts.
const (
	TimePower     TimePart = "power"
	TimeFirmware  TimePart = "firmware"
	TimeOther     TimePart = "other" // before the agent, where a time that would divide it is not known
	TimeAgent     TimePart = "agent"
	TimeWrite     TimePart = "write"
	TimeErase     TimePart = "erase"
	TimeFirstBoot TimePart = "first_boot"
	TimeTotal     TimePart = "total" // the sum of the others
)

// TimeParts are in the order in which they happen.
var TimeParts = []TimePart{TimePower, TimeFirmware, TimeOther, TimeAgent, TimeWrite, TimeErase, TimeFirstBoot, TimeTotal}

// TimeSpent divides the time from the approval of a completed task to its system's report, or else to the end
// of the write. Each part begins where the one before it ends, and has whole milliseconds. It is nil for
// any other task.
func (t *Task) TimeSpent() map[TimePart]time.Duration {
	if t.Status != wire.StatusCompleted || t.Approval == nil || t.StartedAt.IsZero() {
		return nil
	}
	spent, reached := map[TimePart]time.Duration{}, t.allowedAt()
	end := func(part TimePart, at time.Time) {
		took := max(0, at.Sub(reached)).Truncate(time.Millisecond) // the clocks of two nodes may differ
		spent[part] = took
		spent[TimeTotal] += took
		reached = reached.Add(took)
	}
	beforeWrite := func(at time.Time) bool { return at.After(t.allowedAt()) && !at.After(t.StartedAt) }

	var start StartTimes
	if t.StartTimes != nil {
		start = *t.StartTimes
	}
	if beforeWrite(start.PoweredOn) {
		end(TimePower, start.PoweredOn)
	}
	switch {
	case beforeWrite(start.Netbooted) && beforeWrite(start.PoweredOn):
		end(TimeFirmware, start.Netbooted)
	case beforeWrite(start.Netbooted): // somebody has started it by hand
		end(TimeOther, start.Netbooted)
	case beforeWrite(t.ReportedAt): // no netboot is on record
		end(TimeOther, t.ReportedAt)
	}
	end(TimeAgent, t.StartedAt)
	if t.Spec.OnlyErases() {
		end(TimeErase, t.FinishedAt)
	} else {
		end(TimeWrite, t.FinishedAt)
	}
	if t.CameUp != nil {
		end(TimeFirstBoot, t.CameUp.At)
	}
	return spent
}

// CompletedTasks returns the completed tasks of a batch, unless they were deleted.
func (s *State) CompletedTasks(b *Batch) (page TaskPage) {
	for _, item := range b.Items {
		t := s.past.get(item.TaskID)
		if s.tasks[item.TaskID] != nil {
			t = newPast(s.tasks[item.TaskID])
		}
		if t != nil && t.Status == wire.StatusCompleted {
			page.tasks = append(page.tasks, t)
		}
	}
	return page
}
