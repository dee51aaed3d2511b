// Package ui serves a node's dashboard: its static files, the WebSocket that feeds them and the REST
// API, all behind the same authentication.
//
// A browser gets a snapshot in parts, then changes. State changes are sent at once. Progress is
// coalesced, so the newest value wins and no backlog forms: ten times a second for visible
// rows, every 0.8 s for the others. A viewer that cannot keep up is disconnected and resumes from its
// last index. Each frame is encoded and compressed once for all viewers that get it; see feed.
package ui

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"maps"
	"net/http"
	"syscall"
	"time"

	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/auth"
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
type Limits struct {
	Viewers int           // WebSockets and event streams at once; MaxViewers, or half of the open file limit
	Write   time.Duration // for a frame, or 32 KiB of a long one, to leave; 10 s
	Fast    time.Duration // between progress of rows on the screen; 100 ms
	Slow    time.Duration // between progress of the others, and counts; 800 ms
}

// MaxViewers is how many WebSockets and event streams a node serves at once.
const MaxViewers = 2048

const maxConsoleViewers = 64

// defaultViewers leaves half of the file descriptors to machines, images and the log.
func defaultViewers() int {
	var files syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files); err != nil {
		return MaxViewers
	}
	return int(min(MaxViewers, files.Cur/2))
}

func (l Limits) withDefaults() Limits {
	l.Viewers = cmp.Or(l.Viewers, defaultViewers())
	l.Write = cmp.Or(l.Write, 10*time.Second)
	l.Fast = cmp.Or(l.Fast, 100*time.Millisecond)
	l.Slow = cmp.Or(l.Slow, 800*time.Millisecond)
	return l
}

// UI is the handler of a node's listener for people.
type UI struct {
	handler http.Handler
	hub     *hub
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
	h := newHub(cfg)
	cfg.API.OnImport = h.imports
	server, err := api.New(cfg.API)
	if err != nil {
		return nil, err
	}
	figures, err := metrics(h)
	if err != nil {
		return nil, err
	}
	h.open(server)
	mux := auth.NewMux(api.Refuse)
	mux.Handle("/api/", auth.Inside, server)
	mux.Handle("/openapi.json", auth.Inside, server)
	mux.Handle("/healthz", auth.Inside, server)
	mux.Handle("GET /api/v1/events", auth.Viewer, http.HandlerFunc(h.events))
	mux.Handle("/api/v1/events", auth.Anyone, readOnly{})
	mux.Handle("GET /ws", auth.Viewer, http.HandlerFunc(h.socket))
	mux.Handle("POST /ws/why", auth.Viewer, http.HandlerFunc(explainSocket))
	mux.Handle("GET /api/v1/machines/{id}/console", auth.Holder, consoleSockets{h, make(chan struct{}, min(h.limits.Viewers, maxConsoleViewers))})
	mux.Handle("GET /api/v1/takeover/stream", auth.Operator, &relaySockets{hub: h, byMachine: map[string]int{}})
	mux.Handle("GET /metrics", auth.Viewer, figures)
	mux.Handle("/metrics", auth.Anyone, readOnly{})
	mux.Handle("GET "+auth.CallbackPath, auth.Anyone, http.HandlerFunc(api.ServeCallback))
	mux.Handle("GET /manual/", auth.Anyone, newManualFiles(cfg, files))
	mux.Handle("/", auth.Anyone, files) // needed to sign in
	return &UI{handler: secure(cfg, server.Auth().Middleware(mux)), hub: h, auth: server.Auth(), api: server, mux: mux}, nil
}

// Routes are all patterns of the listener with what they need.
func (u *UI) Routes() map[string]auth.Need {
	all := u.mux.Routes()
	maps.Copy(all, u.api.Routes())
	all["GET /readyz"] = auth.Anyone // see ServeHTTP
	return all
}

// Auth returns the authenticator.
func (u *UI) Auth() *auth.Authenticator { return u.auth }

// ServeHTTP answers a request of a browser or a script.
func (u *UI) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	// Load balancers ask under any name, often without TLS, and take a redirect for success.
	if r.URL.Path == "/readyz" && (r.Method == http.MethodGet || r.Method == http.MethodHead) {
		u.api.ServeReady(w, r)
		return
	}
	if u.hub.cfg.OnViewer != nil {
		r = r.WithContext(context.WithValue(r.Context(), peerKey{}, r.RemoteAddr))
	}
	u.handler.ServeHTTP(w, r)
}

// peerKey keeps the address of the TCP peer. Behind a proxy, RemoteAddr is replaced with the client's.
type peerKey struct{}

// Close disconnects every viewer, which the HTTP server's shutdown does not do for WebSockets.
func (u *UI) Close() {
	u.hub.close()
	u.auth.Close()
}
