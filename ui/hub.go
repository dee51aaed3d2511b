package ui

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
	"github.com/lpmos/lpmos/ui/auth"
)

// hub tracks the viewers. Each follows the cluster itself, at its own speed.
type hub struct {
	cluster api.Cluster
	api     *api.Server
	cfg     Config
	limits  Limits
	log     *slog.Logger
	ctx     context.Context // ends with the hub
	close   func()

	mu      sync.Mutex
	viewers map[*viewer]place
	joined  uint64

	// snapshotMu lets arriving viewers read the state one at a time. Together they would hold its lock,
	// and so the log, for seconds.
	snapshotMu sync.Mutex
	list       *sharedList // nil unless it is being read

	pulseMu sync.Mutex
	pulsed  time.Time
	last    pulse
}

// pulse is what can change without an event.
type pulse struct {
	stats   types.Stats
	lost    map[string]string // machine, or task without one → why it is lost or stalled
	cluster *types.ClusterView
}

func newHub(cfg Config) *hub {
	return &hub{cluster: cfg.API.Cluster, cfg: cfg, limits: cfg.Limits.withDefaults(), log: cfg.API.Logger, viewers: map[*viewer]place{}}
}

// open subscribes to boot events; close unsubscribes and disconnects every viewer.
func (h *hub) open(server *api.Server) {
	h.api = server
	ctx, cancel := context.WithCancel(context.Background())
	quiet := h.cfg.API.Sightings.Subscribe(h.sighting)
	h.ctx = ctx
	h.close = sync.OnceFunc(func() {
		cancel()
		quiet()
	})
}

func (h *hub) auth() *auth.Authenticator { return h.api.Auth() }

// place is a viewer's place among Limits.Viewers.
type place struct {
	owner owner
	order uint64 // of arrival
	end   context.CancelCauseFunc
}

// owner is an account or token at one address.
type owner struct{ name, from string }

// join lets a viewer in, unless there are too many. end is called if it loses its place.
func (h *hub) join(v *viewer, end context.CancelCauseFunc) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	who := owner{v.caller.Name, v.caller.From}
	if h.ctx.Err() != nil || len(h.viewers) >= h.limits.Viewers && !h.makeRoom(who) {
		return false
	}
	h.joined++
	h.viewers[v] = place{who, h.joined, end}
	return true
}

// makeRoom ends the oldest viewer of whoever has the most, so that a script that leaks connections locks
// out nobody but itself. It takes a lead of two, or owners would take a place from each other forever.
func (h *hub) makeRoom(newcomer owner) bool {
	held := map[owner]int{}
	for _, p := range h.viewers {
		held[p.owner]++
	}
	v := slices.MinFunc(slices.Collect(maps.Keys(h.viewers)), func(a, b *viewer) int {
		p, q := h.viewers[a], h.viewers[b]
		return cmp.Or(held[q.owner]-held[p.owner], cmp.Compare(p.order, q.order))
	})
	p := h.viewers[v]
	if held[p.owner] < held[newcomer]+2 {
		return false
	}
	h.log.Warn("too many viewers; closed the oldest connection of the client with the most", "who", p.owner.name, "from", p.owner.from, "connections", held[p.owner])
	p.end(errors.New("its place went to another viewer"))
	delete(h.viewers, v)
	return true
}

func (h *hub) leave(v *viewer) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.viewers, v)
}

func (h *hub) each(f func(*viewer)) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for v := range h.viewers {
		f(v)
	}
}

func (h *hub) sighting(s types.Sighting) { h.each(func(v *viewer) { v.sighting(s) }) }

func (h *hub) imports(p types.ImportProgress) { h.each(func(v *viewer) { v.imports(p) }) }

// pulse counts the fleet, at most once in the slow interval however many ask.
func (h *hub) pulse() pulse {
	h.pulseMu.Lock()
	defer h.pulseMu.Unlock()
	now := h.cfg.API.Now()
	if !h.pulsed.IsZero() && now.Sub(h.pulsed) < h.limits.Slow*9/10 && now.After(h.pulsed) {
		return h.last
	}
	p := h.api.Picture()
	h.last = pulse{stats: h.api.Count(p), lost: h.lost(p), cluster: h.api.Cluster()}
	h.pulsed = h.cfg.API.Now() // from the end, or on a busy node every waiting viewer would count again
	return h.last
}

// lost says which machines and tasks are lost, stalled or barred by the site, and why.
func (h *hub) lost(p *view.Picture) map[string]string {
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
		if stall := present.StallOf(m.IDs.MACs...); stall != nil {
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
		if stall := present.StallOf(t.TargetMAC); stall != nil {
			lost[taskMark+t.ID] = stall.ID + " since " + stall.At.String()
		}
	}
	return lost
}
