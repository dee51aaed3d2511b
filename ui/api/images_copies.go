package api

import (
	"sync"

	"github.com/lpmos/lpmos/ui/api/view"
)

func (s *Server) copies() *view.CopyFinder {
	if s.cfg.Holdings == nil {
		return nil
	}
	return &view.CopyFinder{View: s.cfg.Cluster.View, Status: sync.OnceValue(s.cfg.Holdings)}
}
