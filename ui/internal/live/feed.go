package live

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api"
)

// maxWaiting is how many changes a viewer may fall behind before it is disconnected.
const maxWaiting = 50_000

// errSignedOut ends a viewer whose session has ended.
var errSignedOut = errors.New("the session expired or was revoked")

// feed follows the cluster on behalf of all viewers, and exists only while there are any. It never waits
// for a viewer: it records what happened and wakes them, and each sends what it lacks at its own speed.
type feed struct {
	hub  *Hub
	ctx  context.Context // when it ends, so do the viewers
	stop context.CancelCauseFunc

	// What viewers have built in this slow interval, for the others to reuse.
	pairs  memo[pairKey, *pair]
	items  memo[itemKey, progressItem]
	frames memo[frameKey, *message]
	moves  memo[[2]*census, []*change]

	mu      sync.Mutex
	viewers map[*viewer]context.CancelCauseFunc
	log     changeLog
	history *history // nil unless a viewer has resumed in this slow interval
	live    liveUpdates
	tick    tick
	counted bool // viewers have yet to be woken for the latest poll

	historyMu sync.Mutex // held to load a history, which must not delay users of mu

	listMu sync.Mutex
	list   *sharedList // nil unless it is being read
}

// newFeed returns a feed and the watcher to fill it from.
func (h *Hub) newFeed() (*feed, api.Watcher) {
	f := &feed{hub: h, viewers: map[*viewer]context.CancelCauseFunc{}}
	f.ctx, f.stop = context.WithCancelCause(h.ctx)
	f.live.reports = map[string]*report{}
	w := h.cluster.SnapshotAndWatch(func(s *fleet.State) {
		for _, t := range s.OpenTasks() {
			if t.Progress != nil {
				f.live.addReport(&report{Task: t}) // for viewers that resume
			}
		}
	})
	f.tick.cluster = h.api.Cluster()
	return f, w
}

// subscribe attaches a viewer to the feed, which it starts if necessary. end disconnects the viewer.
func (h *Hub) subscribe(v *viewer, end context.CancelCauseFunc) (unsubscribe func()) {
	h.feedMu.Lock()
	defer h.feedMu.Unlock()
	f := h.feed.Load()
	if f == nil || f.ctx.Err() != nil {
		var w api.Watcher
		f, w = h.newFeed()
		h.feed.Store(f)
		go f.watchFleet(f.tick.cluster)
		go f.runTicks()
		go func() { f.stop(f.follow(w)) }()
	}
	f.attach(v, end)
	forget := context.AfterFunc(f.ctx, func() { end(context.Cause(f.ctx)) })
	return func() {
		forget()
		h.feedMu.Lock()
		defer h.feedMu.Unlock()
		if f.detach(v) == 0 {
			f.stop(nil)
			h.feed.CompareAndSwap(f, nil)
		}
	}
}

func (f *feed) attach(v *viewer, end context.CancelCauseFunc) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.viewers[v] = end
	v.feed = f
	v.position = f.log.seq
	v.sent.notices = f.live.seq
}

func (f *feed) detach(v *viewer) (remaining int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.viewers, v)
	return len(f.viewers)
}

// follow records events until the watcher or the feed ends.
func (f *feed) follow(w api.Watcher) error {
	defer w.Close()
	for {
		events, err := w.Next(f.ctx)
		if err != nil {
			return fmt.Errorf("failed to watch the cluster state: %w", err)
		}
		if slices.ContainsFunc(events, ofPeople) {
			f.dropSignedOut()
		}
		f.record(events...)
	}
}

// ofPeople reports whether an event may change someone's access.
func ofPeople(e fleet.Event) bool {
	switch e.Type {
	case fleet.EventUser, fleet.EventUserDeleted, fleet.EventSessionEnded, fleet.EventAPIToken, fleet.EventAPITokenDeleted:
		return true
	}
	return false
}

func (f *feed) dropSignedOut() {
	f.mu.Lock()
	viewers := maps.Clone(f.viewers)
	f.mu.Unlock()
	for v, end := range viewers {
		if !f.hub.auth().StillValid(v.caller) {
			end(errSignedOut)
		}
	}
}

// record takes the events of whole log entries. State changes go out at once, and progress at the next tick.
func (f *feed) record(events ...fleet.Event) {
	f.mu.Lock()
	defer f.mu.Unlock()
	before := f.log.seq
	for _, e := range events {
		f.live.addEvent(e)
		f.log.add(e)
	}
	if f.log.seq == before {
		return
	}
	for v := range f.viewers {
		v.poke()
	}
}

// take returns the updates that a viewer has not taken yet, and the latest tick.
func (f *feed) take(v *viewer) (backlog, tick) {
	f.mu.Lock()
	defer f.mu.Unlock()
	b := f.log.after(v.position)
	v.position = b.to
	return b, f.tick
}

// trim frees what no viewer needs any more, and disconnects viewers that are too far behind.
func (f *feed) trim() {
	f.pairs.clear()
	f.items.clear()
	f.frames.clear()
	f.moves.clear()

	f.mu.Lock()
	defer f.mu.Unlock()
	f.log.trim(f.slowest())
	f.history = nil // the log may no longer reach back to it
	for v, end := range f.viewers {
		if n := len(f.log.after(v.position).updates); n > maxWaiting {
			end(fmt.Errorf("the client is %d changes behind", n))
		}
	}
}

// slowest returns the lowest position of any viewer. f.mu is held.
func (f *feed) slowest() uint64 {
	position := f.log.seq
	for v := range f.viewers {
		position = min(position, v.position)
	}
	return position
}

// lag counts the changes that the slowest viewer has waiting.
func (f *feed) lag() (n int) {
	f.mu.Lock()
	b := f.log.after(f.slowest())
	f.mu.Unlock()
	for _, u := range b.updates {
		if !b.replaces(u) {
			n++
		}
	}
	return n
}

// history is the cluster's retained events after index from, through index to. Viewers that reconnect
// together share it.
type history struct {
	log      changeLog
	from, to uint64
	position uint64 // the feed's log has all later events after this position
}

// rewind returns what has happened after an index, and sets the viewer to continue from there. It fails
// if the cluster no longer has those events.
func (f *feed) rewind(v *viewer, since uint64) (backlog, error) {
	f.historyMu.Lock()
	defer f.historyMu.Unlock()
	f.mu.Lock()
	h, position := f.history, f.log.seq
	shared := h != nil && h.from <= since && since <= h.to
	if shared {
		v.position = h.position
	}
	f.mu.Unlock()
	if !shared {
		var err error
		h, err = f.loadHistory(since, position) // meanwhile the viewer's position keeps the log from being trimmed
		if err != nil {
			return backlog{}, err
		}
	}
	v.startIndex = h.to
	return h.log.after(0).afterIndex(since), nil
}

func (f *feed) loadHistory(since, position uint64) (*history, error) {
	w, err := f.hub.cluster.Watch(since)
	if err != nil {
		return nil, err
	}
	defer w.Close()
	events, err := w.Pending()
	if err != nil {
		return nil, err
	}
	h := &history{from: since, to: since, position: position}
	for _, e := range events {
		h.log.add(e)
		if !e.Live {
			h.to = e.Index
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.history == nil || h.log.seq >= f.history.log.seq { // keep the one that costs more to load
		f.history = h
	}
	return h, nil
}
