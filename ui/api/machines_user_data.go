package api

import (
	"context"
	"net/http"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

type acceptUserDataIn struct {
	ID   string `path:"id" maxLength:"256"`
	Body types.UserDataAcceptance
}

func (s *Server) userDataRoutes() {
	route(s, http.MethodPost, "/machines/{id}/accept-user-data", 200, auth.Holder, "Accept a machine whose user data failed", s.acceptUserData)
	route(s, http.MethodPost, "/machines/{id}/accept-silence", 200, auth.Holder, "Accept that a machine's OS does not report", s.acceptSilence)
}

func (s *Server) acceptSilence(ctx context.Context, in *acceptUserDataIn) (*struct{ Body types.Machine }, error) {
	return s.changeMachine(ctx, in.ID, func(id string) fleet.Body { return fleet.AcceptSilence{MachineID: id, TaskID: in.Body.TaskID} })
}

func (s *Server) acceptUserData(ctx context.Context, in *acceptUserDataIn) (*struct{ Body types.Machine }, error) {
	return s.changeMachine(ctx, in.ID, func(id string) fleet.Body { return fleet.AcceptUserData{MachineID: id, TaskID: in.Body.TaskID} })
}
