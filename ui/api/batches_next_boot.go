package api

import (
	"cmp"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

// nextBootLife returns how long the request's approvals wait for the next boot, or 0 if it does not ask for that.
func nextBootLife(st *fleet.State, req types.BatchRequest) (time.Duration, error) {
	switch {
	case !req.NextBoot && req.WithinSeconds != 0:
		return 0, fieldProblem("within_seconds", "within_seconds requires next_boot")
	case !req.NextBoot:
		return 0, nil
	case req.Arrivals > 0:
		return 0, fieldProblem("next_boot", "next_boot cannot be combined with arrivals, which have already booted")
	}
	life := cmp.Or(time.Duration(req.WithinSeconds)*time.Second, st.Policy().ApprovalLife)
	batch := fleet.CreateBatch{NextBootLife: life, Restart: req.Restart}
	if req.Roll != nil {
		batch.Roll = &fleet.RollPlan{}
	}
	return life, batch.CheckNextBoot()
}

// startOfTask is startOf for a task that may be a draft, and then does not inherit from the task that it replaces.
func (s *Server) startOfTask(m *fleet.Machine, t *fleet.Task) *types.Start {
	if m == nil || m.RunsAgent() || !t.IsForNextBoot() {
		return s.startWith(m, t.Restart, t.OverSSH)
	}
	text := "is not rebooted or powered on; the " + t.Spec.Work() + " starts if it network boots within " +
		lifeText(t.NextBootLife) + " of the approval"
	return &types.Start{How: types.StartByHand, Text: text, InAdvance: true, ReportedAt: disksKnownAt(m)}
}

func lifeText(life time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case life%day == 0:
		return plain.Count(int(life/day), "day")
	case life%time.Hour == 0:
		return plain.Count(int(life/time.Hour), "hour")
	case life%time.Minute == 0:
		return plain.Count(int(life/time.Minute), "minute")
	}
	return life.String()
}

// nextBootNotices warns that a machine which is already in the agent does not wait for another boot.
func nextBootNotices(m *fleet.Machine, t *fleet.Task) []types.Notice {
	if m == nil || t.Approval != nil || !t.IsForNextBoot() || !m.RunsAgent() {
		return nil
	}
	return view.Warnings("Starts at once", "the machine has already booted the agent, so the "+t.Spec.Work()+" starts as soon as it is approved")
}
