package api

import (
	"context"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

// An absent machine would be an arrival, but it is not in the agent, and would boot its own disk next time.

// absentAmong leaves out protected machines, which nobody expects to arrive.
func (s *Server) absentAmong(st *fleet.State, machines []*fleet.Machine) (absent []types.AbsentMachine) {
	present, now := s.Presenter(), s.cfg.Now()
	for _, m := range machines {
		if m.Protected || m.Expected() || !isUnused(present, m) || present.AgentResponds(m) || !bootsItsDisk(st, m, now) {
			continue
		}
		row := types.AbsentMachine{MachineID: m.ID, Name: m.Name}
		err := st.CheckAgentRequest(m)
		switch {
		case err != nil:
			row.Problem = err.Error()
		case m.AgentRequest.IsLive(now) && m.AgentRequest.Spent:
			row.Problem = "machine " + m.Name + " has left the agent for its own disk; to use it, specify it by name"
		}
		absent = append(absent, row)
	}
	return absent
}

// isUnused reports whether a machine is discovered or erased.
func isUnused(present view.Presenter, m *fleet.Machine) bool {
	if m.Installed != nil {
		return false
	}
	phase, _ := present.Phase(m, present.FindTask(m.TaskID))
	return phase == types.PhaseDiscovered || phase == types.PhaseErased
}

func bootsItsDisk(st *fleet.State, m *fleet.Machine, now time.Time) bool {
	return st.BootAt(m.TargetMAC(), now).Action == fleet.BootLocal
}

// requestAgent proposes only the changes that are due, so that a client can repeat its request with every poll.
func (s *Server) requestAgent(ctx context.Context, in *struct{ Body types.AgentRequests }) (*nothing, error) {
	cmd := fleet.RequestAgent{Withdraw: in.Body.Withdraw}
	now := s.cfg.Now()
	isDue := false
	s.cfg.Cluster.View(func(st *fleet.State) {
		for _, id := range in.Body.MachineIDs {
			m := st.Machine(id)
			switch {
			case m == nil:
			case cmd.Withdraw && m.AgentRequest != nil:
				cmd.MachineIDs = append(cmd.MachineIDs, id)
				isDue = true
			case !cmd.Withdraw && st.CheckAgentRequest(m) == nil && bootsItsDisk(st, m, now):
				cmd.MachineIDs = append(cmd.MachineIDs, id) // all are renewed together, in one log entry
				isDue = isDue || !m.AgentRequest.IsLive(now) || now.Sub(m.AgentRequest.RenewedAt) >= fleet.AgentRequestLife/2
			}
		}
	})
	if !isDue {
		return nil, nil
	}
	_, err := s.cfg.Cluster.Propose(ctx, cmd)
	return nil, err
}
