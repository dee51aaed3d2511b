package api

import (
	"context"
	"fmt"
	"net/http"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

func (s *Server) getHealth(context.Context, *struct{}) (*struct{ Body types.Health }, error) {
	now, v := s.cfg.Now(), s.Cluster()
	a := v.Assess()
	h := types.Health{Status: a.Status, Node: s.cfg.Name, Region: s.cfg.Region, Version: s.cfg.Version, Leader: s.cfg.Cluster.ID(),
		UptimeSeconds: int64(now.Sub(s.started).Seconds()), Time: now}
	if v != nil {
		h.Leader, h.Problems = v.Leader, append(a.Problems, v.Alarms...)
	}
	s.cfg.Cluster.View(func(st *fleet.State) { h.Index = st.Index() })
	return &struct{ Body types.Health }{h}, nil
}

// ServeReady answers /readyz: the status on the first line, then the reasons for it.
func (s *Server) ServeReady(w http.ResponseWriter, _ *http.Request) {
	a := s.Cluster().Assess()
	h := w.Header()
	h.Set("Content-Type", "text/plain; charset=utf-8")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Cache-Control", "no-store")
	if !a.Ready() {
		w.WriteHeader(http.StatusServiceUnavailable)
	}
	fmt.Fprintln(w, a.Status)
	for _, line := range a.Public {
		fmt.Fprintln(w, line)
	}
}
