package api

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/internal/openapi"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
	"github.com/lpmos/lpmos/ui/auth"
	"github.com/lpmos/lpmos/ui/internal/strictjson"
)

// maxBody is the size of a JSON body, in bytes.
const maxBody = 1 << 20

// Server answers the REST routes. It is an http.Handler for /api/v1/,
// /openapi.json and /healthz.
type Server struct {
	cfg     Config
	log     *slog.Logger
	started time.Time
	mux     *auth.Mux
	auth    *auth.Authenticator
	api     huma.API
	openapi func() []byte
	plans   planMemory

	failedHashes failedHashes
	requests     requestMemory
	sshUsers     sshUserCache

	compared comparison
	expected atomic.Pointer[expectations]

	readableKeys sync.Map // machine ID → a sealed recovery key that this node can open
	bmcPasswords passwordChecks

	examining chan struct{} // allows one examination at a time
	building  chan struct{} // allows one encrypted backup or support bundle to be built at a time
}

// New returns a server, or an error if a required part of cfg is missing.
func New(cfg Config) (*Server, error) {
	if cfg.Cluster == nil || cfg.Images == nil || cfg.Sightings == nil || cfg.Contact == nil || cfg.Now == nil || cfg.NewID == nil || cfg.NewToken == nil {
		return nil, errors.New("api: incomplete configuration")
	}
	s := &Server{cfg: cfg, log: cfg.Logger, started: cfg.Now(), mux: auth.NewMux(Refuse), examining: make(chan struct{}, 1)}
	s.building = make(chan struct{}, 1)
	if cfg.Backups == nil {
		s.cfg.Backups = &BackupHistory{}
	}
	if s.log == nil {
		s.log = slog.New(slog.DiscardHandler)
	}
	s.auth = auth.New(auth.Config{Cluster: cfg.Cluster, Now: cfg.Now, Logger: s.log, Sealer: cfg.Sealer, Outage: cfg.Emergency})
	openapi.Describe(s.addRoutes)
	// Few nodes are ever asked for the document, and it would take a third of a small node's start.
	s.openapi = sync.OnceValue(func() []byte {
		doc, err := openapi.Publish(*s.api.OpenAPI())
		if err != nil { // it depends only on the program
			panic(fmt.Errorf("failed to generate the OpenAPI document: %w", err))
		}
		return doc
	})
	s.mux.Handle("GET /openapi.json", auth.Anyone, http.HandlerFunc(s.getOpenAPI))
	s.mux.Handle("GET /healthz", auth.Anyone, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		_, _ = fmt.Fprintln(w, "ok")
		if s.isLagging() { // still a 200: a restart would only make it start over
			_, _ = fmt.Fprintln(w, "This node is lagging; see /readyz.")
		}
	}))
	return s, nil
}

func (s *Server) addRoutes(doc *huma.OpenAPI) {
	format := huma.Format{Marshal: huma.DefaultJSONFormat.Marshal, Unmarshal: strictjson.Decode}
	s.api = huma.NewAPI(huma.Config{
		OpenAPI: doc,
		// The short name is what huma makes of application/problem+json.
		Formats:                      map[string]huma.Format{"application/json": format, "json": format},
		DefaultFormat:                "application/json",
		Transformers:                 []huma.Transformer{asProblem, addETag},
		RejectUnknownQueryParameters: true,
	}, ownStatuses{humago.NewAdapter(s.mux, "")})
	s.taskRoutes()
	s.machineRoutes()
	s.powerRoutes()
	s.biosRoutes()
	s.raidRoutes()
	s.raidChangeRoutes()
	s.firmwareRoutes()
	s.discoveryRoutes()
	s.hostListRoutes()
	s.siteRoutes()
	s.presetRoutes()
	s.userDataPartsRoutes()
	s.checkRoutes()
	s.recordingRoutes()
	s.doorRoutes()
	s.expectationRoutes()
	s.storageRoutes()
	s.userDataRoutes()
	s.batchRoutes()
	s.rollRoutes()
	s.poolRoutes()
	s.reassignRoutes()
	s.historyRoutes()
	s.webhookRoutes()
	s.addressRoutes()
	s.policyRoutes()
	s.leaseRoutes()
	s.networkRoutes()
	s.imageRoutes()
	s.catalogRoutes()
	s.profileRoutes()
	s.clusterRoutes()
	s.doctorRoutes()
	s.memberRoutes()
	s.backupRoutes()
	s.supportRoutes()
	s.auditRoutes()
	s.certificateRoutes()
	s.signInRoutes()
	s.peopleRoutes()
	s.ssoRoutes()
	s.requestRoutes()
	openapi.DescribeEvents(doc)
}

// Auth returns the server's authenticator.
func (s *Server) Auth() *auth.Authenticator { return s.auth }

// Routes are all patterns with what they need.
func (s *Server) Routes() map[string]auth.Need { return s.mux.Routes() }

// Refuse denies a request: 401 if the caller is not signed in, else 403.
func Refuse(w http.ResponseWriter, r *http.Request, need auth.Need) {
	w.Header().Set("Cache-Control", "no-store")
	c := auth.CallerOf(r.Context())
	switch {
	case !c.SignedIn():
		p := types.NewProblem(http.StatusUnauthorized, "sign in first")
		if strings.HasPrefix(r.Header.Get("Authorization"), "Bearer ") {
			p.Detail = "sign in first, or use another API token; this one is unknown, or was revoked by a user or a restore"
		}
		if !c.TokenExpires.IsZero() {
			p.Detail = "this API token expired on " + expiryTime(c.TokenExpires) + "; an admin can create a new one with lpmos token add"
		}
		if c.Suspended {
			p = types.NewProblem(http.StatusUnauthorized, "this API token is suspended: either its owner must sign in through the identity provider again, or the owner has a local account and local accounts are disabled")
		}
		p.Header = http.Header{"WWW-Authenticate": {`Bearer realm="lpmos"`}}
		p.WriteTo(w)
	case need == auth.Local:
		types.NewProblem(http.StatusForbidden, "this action must be run on the node's host, with access to the data directory").WriteTo(w)
	case c.Offline:
		errOnlyViewer().WriteTo(w)
	case need == auth.Admin:
		types.NewProblem(http.StatusForbidden, "only an admin can do this").WriteTo(w)
	default:
		types.NewProblem(http.StatusForbidden, "only an operator or admin can do this").WriteTo(w)
	}
}

// OpenAPI is the document served at /openapi.json.
func (s *Server) OpenAPI() []byte { return s.openapi() }

func (s *Server) getOpenAPI(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "application/openapi+json")
	_, _ = w.Write(s.openapi()) // fails only if the client has gone
}

// ServeHTTP answers a request, with a problem if no route matches.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Cache-Control", "no-store")
	defer func() {
		fault := recover()
		switch fault {
		case nil:
			return
		case http.ErrAbortHandler:
			panic(fault)
		}
		s.log.Error("request panicked", slog.String("method", r.Method), slog.String("path", r.URL.Path), slog.Any("panic", fault))
		types.NewProblem(http.StatusInternalServerError, "internal error; see the node's log").WriteTo(w)
	}()
	_, pattern := s.mux.Handler(r)
	if pattern == "" {
		s.noRoute(w, r)
		return
	}
	r, err := s.exchangeRevisions(w, r)
	if err == nil {
		r, err = withPrecondition(r, pattern)
	}
	if err != nil {
		s.problem(err).WriteTo(w)
		return
	}
	s.serveOnce(w, withRequest(r))
}

// noRoute lets the mux find out whether path or method is at fault.
func (s *Server) noRoute(w http.ResponseWriter, r *http.Request) {
	rec := statusRecorder{header: http.Header{}}
	s.mux.ServeHTTP(&rec, r)
	if rec.status == http.StatusMethodNotAllowed {
		allow := rec.header.Get("Allow")
		w.Header().Set("Allow", allow)
		types.NewProblem(rec.status, fmt.Sprintf("%s does not support %.20s; allowed methods: %s", clip(r.URL.Path), r.Method, allow)).WriteTo(w)
		return
	}
	types.NewProblem(http.StatusNotFound, "there is nothing at "+clip(r.URL.Path)).WriteTo(w)
}

// statusRecorder keeps what the mux says and drops its text.
type statusRecorder struct {
	header http.Header
	status int
}

func (r *statusRecorder) Header() http.Header         { return r.header }
func (r *statusRecorder) Write(b []byte) (int, error) { return len(b), nil }
func (r *statusRecorder) WriteHeader(status int)      { r.status = status }

// who names the caller, for approvals and the audit.
func who(ctx context.Context) string { return auth.CallerOf(ctx).Name }

// Presenter returns a presenter for the current moment.
func (s *Server) Presenter() view.Presenter {
	return view.Presenter{Now: s.cfg.Now(), Started: s.started, Contact: s.cfg.Contact.LastContact,
		Latest: s.cfg.Cluster.Latest, Stall: s.cfg.Sightings.Stall, Plan: s.plans.remember, Copies: s.copies(), BMCs: s.cfg.BMCs, Standards: s.standards(),
		Waiting: s.isWaiting, FindTask: s.taskOrNil, MissingKey: s.missingKey, Outdated: s.outdated, DHCPStopped: s.dhcpStopped,
		CheckEveryBoot: s.checkEveryBoot, ReportedStalls: s.stallMemory(), Rollout: s.rolloutCountingOn}
}

func (s *Server) rolloutCountingOn(m *fleet.Machine) (id string) {
	s.cfg.Cluster.View(func(st *fleet.State) { id = st.RolloutCountingOn(m) })
	return id
}

func (s *Server) checkEveryBoot(m *fleet.Machine) (err error) {
	s.cfg.Cluster.View(func(st *fleet.State) { err = fleet.CheckEveryBoot(st, m) })
	return err
}

func (s *Server) dhcpStopped(ip string) (stopped bool) {
	s.cfg.Cluster.View(func(st *fleet.State) { stopped = fleet.DHCPStopped(st, ip) })
	return stopped
}

func (s *Server) taskOrNil(id string) (t *fleet.Task) {
	s.cfg.Cluster.View(func(st *fleet.State) { t = st.Task(id) })
	return t
}

// PresenterFor is Presenter, which shows only what a viewer may see, with all that this caller may.
func (s *Server) PresenterFor(c auth.Caller) view.Presenter {
	present := s.Presenter()
	present.Reader = view.Reader{Role: c.Role, Holders: s.holdersOf(c)}
	return present
}

// Picture of the fleet now.
func (s *Server) Picture() (p *view.Picture) {
	s.cfg.Cluster.View(func(st *fleet.State) { p = view.PictureOf(st) })
	return p
}

// route registers an operation under /api/v1, for those who meet the need.
func route[I, O any](s *Server, method, path string, status int, need auth.Need, summary string, f func(context.Context, *I) (*O, error)) {
	op := huma.Operation{
		OperationID: openapi.OperationID(method, path), Method: method, Path: "/api/v1" + path, Summary: summary,
		Tags: []string{strings.Split(path, "/")[1]}, DefaultStatus: status, MaxBodyBytes: maxBody, BodyReadTimeout: 10 * time.Second,
	}
	openapi.DescribeNeed(&op, need)
	describePreconditions(&op)
	s.mux.Need(method+" "+op.Path, need)
	huma.Register(s.api, op, func(ctx context.Context, in *I) (*O, error) {
		out, err := f(ctx, in)
		if err != nil {
			return nil, s.problem(err)
		}
		return out, nil
	})
}

// raw registers an operation that reads and writes on its own.
func (s *Server) raw(op *huma.Operation, need auth.Need, f func(huma.Context)) {
	openapi.DescribeNeed(op, need)
	describePreconditions(op)
	s.mux.Need(op.Method+" "+op.Path, need)
	s.api.OpenAPI().AddOperation(op)
	s.api.Adapter().Handle(op, f)
}

// upload registers an admin's operation that reads its own body and answers 201 with a T.
func upload[T any](s *Server, op *huma.Operation, f func(http.ResponseWriter, *http.Request) (*T, error)) {
	schema := s.api.OpenAPI().Components.Schemas.Schema(reflect.TypeFor[T](), true, "")
	op.Responses = map[string]*huma.Response{"201": {Description: "Created", Content: map[string]*huma.MediaType{"application/json": {Schema: schema}}}}
	s.raw(op, auth.Admin, func(ctx huma.Context) {
		r, w := humago.Unwrap(ctx)
		created, err := f(w, r)
		if err != nil {
			s.problem(err).WriteTo(w)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusCreated)
		_ = huma.DefaultJSONFormat.Marshal(w, created) // fails only if the client has gone
	})
}
