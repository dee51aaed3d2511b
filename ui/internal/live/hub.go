package live

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
	"github.com/lpmos/lpmos/ui/auth"
)

// Hub tracks the viewers. They follow the cluster through one feed.
type Hub struct {
	cluster api.Cluster
	api     *api.Server
	cfg     Config
	limits  Limits
	log     *slog.Logger
	ctx     context.Context // ends with the hub
	close   func()

	mu      sync.Mutex
	viewers map[*viewer]place
	held    map[owner]int // places of each owner
	joined  uint64

	feedMu sync.Mutex           // held to start or stop the feed
	feed   atomic.Pointer[feed] // nil without viewers

	snapshots *snapshotLimit
	deflater  deflater
	buffers   sync.Pool // of *bytes.Buffer, for writes

	censuses   atomic.Uint64 // begun so far
	censusMu   sync.Mutex
	lastCensus *census
	countedAt  time.Time
}

// NewHub returns a hub that serves nothing until it is opened.
func NewHub(cfg Config) *Hub {
	return &Hub{cluster: cfg.API.Cluster, cfg: cfg, limits: cfg.Limits.withDefaults(), log: cfg.API.Logger,
		viewers: map[*viewer]place{}, held: map[owner]int{}, snapshots: newSnapshotLimit()}
}

// Open subscribes to boot events.
func (h *Hub) Open(server *api.Server) {
	h.api = server
	ctx, cancel := context.WithCancel(context.Background())
	quiet := h.cfg.API.Sightings.Subscribe(h.sighting)
	h.ctx = ctx
	h.close = sync.OnceFunc(func() {
		cancel()
		quiet()
	})
}

// Close unsubscribes and disconnects every viewer.
func (h *Hub) Close() { h.close() }

func (h *Hub) auth() *auth.Authenticator { return h.api.Auth() }

// place is a viewer's place among Limits.Viewers.
type place struct {
	owner owner
	order uint64 // of arrival
	end   context.CancelCauseFunc
}

// owner is an account or token at one address.
type owner struct{ name, from string }

// peerKey keeps the address of the TCP peer. Behind a proxy, RemoteAddr is replaced with the client's.
type peerKey struct{}

// WithPeer notes a request's TCP peer for Config.OnViewer. It has to see the request before any middleware.
func (h *Hub) WithPeer(r *http.Request) *http.Request {
	if h.cfg.OnViewer == nil {
		return r
	}
	return r.WithContext(context.WithValue(r.Context(), peerKey{}, r.RemoteAddr))
}

// admit gives a viewer a place, or answers the request with the reason why not.
func (h *Hub) admit(w http.ResponseWriter, r *http.Request, v *viewer, end context.CancelCauseFunc) (leave func(), ok bool) {
	if !h.join(v, end) {
		reason := fmt.Sprintf("too many connections: this node serves at most %d dashboards and event streams; "+
			"close one, or connect to another node", h.limits.Viewers)
		if h.ctx.Err() != nil {
			reason = "the node is stopping; connect to another node, or try again later"
		}
		w.Header().Set("Retry-After", "5")
		w.Header().Set("Connection", "close") // frees the file descriptor
		types.NewProblem(http.StatusServiceUnavailable, reason).WriteTo(w)
		return nil, false
	}
	left := func() {}
	if peer, ok := r.Context().Value(peerKey{}).(string); ok {
		left = h.cfg.OnViewer(peer)
	}
	return func() {
		left()
		h.leave(v)
	}, true
}

// join lets a viewer in, unless there are too many. end is called if it loses its place.
func (h *Hub) join(v *viewer, end context.CancelCauseFunc) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	who := owner{v.caller.Name, v.caller.From}
	if h.ctx.Err() != nil || len(h.viewers) >= h.limits.Viewers && !h.makeRoom(who) {
		return false
	}
	h.joined++
	h.held[who]++
	h.viewers[v] = place{who, h.joined, end}
	return true
}

// makeRoom ends the oldest viewer of whoever has the most, so that a script that leaks connections locks
// out nobody but itself. It takes a lead of two, or owners would take a place from each other forever.
func (h *Hub) makeRoom(newcomer owner) bool {
	most := slices.Max(slices.Collect(maps.Values(h.held)))
	if most < h.held[newcomer]+2 {
		return false
	}
	var v *viewer
	var p place
	for other, q := range h.viewers {
		if h.held[q.owner] == most && (v == nil || q.order < p.order) {
			v, p = other, q
		}
	}
	h.log.Warn("too many dashboards and event streams; closed the oldest connection of the client with the most connections", "who", p.owner.name, "from", p.owner.from, "connections", most)
	p.end(errors.New("connection closed to make room for another client"))
	h.vacate(v)
	return true
}

func (h *Hub) leave(v *viewer) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.vacate(v)
}

// vacate frees a viewer's place, if it still has one. h.mu is held.
func (h *Hub) vacate(v *viewer) {
	p, ok := h.viewers[v]
	if !ok {
		return
	}
	delete(h.viewers, v)
	h.held[p.owner]--
	if h.held[p.owner] == 0 {
		delete(h.held, p.owner)
	}
}

// Load returns the number of viewers, and how many changes the slowest has waiting.
func (h *Hub) Load() (viewers, lag int) {
	if f := h.feed.Load(); f != nil {
		lag = f.lag()
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.viewers), lag
}

func (h *Hub) sighting(s types.Sighting) {
	if f := h.feed.Load(); f != nil {
		f.notify(types.Frame{Type: types.FrameSighting, At: s.At, MAC: s.MAC, Kind: s.Kind, Text: s.Text,
			Step: s.Step, Stall: s.Stall, Hint: s.Hint, Seen: s.Node})
	}
}

// NoteImport tells the viewers how far an import has got.
func (h *Hub) NoteImport(p types.ImportProgress) {
	if f := h.feed.Load(); f != nil {
		f.notify(types.Frame{Type: types.FrameImport, Name: p.Name, Import: &p})
	}
}

// lost says which machines and tasks are lost, stalled or barred by the site, and why.
func (h *Hub) lost(p *view.Picture) map[string]string {
	present, lost := h.api.Presenter(), map[string]string{}
	for _, m := range p.Machines {
		if t := p.Task(m.TaskID); present.Lost(m, t) {
			lost[m.ID] = present.Machine(m, t).PhaseText
		} else if _, text := present.ImageWait(m, t); text != "" {
			lost[m.ID] = text
		}
		// An expectation or the policy changes a verdict without an event of the machine.
		if v := present.Verdict(m, p.Task(m.TaskID)); v.Has(types.ObstacleUnexpected) || v.Has(types.ObstaclePolicy) {
			lost[m.ID] += "; " + v.Text
		}
		// A new image or preset makes a machine outdated without one too.
		if outdated := present.Outdated(m, false); outdated != (types.Outdated{}) {
			lost[m.ID] += "; " + outdated.OldImage + outdated.Drift
		}
		if rollout := present.Rollout(m); rollout != "" { // its end gives the machine an action back
			lost[m.ID] += "; rollout " + rollout
		}
		if problem := present.ProfileProblem(m); problem != "" { // so does an edit of its profile
			lost[m.ID] += "; " + problem
		}
		if problem := present.UnreadDrivesProblem(m); problem != "" {
			lost[m.ID] += "; " + problem
		}
		if stall := present.MachineStall(m, p.Task(m.TaskID)); stall != nil {
			lost[m.ID] += "; " + stall.ID + " since " + stall.At.String()
		}
	}
	for id, version := range h.api.LocalChanges() { // a disconnected node has no events
		lost[id] += "; local change " + strconv.FormatUint(version, 10)
	}
	for _, t := range p.Tasks {
		if !t.Open() || t.MachineID != "" {
			continue
		}
		if stall := present.TaskStall(t); stall != nil {
			lost[taskMark+t.ID] = stall.ID + " since " + stall.At.String()
		}
	}
	return lost
}
