package api

import (
	"context"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

type setEveryBootIn struct {
	ID   string `path:"id" maxLength:"256"`
	Body types.EveryBootRequest
}

func (s *Server) setEveryBoot(ctx context.Context, in *setEveryBootIn) (*struct{ Body types.Machine }, error) {
	return s.changeMachine(ctx, in.ID, func(id string) fleet.Body {
		return fleet.SetEveryBoot{MachineID: id, Profile: in.Body.Profile, Digest: in.Body.Digest, Token: s.cfg.NewToken()}
	})
}

func (s *Server) endEveryBoot(ctx context.Context, in *machineID) (*struct{ Body types.Machine }, error) {
	return s.changeMachine(ctx, in.ID, func(id string) fleet.Body { return fleet.EndEveryBoot{MachineID: id} })
}

// everyBootStep sets the profile for one machine of a selection.
func (s *Server) everyBootStep(a types.MachinesAction, m *fleet.Machine) step {
	if m.BootsEveryTime(a.Profile) {
		return step{}
	}
	return step{command: fleet.SetEveryBoot{MachineID: m.ID, Profile: a.Profile, Token: s.cfg.NewToken()}}
}
