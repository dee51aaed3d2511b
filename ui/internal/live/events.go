package live

import (
	"context"
	"log/slog"
	"net/http"
	"time"

	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

// ServeEvents is GET /api/v1/events: the socket's frames as server-sent events, for
// scripts that have nothing but HTTP.
func (h *Hub) ServeEvents(w http.ResponseWriter, r *http.Request) {
	since, err := sinceOf(r)
	if err != nil {
		types.NewProblem(http.StatusBadRequest, err.Error()).WriteTo(w)
		return
	}
	rc := http.NewResponseController(w)
	// The server's read timeout would end the stream. A request without deadlines has none to lift.
	_ = rc.SetReadDeadline(time.Time{})
	ctx, cancel := context.WithCancelCause(h.ctx)
	defer cancel(nil)
	defer context.AfterFunc(r.Context(), func() { cancel(nil) })()
	v := h.newViewer(auth.CallerOf(r.Context()), nil)
	v.line = eventLine{w, h.limits.Write, &v.complete}
	leave, ok := h.admit(w, r, v, cancel)
	if !ok {
		return
	}
	defer leave()
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Accel-Buffering", "no") // nginx would hold events back
	err = v.run(ctx, since)
	h.log.Debug("event stream client disconnected", slog.String("address", r.RemoteAddr), slog.Any("error", err))
}
