package auth

import (
	"fmt"
	"maps"
	"net/http"

	"github.com/lpmos/lpmos/consensus/fleet/people"
)

// Need is what a route requires of its caller.
type Need string

// The needs. A route has exactly one.
const (
	Anyone Need = "anyone" // including anonymous callers
	Viewer Need = "viewer"
	// Holder is for routes whose rules keep that role to its own machines.
	Holder   Need = "holder"
	Operator Need = "operator"
	Admin    Need = "admin"
	// Local requires the node's local socket.
	Local Need = "local"
	// Inside says that the handler is another Mux, which has the needs.
	Inside Need = "inside"
)

// Met reports whether the caller meets the need.
func (n Need) Met(c Caller) bool {
	switch n {
	case Anyone, Inside:
		return true
	case Viewer, Holder, Operator, Admin:
		return c.Role != "" && c.Role.AtLeast(people.Role(n))
	case Local:
		return c.Local
	}
	return false
}

// Mux is a ServeMux on which every route declares its Need. One that does not panics at startup.
type Mux struct {
	mux   *http.ServeMux
	needs map[string]Need // by pattern
	// Refuse denies a request: 401 if the caller is not signed in, else 403.
	Refuse func(w http.ResponseWriter, r *http.Request, need Need)
}

// NewMux makes a mux without routes.
func NewMux(refuse func(w http.ResponseWriter, r *http.Request, need Need)) *Mux {
	return &Mux{mux: http.NewServeMux(), needs: map[string]Need{}, Refuse: refuse}
}

// Need declares what a pattern requires. Call it before HandleFunc.
func (m *Mux) Need(pattern string, need Need) {
	switch need {
	case Anyone, Viewer, Holder, Operator, Admin, Local, Inside:
		m.needs[pattern] = need
	default:
		panic(fmt.Sprintf("auth: route %q has the unknown need %q", pattern, need))
	}
}

// HandleFunc is like http.ServeMux's, but panics for a pattern without a declared need.
func (m *Mux) HandleFunc(pattern string, f func(http.ResponseWriter, *http.Request)) {
	need, said := m.needs[pattern]
	if !said {
		panic(fmt.Sprintf("auth: route %q does not declare who may call it", pattern))
	}
	m.mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
		if !need.Met(CallerOf(r.Context())) {
			m.Refuse(w, r, need)
			return
		}
		f(w, r)
	})
}

// Handle says what a pattern needs and handles it.
func (m *Mux) Handle(pattern string, need Need, h http.Handler) {
	m.Need(pattern, need)
	m.HandleFunc(pattern, h.ServeHTTP)
}

// Handler is http.ServeMux's: what would answer a request.
func (m *Mux) Handler(r *http.Request) (http.Handler, string) { return m.mux.Handler(r) }

// ServeHTTP answers a request.
func (m *Mux) ServeHTTP(w http.ResponseWriter, r *http.Request) { m.mux.ServeHTTP(w, r) }

// Routes are all patterns with what they need, for tests that walk them.
func (m *Mux) Routes() map[string]Need { return maps.Clone(m.needs) }
