package api

import (
	"context"
	"net/http"

	"github.com/danielgtaylor/huma/v2"

	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

func (s *Server) supportRoutes() {
	route(s, http.MethodGet, "/support", 200, auth.Admin, "Download this node's support bundle", s.supportBundle)
	s.api.OpenAPI().Paths["/api/v1/support"].Get.Responses["200"] = fileResponse()
}

func (s *Server) supportBundle(ctx context.Context, _ *struct{}) (*huma.StreamResponse, error) {
	if s.cfg.SupportBundle == nil {
		return nil, types.NewProblem(http.StatusNotImplemented, "this node cannot build a support bundle; use lpmos support")
	}
	done, err := s.beginDownload(ctx)
	if err != nil {
		return nil, err
	}
	defer done()
	file, err := s.cfg.SupportBundle(ctx)
	if err != nil {
		return nil, err
	}
	s.log.Info("built a support bundle", "by", who(ctx))
	return &huma.StreamResponse{Body: func(response huma.Context) {
		_ = sendFile(response, s.downloadName("lpmos-support", "json"), file) // fails only if the client has gone
	}}, nil
}
