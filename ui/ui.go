// Package ui serves a node's dashboard: its static files, the WebSocket that feeds them and the REST
// API, all behind the same authentication.
package ui

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"maps"
	"net"
	"net/http"

	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/auth"
	"github.com/lpmos/lpmos/ui/internal/live"
)

// Config configures a dashboard. API and Static are required.
type Config struct {
	// API configures the REST API; its cluster also feeds the socket.
	API api.Config
	// Static holds the dashboard's files: Static() or, to edit them, the files on
	// a disk with Reload.
	Static fs.FS
	// Reload rereads the files for each request.
	Reload bool
	// Manual, if set, holds the sources of the manual by their paths in the repository.
	Manual fs.FS
	// Hosts are the names and addresses people reach this node by, without port.
	// Its own addresses always work. If there are none, any IP address is taken too.
	Hosts  []string
	Proxy  Proxy
	Limits Limits
	// Consoles, if set, reaches the consoles of machines.
	Consoles api.Consoles
	// ServeRelayed, if set, serves one connection of a relayed agent to its end. The machine is nil before its survey.
	ServeRelayed func(context.Context, io.ReadWriter, *fleet.Machine)
	// Figures, if set, returns the consensus node's metrics.
	Figures func() consensus.Figures
	// ChunkBytes, if set, returns how many bytes of images the node has sent to machines.
	ChunkBytes func() uint64
	// OnViewer, if set, is called with the TCP peer of each viewer that is admitted.
	OnViewer func(remoteAddr string) (left func())
}

// Limits bound what viewers may cost. Zero values mean the defaults.
type Limits = live.Limits

// MaxViewers is how many WebSockets and event streams a node serves at once.
const MaxViewers = live.MaxViewers

// LimitUnsent is the ConnState hook for the dashboard's server. It keeps the kernel's queue for a viewer short.
func LimitUnsent(c net.Conn, state http.ConnState) { live.LimitUnsent(c, state) }

// UI is the handler of a node's listener for people.
type UI struct {
	handler http.Handler
	hub     *live.Hub
	auth    *auth.Authenticator
	api     *api.Server
	mux     *auth.Mux
}

// New combines the static files, the API and the socket.
func New(cfg Config) (*UI, error) {
	if cfg.Static == nil {
		return nil, errors.New("ui: static files are required")
	}
	if cfg.API.Logger == nil {
		cfg.API.Logger = slog.New(slog.DiscardHandler)
	}
	files, err := newStatic(cfg.Static, cfg.Reload)
	if err != nil {
		return nil, err
	}
	h := live.NewHub(live.Config{API: cfg.API, Limits: cfg.Limits, Consoles: cfg.Consoles, ServeRelayed: cfg.ServeRelayed,
		OnViewer: cfg.OnViewer})
	cfg.API.OnImport = h.NoteImport
	server, err := api.New(cfg.API)
	if err != nil {
		return nil, err
	}
	figures, err := metrics(cfg, h)
	if err != nil {
		return nil, err
	}
	h.Open(server)
	mux := auth.NewMux(api.Refuse)
	mux.Handle("/api/", auth.Inside, server)
	mux.Handle("/openapi.json", auth.Inside, server)
	mux.Handle("/healthz", auth.Inside, server)
	mux.Handle("GET /api/v1/events", auth.Viewer, http.HandlerFunc(h.ServeEvents))
	mux.Handle("/api/v1/events", auth.Anyone, readOnly{})
	mux.Handle("GET /ws", auth.Viewer, http.HandlerFunc(h.ServeSocket))
	mux.Handle("POST /ws/why", auth.Viewer, http.HandlerFunc(explainSocket))
	mux.Handle("GET /api/v1/machines/{id}/console", auth.Holder, h.ConsoleHandler())
	mux.Handle("GET /api/v1/takeover/stream", auth.Operator, h.RelayHandler())
	mux.Handle("GET /metrics", auth.Viewer, figures)
	mux.Handle("/metrics", auth.Anyone, readOnly{})
	mux.Handle("GET "+auth.CallbackPath, auth.Anyone, http.HandlerFunc(api.ServeCallback))
	mux.Handle("GET /manual/", auth.Anyone, newManualFiles(cfg, files))
	mux.Handle("/", auth.Anyone, files) // needed to sign in
	return &UI{handler: secure(cfg, server.Auth().Middleware(refuseRepeatedParameters(mux))), hub: h, auth: server.Auth(), api: server, mux: mux}, nil
}

// Routes are all patterns of the listener with what they need.
func (u *UI) Routes() map[string]auth.Need {
	all := u.mux.Routes()
	maps.Copy(all, u.api.Routes())
	all["GET /readyz"] = auth.Anyone // see ServeHTTP
	return all
}

// API returns the server of the REST API.
func (u *UI) API() *api.Server { return u.api }

// Auth returns the authenticator.
func (u *UI) Auth() *auth.Authenticator { return u.auth }

// ServeHTTP answers a request of a browser or a script.
func (u *UI) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	// Load balancers ask under any name, often without TLS, and take a redirect for success.
	if r.URL.Path == "/readyz" && (r.Method == http.MethodGet || r.Method == http.MethodHead) {
		u.api.ServeReady(w, r)
		return
	}
	u.handler.ServeHTTP(w, u.hub.WithPeer(r))
}

// Close disconnects every viewer, which the HTTP server's shutdown does not do for WebSockets.
func (u *UI) Close() {
	u.hub.Close()
	u.auth.Close()
}
