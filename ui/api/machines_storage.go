package api

import (
	"context"
	"net/http"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

type acceptStorageIn struct {
	ID   string `path:"id" maxLength:"256"`
	Body types.StorageAcceptance
}

func (s *Server) storageRoutes() {
	route(s, http.MethodPost, "/machines/{id}/accept-storage", 200, auth.Operator, "Accept a machine's storage faults as intentional", s.acceptStorage)
}

func (s *Server) acceptStorage(ctx context.Context, in *acceptStorageIn) (*struct{ Body types.Machine }, error) {
	return s.changeMachine(ctx, in.ID, func(id string) fleet.Body { return fleet.AcceptStorage{MachineID: id, Faults: in.Body.Faults} })
}
