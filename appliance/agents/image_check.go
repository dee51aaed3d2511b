package agents

import (
	"context"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// imageAgain is how often a waiting agent's image is checked: copies cause no events.
const imageAgain = 500 * time.Millisecond

// imageReady says why a task has to wait for its image. An install that has begun never does: its disk
// is already erased.
func (s *Server) imageReady(ctx context.Context, t *fleet.Task) error {
	if t.Plan == nil || !t.Open() || t.Status == wire.StatusInstalling {
		return nil
	}
	var m *fleet.Machine
	var needed []fleet.Content
	s.cfg.Cluster.View(func(st *fleet.State) { m, needed = st.Machine(t.MachineID), st.ContentsOf(t) })
	return s.allReady(ctx, m, needed)
}

// profileReady says why a profile that may erase has to wait for its files.
func (s *Server) profileReady(ctx context.Context, m *fleet.Machine, boot *fleet.NextBoot) error {
	var files []fleet.Content
	s.cfg.Cluster.View(func(st *fleet.State) { files = st.ErasingFiles(boot) })
	return s.allReady(ctx, m, files)
}

func (s *Server) allReady(ctx context.Context, m *fleet.Machine, needed []fleet.Content) error {
	if s.cfg.Ready == nil {
		return nil
	}
	for _, content := range needed {
		if err := s.cfg.Ready(ctx, m, content); err != nil {
			return err
		}
	}
	return nil
}
