package api

import (
	"context"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// checkHolderBoot applies the limits of the role holder to previews, and to clusters whose log level predates them.
func (s *Server) checkHolderBoot(ctx context.Context, m *fleet.Machine, profile string) (err error) {
	s.cfg.Cluster.View(func(st *fleet.State) { err = st.CheckHolderBoot(m, profile, actorOf(ctx)) })
	return err
}
