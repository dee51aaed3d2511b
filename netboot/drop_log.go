package netboot

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lpmos/lpmos/netboot/event"
	"github.com/lpmos/lpmos/netboot/internal/limits"
)

const (
	maxDropOrigins   = 32          // per reason, so that a flood for one reason hides no other
	routineDropLasts = time.Hour   // after the last request; a problem lasts as long as an alarm
	dropEventEvery   = time.Minute // per client and reason
	maxDropEvents    = 4096        // remembered for that limit

	// The events of all unknown clients together: burst size, and rate per second.
	strangerEventsAtOnce = 64
	strangerEventsEach   = 1
)

// dropped is a request that got no response.
type dropped struct {
	origin event.Origin
	mac    string // empty if the packet has none
	// The remaining fields are optional.
	text    string                           // replaces the reason's text on the timeline
	step    event.Step                       // of the event
	solved  func() bool                      // reports that the cause is gone
	suggest func(*event.Drop) (flags string) // fills in the suggested settings
}

// dropEntry counts the requests with one reason and origin.
type dropEntry struct {
	dropped     // the last one
	reason      *dropReason
	count       uint64
	first, last time.Time
	ofMachine   bool // one of them came from a known machine
}

type dropEventKey struct {
	reason *dropReason
	mac    string
}

// dropLog collects the requests that got no response. A repeated drop only updates a counter: texts are
// made when they are read, or for a rate-limited event.
type dropLog struct {
	events *event.Log
	fleet  Fleet
	log    *slog.Logger
	now    func() time.Time

	strangers limits.TokenBucket
	warnings  limits.RateLimit
	relayed   relayedBoots
	version   atomic.Int64

	mu        sync.Mutex
	entries   map[*dropReason]map[event.Origin]*dropEntry
	lastEvent map[dropEventKey]time.Time
}

func newDropLog(events *event.Log, cfg Config) *dropLog {
	return &dropLog{
		events: events, fleet: cfg.Fleet, log: cfg.Log, now: cfg.Now,
		strangers: limits.TokenBucket{Burst: strangerEventsAtOnce, Each: strangerEventsEach},
		entries:   map[*dropReason]map[event.Origin]*dropEntry{},
		lastEvent: map[dropEventKey]time.Time{},
	}
}

// add records a dropped request. name is a key of dropReasons.
func (l *dropLog) add(name string, d dropped) {
	now := l.now()
	reason := dropReasons[name]
	if reason == nil {
		l.warnings.Warn(l.log, now, "request not answered", "mac", d.mac, "reason", name)
		return
	}
	onTimeline := reason.timeline && d.mac != ""
	known := onTimeline && l.isMachine(d.mac)

	l.mu.Lock()
	isNew := l.count(reason, d, known, now)
	onTimeline = onTimeline && l.allowEvent(dropEventKey{reason, d.mac}, known, now)
	l.mu.Unlock()

	if isNew && reason.problem {
		l.version.Add(1)
		if !reason.logged && l.warnings.Allow(now, time.Minute, limits.MaxWarnings) {
			about := reason.describe(d)
			l.log.Warn("request not answered", "mac", d.mac, "reason", about.Text, "hint", about.Fix)
		}
	}
	if onTimeline {
		about := reason.describe(d)
		l.events.Add(event.Event{
			At: now, MAC: d.mac, Kind: event.KindDHCP, Step: d.step, Stranger: !known,
			Text: cmp.Or(d.text, "was ignored: "+about.Text), Hint: about.Fix,
		})
	}
}

// isMachine reports whether a MAC has a reservation, a record or a task.
func (l *dropLog) isMachine(mac string) bool {
	_, fixed := l.fleet.Address(mac)
	return fixed || l.fleet.Decide(context.Background(), Machine{MAC: mac}).Counted
}

// count adds a request to its entry, and reports whether the entry is new. l.mu is held.
func (l *dropLog) count(reason *dropReason, d dropped, ofMachine bool, now time.Time) (isNew bool) {
	origins := l.entries[reason]
	if origins == nil {
		origins = map[event.Origin]*dropEntry{}
		l.entries[reason] = origins
	}
	e := origins[d.origin]
	if e == nil && len(origins) >= maxDropOrigins {
		delete(origins, leastImportant(origins, now).origin)
	}
	isNew = e == nil || e.expired(now)
	if isNew {
		e = &dropEntry{reason: reason, first: now}
		origins[d.origin] = e
	}
	e.dropped = d
	e.last = now
	e.ofMachine = e.ofMachine || ofMachine
	e.count++
	return isNew
}

// leastImportant picks the entry to evict. Real clients retry, so forged origins mostly evict each other.
func leastImportant(origins map[event.Origin]*dropEntry, now time.Time) (least *dropEntry) {
	for _, e := range origins {
		if e.expired(now) {
			return e
		}
		if least == nil || e.mattersLessThan(least) {
			least = e
		}
	}
	return least
}

func (e *dropEntry) mattersLessThan(other *dropEntry) bool {
	if e.ofMachine != other.ofMachine {
		return other.ofMachine
	}
	if e.count != other.count {
		return e.count < other.count
	}
	return e.last.Before(other.last)
}

func (e *dropEntry) expired(now time.Time) bool {
	if e.reason.problem {
		return now.Sub(e.last) >= alarmLasts
	}
	return now.Sub(e.last) >= routineDropLasts
}

// allowEvent applies the rate limits of timeline events. l.mu is held.
func (l *dropLog) allowEvent(key dropEventKey, known bool, now time.Time) bool {
	if now.Sub(l.lastEvent[key]) < dropEventEvery {
		return false
	}
	if !known && !l.strangers.Allow(now) {
		return false
	}
	if len(l.lastEvent) >= maxDropEvents {
		clear(l.lastEvent) // at worst, an event is repeated early
	}
	l.lastEvent[key] = now
	return true
}

// current returns the entries that are neither expired nor solved, and forgets the others.
func (l *dropLog) current() []dropEntry {
	now := l.now()
	var all []dropEntry
	l.mu.Lock()
	for _, origins := range l.entries {
		maps.DeleteFunc(origins, func(_ event.Origin, e *dropEntry) bool { return e.expired(now) })
		for _, e := range origins {
			all = append(all, *e)
		}
	}
	l.mu.Unlock()

	var open []dropEntry
	for _, e := range all {
		if e.solved == nil || !e.solved() { // outside l.mu, because it takes other locks
			open = append(open, e)
			continue
		}
		l.mu.Lock()
		delete(l.entries[e.reason], e.origin)
		l.mu.Unlock()
	}
	return open
}

// forget removes the entries of an interface that is closed. They are about its old address.
func (l *dropLog) forget(name string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, origins := range l.entries {
		maps.DeleteFunc(origins, func(origin event.Origin, _ *dropEntry) bool { return origin.Interface == name })
	}
}

// describe words the reason for one origin.
func (r *dropReason) describe(d dropped) event.Drop {
	out := event.Drop{Kind: r.kind, Problem: r.problem, MAC: d.mac, Origin: d.origin}
	flags := ""
	if d.suggest != nil {
		flags = d.suggest(&out)
	}
	relay := out.Relay.String()
	if out.LinkSelection.IsValid() {
		relay += " (link selection " + out.LinkSelection.String() + ")"
	}
	var relays []string
	for _, addr := range out.SuggestedRelays {
		relays = append(relays, addr.String())
	}
	fill := strings.NewReplacer(
		"{interface}", out.Interface+" ("+out.InterfaceNetwork.String()+")",
		"{network}", out.Network.String(),
		"{source}", out.Source.String(),
		"{relay}", relay,
		"{relays}", strings.Join(relays, ","),
		"{subnet}", out.SuggestedNetwork.String(),
		"{flags}", flags,
	)
	out.Text = fill.Replace(r.text)
	out.Fix = fill.Replace(r.fix)
	return out
}

// Drops explains the recent requests that got no response, newest first.
func (s *Server) Drops() []event.Drop {
	var out []event.Drop
	for _, e := range s.drops.current() {
		d := e.reason.describe(e.dropped)
		d.Count, d.First, d.Last = e.count, e.first, e.last
		out = append(out, d)
	}
	slices.SortFunc(out, func(a, b event.Drop) int { return cmp.Or(b.Last.Compare(a.Last), cmp.Compare(a.Text, b.Text)) })
	return out
}

// DropsVersion grows whenever Drops has a new problem.
func (s *Server) DropsVersion() int64 { return s.drops.version.Load() }
