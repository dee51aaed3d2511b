package api

import (
	"net/http"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

// imageDataRoutes let an admin read an image back, as machines do when they install it.
func (s *Server) imageDataRoutes() {
	const prefix = "/api/v1/image-data"
	for _, part := range []struct{ name, media, summary, description string }{
		{"manifest", "application/json", "Download an image manifest",
			"Specify the image digest. The manifest lists the SHA-256 of each chunk, or an empty string for an all-zero chunk."},
		{"chunk", "application/gzip", "Download an image chunk", "The digest is the SHA-256 of the uncompressed chunk."},
	} {
		op := huma.Operation{
			OperationID: "get-image-data-" + part.name, Method: http.MethodGet, Path: prefix + "/" + part.name + "/{digest}",
			Tags: []string{"images"}, DefaultStatus: 200, Summary: part.summary, Description: part.description,
			Parameters: []*huma.Param{{Name: "digest", In: "path", Required: true, Schema: &huma.Schema{Type: huma.TypeString}}},
			Responses: map[string]*huma.Response{"200": {Description: "The " + part.name,
				Content: map[string]*huma.MediaType{part.media: {Schema: &huma.Schema{Type: huma.TypeString, Format: "binary"}}}}},
		}
		s.raw(&op, auth.Admin, func(ctx huma.Context) {
			r, w := humago.Unwrap(ctx)
			if s.cfg.ImageData == nil {
				types.NewProblem(http.StatusNotFound, "this node has no image store").WriteTo(w)
				return
			}
			http.StripPrefix(prefix, s.cfg.ImageData).ServeHTTP(w, r)
		})
	}
}
