package images

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

// Timeouts for on-demand fetches. An agent gives a chunk 30 s to begin and a manifest 20 s, and
// should hear from us before that.
const (
	chunkWait    = 25 * time.Second
	manifestWait = 10 * time.Second
	// memberTime is how long a machine may take to read memberStep bytes of a chunk out of memory. The step
	// is small because thousands of responses may share a low send_limit.
	memberTime = time.Minute
	memberStep = 4 << 10
)

// Handler serves machines: the store's Handler, and what is not here yet by
// fetching it from another node while the machine waits. That is done for chunks
// that an image of the store names and for manifests the fleet wants, and for
// nothing else: whoever is on the machines' network can ask. What is unavailable
// just now is answered with 503 and a sentence, what the fleet does not know with
// 404.
func (r *Replicator) Handler() http.Handler {
	return byDigest(r.serveChunk, r.serveManifest)
}

func (r *Replicator) serveChunk(w http.ResponseWriter, req *http.Request, digest string) {
	f, err := r.store.openChecked(digest, false)
	if err == nil {
		r.store.serveFile(w, req, digest, f)
		return
	}
	if !r.store.names(digest) {
		r.store.serveError(w, req, err)
		return
	}
	if errors.Is(err, ErrCorrupt) {
		r.log.Error("a chunk in this node's image store is corrupt; fetching it from another node", "chunk", digest, "error", err)
	}
	ctx, cancel := context.WithTimeoutCause(req.Context(), chunkWait, ErrNotYet)
	defer cancel()
	// A chunk on its way is in memory, and one the disk has no room for stays there until the machine
	// has read it, so their number is limited.
	select {
	case r.slots <- struct{}{}:
	case <-ctx.Done():
		r.unavailable(w, req, context.Cause(ctx))
		return
	}
	leave := sync.OnceFunc(func() { <-r.slots })
	defer leave()
	member, err := r.chunkFlight(digest, true).wait(ctx)
	if member != nil {
		r.log.Debug("serving a chunk to a machine without storing it", "chunk", digest, "reason", err)
		// A machine that was switched off must not keep its slot. A writer without deadlines is not a
		// connection and cannot hang.
		timed := http.NewResponseController(w)
		serveMember(renewingWriter{w, timed}, req, digest, int64(len(member)), bytes.NewReader(member))
		_ = timed.SetWriteDeadline(time.Time{})
		return
	}
	leave()
	if err == nil {
		f, err = r.store.OpenChunk(digest)
	}
	if err != nil {
		r.unavailable(w, req, err)
		return
	}
	r.store.serveFile(w, req, digest, f)
}

// renewingWriter renews the write deadline as bytes go out.
type renewingWriter struct {
	http.ResponseWriter
	timed *http.ResponseController
}

func (w renewingWriter) Write(p []byte) (written int, err error) {
	for step := range slices.Chunk(p, memberStep) {
		_ = w.timed.SetWriteDeadline(time.Now().Add(memberTime))
		n, err := w.ResponseWriter.Write(step)
		if written += n; err != nil {
			return written, err
		}
	}
	return written, nil
}

func (r *Replicator) serveManifest(w http.ResponseWriter, req *http.Request, digest string) {
	if _, err := r.Manifest(req.Context(), digest); err != nil {
		r.unavailable(w, req, err)
		return
	}
	r.store.serveManifest(w, req, digest)
}

// Manifest returns the manifest of an image, from another node if it is not here.
// ErrNotFound means that the fleet does not want such an image, ErrNotYet that it
// is unavailable right now.
func (r *Replicator) Manifest(ctx context.Context, digest string) (wire.Manifest, error) {
	m, err := r.store.Manifest(digest)
	if err == nil || !r.wants(digest) {
		return m, err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, manifestWait, ErrNotYet)
	defer cancel()
	if _, err := r.manifestFlight(digest).wait(ctx); err != nil {
		return wire.Manifest{}, err
	}
	return r.store.Manifest(digest)
}

// unavailable answers 404 for unknown data and 503 for data that may arrive soon, with a message
// that the agent can show.
func (r *Replicator) unavailable(w http.ResponseWriter, req *http.Request, err error) {
	if errors.Is(err, ErrNotFound) {
		http.Error(w, "no such file", http.StatusNotFound)
		return
	}
	if req.Context().Err() == nil {
		r.log.Debug("image data requested by a machine is unavailable", "path", req.URL.Path, "from", req.RemoteAddr, "reason", err)
	}
	h := w.Header()
	h.Set("Content-Type", "application/problem+json")
	h.Set("Cache-Control", "no-store")
	h.Set("Retry-After", "1")
	w.WriteHeader(http.StatusServiceUnavailable)
	json.NewEncoder(w).Encode(map[string]any{ //nolint:errcheck // the machine asks again
		"title": http.StatusText(http.StatusServiceUnavailable), "status": http.StatusServiceUnavailable, "detail": err.Error()})
}
