package api

import (
	"context"
	"net/http"
	"strconv"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"
)

// downloadTimeout bounds how long a stalled client keeps a file in the node's memory.
const downloadTimeout = 30 * time.Minute

// beginDownload waits until no other file is being built, because each can take hundreds of megabytes.
func (s *Server) beginDownload(ctx context.Context) (done func(), err error) {
	select {
	case s.building <- struct{}{}:
		return func() { <-s.building }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (s *Server) downloadName(prefix, extension string) string {
	return prefix + "-" + s.cfg.Now().UTC().Format("20060102-150405") + "." + extension
}

// sendFile responds with an attachment.
func sendFile(response huma.Context, name string, content []byte) error {
	r, w := humago.Unwrap(response)
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(downloadTimeout)) // not every writer has one
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Content-Disposition", `attachment; filename="`+name+`"`)
	w.Header().Set("Content-Length", strconv.Itoa(len(content)))
	if err := r.Context().Err(); err != nil {
		return err // the client has gone, but writing a small file would still succeed
	}
	_, err := w.Write(content)
	return err
}

// fileResponse describes an attachment in the OpenAPI document.
func fileResponse() *huma.Response {
	binary := &huma.MediaType{Schema: &huma.Schema{Type: huma.TypeString, Format: "binary"}}
	return &huma.Response{Description: "File contents", Content: map[string]*huma.MediaType{"application/octet-stream": binary}}
}
