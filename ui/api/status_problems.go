package api

import (
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

// feedExamples is how many problems of each kind the event feed names. Every viewer receives them with each count.
const feedExamples = 3

// Count is the fleet in numbers as this node sees it, for the event feed.
func (s *Server) Count(p *view.Picture) types.Stats {
	return view.WithExamples(s.fullCount(p), feedExamples)
}

// Problems returns the whole list, and the IDs of the nodes and machines whose problems cannot be observed now.
func (s *Server) Problems() (groups []types.ProblemGroup, unobserved map[string]bool) {
	p := s.Picture()
	groups = s.fullCount(p).Problems
	unobserved = map[string]bool{}
	for _, m := range p.Machines {
		if m.Power.Problem.Is(fleet.ProblemDisconnected) && m.OutOfService == "" {
			unobserved[m.ID] = true
		}
		for _, kind := range hiddenProblems(m, s.cfg.Now()) {
			unobserved[string(kind)+"/"+m.ID] = true
		}
	}
	if s.cfg.Membership != nil {
		for _, m := range s.cfg.Membership.Status().Members {
			unobserved[m.ID] = !m.Reachable
		}
	}
	return groups, unobserved
}

// hiddenProblems returns the kinds whose absence from the list does not show that the machine has recovered.
func hiddenProblems(m *fleet.Machine, now time.Time) (kinds []types.ProblemKind) {
	isDown := m.Monitoring.Down == fleet.DownOff || m.Monitoring.Down == fleet.DownOutage
	isInPOST := view.IsBooting(m, now) && m.ReportedAt.Before(m.Monitoring.BootedAt)
	if isInPOST || (isDown && m.HasBMC() && m.Power.State != fleet.PowerOn) { // these need a running agent
		kinds = append(kinds, types.ProblemLost, types.ProblemApproval)
	}
	if m.Power.Failed() != nil && m.RunsAgent() { // the failure is listed instead
		kinds = append(kinds, types.ProblemLost)
	}
	if m.IsOff() && m.Unfinished { // the interrupted write is listed instead
		kinds = append(kinds, types.ProblemLost)
	}
	if isDown && m.HasBMC() && m.Power.State == "" { // only the BMC shows a power-off during an install
		kinds = append(kinds, types.ProblemFailed)
	}
	isUntested := m.Power.Problem == nil || m.Power.Problem.Is(fleet.ProblemDisconnected)
	if m.HasBMC() && m.Power.State == "" && isUntested { // it is being tried again, or no node can ask it
		kinds = append(kinds, types.ProblemBMC)
	}
	return kinds
}

// fullCount builds the one list of problems, which lpmos status, the Overview, the metrics and webhooks read.
func (s *Server) fullCount(p *view.Picture) types.Stats {
	stats := s.Presenter().Count(p)
	stats.Node, stats.Region = s.cfg.Name, s.cfg.Region
	s.countNodeProblems(&stats)
	s.countLostChanges(&stats)
	for _, example := range s.notAdded() {
		view.AddProblem(&stats, types.ProblemNotAdded, func() types.ProblemExample { return example })
	}
	s.countExpiries(&stats)
	s.countUnreadableSecrets(&stats, p.Machines)
	s.cfg.Cluster.View(func(st *fleet.State) {
		countStoppedRollouts(&stats, st)
		countFailingWebhooks(&stats, st)
	})
	return stats
}

func (s *Server) countLostChanges(stats *types.Stats) {
	if lost := s.lostChanges(); lost != nil {
		view.AddProblem(stats, types.ProblemLostChanges, func() types.ProblemExample {
			text := lost.Reason + " (" + plain.Roughly(s.cfg.Now().Sub(lost.At)) + " ago); repeat any later changes"
			return types.ProblemExample{Name: "cluster", Text: text}
		})
	}
}

func countStoppedRollouts(stats *types.Stats, st *fleet.State) {
	for _, b := range st.Batches() {
		if b.Roll == nil || !b.FinishedAt.IsZero() {
			continue
		}
		if v := BatchView(st, b); v.Roll.Paused {
			view.AddStoppedRollout(stats, v)
		}
	}
}

// countFailingWebhooks leaves out the host and the error, which only admins may see.
func countFailingWebhooks(stats *types.Stats, st *fleet.State) {
	for _, w := range st.Webhooks() {
		if w.Problem == "" {
			continue
		}
		view.AddProblem(stats, types.ProblemWebhook, func() types.ProblemExample {
			text := "deliveries are failing, with " + plain.Count(webhookView(st, w).Waiting, "event") + " pending"
			return types.ProblemExample{Name: w.Name, Text: text, Fix: "an admin can see the error with lpmos webhook list"}
		})
	}
}
