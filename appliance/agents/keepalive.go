package agents

import (
	"io"
	"maps"
	"net/http"
	"sync"
	"time"
)

// beatEvery is the interval between interim responses. An agent leaves a node that sends nothing for
// five seconds.
const beatEvery = 2 * time.Second

// Alive serves h, and sends interim responses (102, RFC 2518 section 10.1) until h responds. They let
// an agent distinguish a node that is waiting, for a user or for its peers, from one that is stopped
// or unreachable. Use it only for agents: firmware may not understand them.
func Alive(h http.Handler) http.Handler { return alive(h, beatEvery) }

func alive(h http.Handler, every time.Duration) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !r.ProtoAtLeast(1, 1) {
			h.ServeHTTP(w, r)
			return
		}
		a := &aliveWriter{w: w, header: maps.Clone(w.Header())}
		a.mu.Lock() // the first tick may come before its timer is kept
		a.beat = time.AfterFunc(every, func() { a.tick(every) })
		a.mu.Unlock()
		defer a.begin() // for a handler that writes nothing, or panics
		h.ServeHTTP(a, r)
	})
}

// aliveWriter is a ResponseWriter whose ticks run concurrently with the handler. The handler gets a
// separate header, because an interim response would send a half-written one.
type aliveWriter struct {
	w      http.ResponseWriter
	header http.Header
	beat   *time.Timer

	mu    sync.Mutex
	begun bool // the answer, or its end
}

// tick sends an interim response.
func (a *aliveWriter) tick(again time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.begun {
		return
	}
	a.w.WriteHeader(http.StatusProcessing)
	a.beat.Reset(again)
}

// begin ends the ticking and hands the header over, once.
func (a *aliveWriter) begin() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.begun {
		return
	}
	a.begun = true
	a.beat.Stop()
	maps.Copy(a.w.Header(), a.header)
}

func (a *aliveWriter) Header() http.Header {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.begun { // for trailers
		return a.w.Header()
	}
	return a.header
}

func (a *aliveWriter) WriteHeader(status int) {
	a.begin()
	a.w.WriteHeader(status)
}

func (a *aliveWriter) Write(p []byte) (int, error) {
	a.begin()
	return a.w.Write(p)
}

// ReadFrom lets the kernel copy a file to the connection.
func (a *aliveWriter) ReadFrom(r io.Reader) (int64, error) {
	a.begin()
	return io.Copy(a.w, r)
}

// Flush sends what is buffered.
func (a *aliveWriter) Flush() {
	a.begin()
	_ = http.NewResponseController(a.w).Flush() // what cannot be flushed is sent at the end
}

// Unwrap is for http.ResponseController.
func (a *aliveWriter) Unwrap() http.ResponseWriter { return a.w }
