package api

import (
	"context"
	"net/http"

	"github.com/lpmos/lpmos/ui/auth"
)

// DoctorReport is the result of the checks of lpmos doctor that a node can run itself, in tree order.
type DoctorReport struct {
	Verdict string  `json:"verdict" enum:"ok,warn,fail" doc:"The worst verdict of all checks"`
	Checks  []Check `json:"checks" doc:"The first that failed is the cause"`
}

// Check is the result of one check.
type Check struct {
	ID      string `json:"id"`
	Of      string `json:"of,omitempty" doc:"What was checked, such as an interface"`
	Depth   int    `json:"depth" doc:"Depth in the tree; checks below a failed one are skipped"`
	Verdict string `json:"verdict" enum:"ok,warn,fail,skip"`
	Reason  string `json:"reason"`
	Fix     string `json:"fix,omitempty" doc:"The command or change that fixes it"`
}

// getDoctor runs the checks for one request at a time, because they measure the disk.
func (s *Server) getDoctor(ctx context.Context, _ *struct{}) (*struct{ Body DoctorReport }, error) {
	if s.cfg.Examine == nil {
		return nil, NewProblem(http.StatusNotImplemented, "this node cannot check its host")
	}
	select {
	case s.examining <- struct{}{}:
		defer func() { <-s.examining }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	e := s.cfg.Examine(ctx)
	if e.Checks == nil {
		e.Checks = []Check{}
	}
	return &struct{ Body DoctorReport }{e}, nil
}

func (s *Server) doctorRoutes() {
	route(s, http.MethodGet, "/doctor", 200, auth.Operator, "Check that this node's host can boot machines", s.getDoctor)
}
