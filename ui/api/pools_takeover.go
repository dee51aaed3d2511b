package api

import (
	"context"
	"net/http"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

// poolClientRoutes are for programs that manage allocations, such as the Terraform provider.
func (s *Server) poolClientRoutes() {
	route(s, http.MethodPost, "/pools/{name}/check", 200, auth.Holder,
		"Validate an allocation request as if all machines in the pool were free (makes no changes)", s.checkAllocation)
	route(s, http.MethodPost, "/machines/{id}/complete-allocation", 200, auth.Holder,
		"Mark an allocation as complete, so that a retried request cannot take it over", s.completeAllocation)
}

func (s *Server) completeAllocation(ctx context.Context, in *machineIn[types.AllocationCompletion]) (*struct{ Body types.Machine }, error) {
	return s.changeMachine(ctx, in.ID, func(id string) fleet.Body {
		return fleet.CompleteAllocation{MachineID: id, AllocationID: in.Body.AllocationID}
	})
}

// checkNotTakenOver keeps two simultaneous requests from both being told the later one's allocation ID.
func checkNotTakenOver(cmd fleet.Allocate, m types.Machine) error {
	a := m.Pool.Held()
	if !cmd.Provisional || !cmd.TakeOver || a == nil || a.ID == cmd.ID {
		return nil
	}
	return types.NewProblem(http.StatusPreconditionFailed,
		"another request just took over machine "+m.Name+"; use different machine names in each configuration")
}
