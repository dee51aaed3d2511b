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
	if s.cfg.Ready == nil || t.Plan == nil || !t.Plan.Installs() || !t.Open() || t.Status == wire.StatusInstalling {
		return nil
	}
	var m *fleet.Machine
	s.cfg.Cluster.View(func(st *fleet.State) { m = st.Machine(t.MachineID) })
	return s.cfg.Ready(ctx, m, fleet.ImageContent(t.Plan.Image.Name, t.Plan.Image.Digest))
}

// profileReady says why a profile that may erase has to wait for its files.
func (s *Server) profileReady(ctx context.Context, m *fleet.Machine) error {
	if s.cfg.Ready == nil {
		return nil
	}
	var files []fleet.Content
	s.cfg.Cluster.View(func(st *fleet.State) { files = st.ErasingFiles(m.NextBoot) })
	for _, f := range files {
		if err := s.cfg.Ready(ctx, m, f); err != nil {
			return err
		}
	}
	return nil
}
