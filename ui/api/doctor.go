package api

import (
	"context"
	"net/http"

	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

// getDoctor runs the checks for one request at a time, because they measure the disk.
func (s *Server) getDoctor(ctx context.Context, _ *struct{}) (*struct{ Body types.DoctorReport }, error) {
	if s.cfg.Examine == nil {
		return nil, types.NewProblem(http.StatusNotImplemented, "host diagnostics are not available on this node")
	}
	select {
	case s.examining <- struct{}{}:
		defer func() { <-s.examining }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	e := s.cfg.Examine(ctx)
	if e.Checks == nil {
		e.Checks = []types.Check{}
	}
	return &struct{ Body types.DoctorReport }{e}, nil
}

func (s *Server) doctorRoutes() {
	route(s, http.MethodGet, "/doctor", 200, auth.Operator, "Check that this node's host can boot machines", s.getDoctor)
}
