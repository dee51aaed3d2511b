package api

import (
	"bytes"
	"context"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

const (
	requestLife     = 10 * time.Minute // how long a request outlives its connection, and a response its request
	maxRequestID    = 64
	maxRequestBytes = 16 << 20 // of all remembered responses
	requestOverhead = 1 << 10  // counted for each, which also limits their number
)

// resultKey keeps a response, which may hold a secret, from everyone but its own caller.
type resultKey struct{ name, session, token, id string }

func resultKeyOf(ctx context.Context, id string) resultKey {
	c := auth.CallerOf(ctx)
	return resultKey{c.Name, c.Session, c.Token, id}
}

// requestMemory has the latest responses, so that a client that has lost one can find out what happened.
type requestMemory struct {
	mu      sync.Mutex
	results map[resultKey]types.RequestResult
	ended   []endedRequest // oldest first
	size    int
}

type endedRequest struct {
	key resultKey
	at  time.Time
}

// lookUp returns the result under a key. If the key is new, it stores initial.
func (m *requestMemory) lookUp(key resultKey, initial types.RequestResult, now time.Time) (_ types.RequestResult, isNew bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for len(m.ended) > 0 && (m.size > maxRequestBytes || now.Sub(m.ended[0].at) > requestLife) {
		oldest := m.ended[0].key
		m.size -= requestOverhead + len(m.results[oldest].Body)
		delete(m.results, oldest)
		m.ended = m.ended[1:]
	}
	if result, ok := m.results[key]; ok {
		return result, false
	}
	if m.results == nil {
		m.results = map[resultKey]types.RequestResult{}
	}
	m.results[key] = initial
	return initial, true
}

// end stores the final result, which expires from now on.
func (m *requestMemory) end(key resultKey, result types.RequestResult, now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.results[key] = result
	m.ended = append(m.ended, endedRequest{key, now})
	m.size += requestOverhead + len(result.Body)
}

type requestIn struct {
	ID string `path:"id" maxLength:"64"`
}

func (s *Server) requestRoutes() {
	route(s, http.MethodGet, "/requests/{id}", 200, auth.Viewer, "Get the response to your own request, by its Lpmos-Request header", s.getRequest)
}

func (s *Server) getRequest(ctx context.Context, in *requestIn) (*struct{ Body types.RequestResult }, error) {
	key := resultKeyOf(ctx, in.ID)
	result, isNew := s.requests.lookUp(key, types.RequestResult{State: "unknown"}, s.cfg.Now())
	if isNew {
		s.requests.end(key, result, s.cfg.Now())
	}
	return &struct{ Body types.RequestResult }{result}, nil
}

// serveOnce serves a request, and remembers the response if it has an ID. It refuses an ID that was used before,
// because browsers and proxies resend a request on their own when a connection breaks.
func (s *Server) serveOnce(w http.ResponseWriter, r *http.Request) {
	id := r.Header.Get(types.RequestHeader)
	if id == "" || r.Method == http.MethodGet || !auth.CallerOf(r.Context()).SignedIn() {
		s.mux.ServeHTTP(w, r)
		return
	}
	if len(id) > maxRequestID {
		types.NewProblem(http.StatusBadRequest, "the "+types.RequestHeader+" header is too long; use at most 64 characters").WriteTo(w)
		return
	}
	key := resultKeyOf(r.Context(), id)
	if _, isNew := s.requests.lookUp(key, types.RequestResult{State: "running"}, s.cfg.Now()); !isNew {
		location := "/api/v1/requests/" + url.PathEscape(id)
		w.Header().Set("Location", location)
		types.NewProblem(http.StatusConflict, "this request ID was already used; get its result from "+location).WriteTo(w)
		return
	}
	result := types.RequestResult{State: "unknown"} // if the handler panics
	defer func() { s.requests.end(key, result, s.cfg.Now()) }()

	// A broken connection must not stop the request halfway, since its caller will ask for the result.
	ctx, cancel := context.WithCancel(context.WithoutCancel(r.Context()))
	defer cancel()
	stop := context.AfterFunc(r.Context(), func() { time.AfterFunc(requestLife, cancel) })
	defer stop()
	response := &responseCopy{ResponseWriter: w, status: http.StatusOK}
	s.mux.ServeHTTP(response, r.WithContext(ctx))
	if response.body.Len() <= maxRequestBytes {
		result = types.RequestResult{State: "done", Status: response.status, Body: response.body.String()}
	}
}

// responseCopy keeps what is written, up to just over maxRequestBytes.
type responseCopy struct {
	http.ResponseWriter
	status int
	body   bytes.Buffer
}

func (c *responseCopy) Unwrap() http.ResponseWriter { return c.ResponseWriter }

func (c *responseCopy) WriteHeader(status int) {
	c.status = status
	c.ResponseWriter.WriteHeader(status)
}

func (c *responseCopy) Write(b []byte) (int, error) {
	if c.body.Len() <= maxRequestBytes {
		c.body.Write(b)
	}
	return c.ResponseWriter.Write(b)
}
