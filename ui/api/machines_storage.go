package api

import (
	"context"
	"net/http"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/auth"
)

// StorageAcceptance is the body of POST /machines/{id}/accept-storage.
type StorageAcceptance struct {
	Faults []string `json:"faults" doc:"The faults of the machine's storage, as they were shown"`
}

type acceptStorageIn struct {
	ID   string `path:"id" maxLength:"256"`
	Body StorageAcceptance
}

func (s *Server) storageRoutes() {
	route(s, http.MethodPost, "/machines/{id}/accept-storage", 200, auth.Operator, "Say that the faults of a machine's storage are meant", s.acceptStorage)
}

func (s *Server) acceptStorage(ctx context.Context, in *acceptStorageIn) (*struct{ Body Machine }, error) {
	if err := s.checkLevel("accept a machine's storage"); err != nil {
		return nil, err
	}
	return s.changeMachine(ctx, in.ID, func(id string) fleet.Body { return fleet.AcceptStorage{MachineID: id, Faults: in.Body.Faults} })
}
