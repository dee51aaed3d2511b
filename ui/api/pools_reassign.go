package api

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

func (s *Server) reassignRoutes() {
	route(s, http.MethodPost, "/machines/{id}/reassign", 200, auth.Admin,
		"Reassign a pool machine without erasing it; the new holder gets its existing data and logins", s.reassignMachine)
}

func (s *Server) reassignMachine(ctx context.Context, in *machineIn[types.Reassignment]) (*struct{ Body types.Machine }, error) {
	req := in.Body
	made, err := s.allocation("", types.AllocationRequest{Purpose: req.Purpose, Group: req.Group, AllocationEnd: req.AllocationEnd})
	if err != nil {
		return nil, err
	}
	holder, err := s.holderNamed(strings.TrimSpace(req.User), strings.TrimSpace(req.Group))
	if err != nil {
		return nil, err
	}
	return s.changeMachine(ctx, in.ID, func(id string) fleet.Body {
		return fleet.ReassignMachine{MachineID: id, ID: made.ID, Holder: holder, Purpose: made.Purpose, Until: made.Until}
	})
}

func (s *Server) holderNamed(user, group string) (holder fleet.Holder, err error) {
	if (user == "") == (group == "") {
		return holder, fieldProblem("user", "specify either a user or a group as the new holder")
	}
	if group != "" {
		return fleet.Holder{Name: group}, nil
	}
	var u *people.User
	s.cfg.Cluster.View(func(st *fleet.State) { u = st.UserByName(user) })
	switch {
	case u == nil:
		return holder, fieldProblem("user", fmt.Sprintf("user %.64q not found; for an API token, specify the token name as the group", user))
	case u.Disabled:
		return holder, fieldProblem("user", fmt.Sprintf("user %s is disabled and could not use the machine; enable the user first", u.Name))
	case !u.Role.AtLeast(people.Holder):
		return holder, fieldProblem("user", fmt.Sprintf("user %s is a %s and could not use the machine; give them the holder role first", u.Name, u.Role))
	}
	return fleet.Holder{Name: u.Name, UserID: u.ID}, nil
}
