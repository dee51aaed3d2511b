package api

import (
	"context"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
)

// lookUpMachines resolves all the machine arguments of a command at once.
func (s *Server) lookUpMachines(ctx context.Context, in *struct{ Body types.MachineLookup }) (*struct{ Body types.MachineMatches }, error) {
	all := shared.Fleet{Find: s.machine}
	s.cfg.Cluster.View(func(st *fleet.State) { all.Machines = st.Machines() })
	found, err := all.LookUp(in.Body.Words)
	if err != nil || !in.Body.Details {
		return &struct{ Body types.MachineMatches }{found}, err
	}
	present := s.Presenter()
	for _, id := range shared.MatchedIDs(found.Words...) {
		m, err := s.machine(id)
		if err != nil { // it was forgotten just now
			return nil, err
		}
		var t *fleet.Task
		s.cfg.Cluster.View(func(st *fleet.State) { t = st.Task(m.TaskID) })
		found.Machines = append(found.Machines, withBMC(ctx, present.Machine(m, t), m))
	}
	return &struct{ Body types.MachineMatches }{found}, nil
}
