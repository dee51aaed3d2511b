package ui

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
	"github.com/lpmos/lpmos/ui/auth"
)

// maxSightings is how many events wait for a viewer; the oldest go first.
const maxSightings = 50

// maxWaiting is how many changes a viewer may fall behind before it is disconnected.
const maxWaiting = 50_000

// viewer is one client of the feed. Events are queued as they come and sent as fast as it reads; only
// the newest event of each thing is kept.
type viewer struct {
	hub    *hub
	caller auth.Caller
	line
	list bool // it gets the list view

	wake chan struct{} // something has to be sent at once

	mu        sync.Mutex
	changes   map[thing]*change
	queued    uint64            // events so far
	progress  map[string]report // by task
	wants     wants
	again     bool // a fresh snapshot is wanted
	seen      []types.Sighting
	importing map[string]types.ImportProgress
	replies   []types.Frame

	// Used only by run.
	stats    types.Stats
	lost     map[string]string
	cluster  clusterSent
	complete uint64 // with the frame being sent, the viewer has everything up to this index
}

// report is a task as of its newest progress.
type report struct {
	*fleet.Task
	at time.Time // zero if unknown
}

// thing is what a change is about.
type thing struct {
	kind rune // 't'ask, 'm'achine, 'i'mage, 'n'ode, 'b'atch, 'p'reset, or a record of the 'a'udit
	id   string
}

// change is the newest unsent event of a thing.
type change struct {
	event fleet.Event
	order uint64 // in which the events came
	// created stays set until it is sent, whatever happens to the task meanwhile.
	created bool
}

// wants is what a viewer has subscribed to; nil means all.
type wants struct {
	tasks, machines, rows map[string]bool
}

func (w wants) has(taskID, machineID string) bool {
	return w.tasks == nil && w.machines == nil || w.tasks[taskID] || w.machines[machineID]
}

func (w wants) onScreen(machineID string) bool { return w.rows == nil || w.rows[machineID] }

func (h *hub) newViewer(caller auth.Caller, to line) *viewer {
	return &viewer{hub: h, caller: caller, line: to, wake: make(chan struct{}, 1),
		changes: map[thing]*change{}, progress: map[string]report{}, importing: map[string]types.ImportProgress{}}
}

// poke wakes the writer.
func (v *viewer) poke() {
	select {
	case v.wake <- struct{}{}:
	default:
	}
}

// waiting counts the unsent changes.
func (v *viewer) waiting() int {
	v.mu.Lock()
	defer v.mu.Unlock()
	return len(v.changes)
}

// run sends everything after since, or from a snapshot, until the context ends or a write fails.
func (v *viewer) run(ctx context.Context, since *uint64) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	cfg := v.hub.cfg.API
	who := v.hub.api.WhoIs(v.caller)
	if err := v.sendFrame(ctx, types.Frame{Type: types.FrameHello, Node: cfg.Name, Version: cfg.Version, Time: cfg.Now(), Who: &who}); err != nil {
		return err
	}
	w, catchUp := v.begin(ctx, since)
	drained := make(chan struct{})
	go func() {
		defer close(drained)
		cancel(v.drain(ctx, w))
	}()
	defer func() {
		cancel(nil)
		<-drained
		w.Close()
	}()
	if err := catchUp(); err != nil {
		return err
	}
	fast := time.NewTicker(v.hub.limits.Fast)
	defer fast.Stop()
	slow := time.Now()
	for {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-v.wake:
			if err := v.sendChanges(ctx); err != nil {
				return err
			}
		case now := <-fast.C:
			all := now.Sub(slow) >= v.hub.limits.Slow-v.hub.limits.Fast/2
			if all {
				slow = now
			}
			// A session can expire without an event.
			if all && !v.hub.auth().StillValid(v.caller) {
				return errSignedOut
			}
			if err := v.sendTick(ctx, all); err != nil {
				return err
			}
		}
	}
}

func (v *viewer) sendFrame(ctx context.Context, f types.Frame) error {
	if v.list {
		return v.sendJSON(ctx, view.ForList(f))
	}
	return v.sendJSON(ctx, f)
}

func (v *viewer) sendJSON(ctx context.Context, frame any) error {
	b, err := json.Marshal(frame)
	if err != nil {
		return fmt.Errorf("encode a frame: %w", err)
	}
	if v.list || len(b) <= pieceBytes { // the list's frames are short once compressed
		return v.send(ctx, b)
	}
	return v.stream(ctx, func(w *bufio.Writer) error {
		_, err := w.Write(b)
		return err
	})
}

// drain queues events until the watcher ends. It never waits for the viewer, so a slow browser does
// not get the watcher dropped.
func (v *viewer) drain(ctx context.Context, w api.Watcher) error {
	for {
		events, err := w.Next(ctx)
		if err != nil {
			return fmt.Errorf("follow the fleet: %w", err)
		}
		if slices.ContainsFunc(events, ofPeople) && !v.hub.auth().StillValid(v.caller) {
			return errSignedOut
		}
		v.mu.Lock()
		for _, e := range events {
			v.enqueue(e)
		}
		v.mu.Unlock()
		if n := v.waiting(); n > maxWaiting {
			return fmt.Errorf("the viewer is %d changes behind", n)
		} else if n > 0 {
			v.poke()
		}
	}
}

// errSignedOut ends a viewer whose session has ended.
var errSignedOut = errors.New("the session has ended")

// ofPeople reports whether an event may change someone's access.
func ofPeople(e fleet.Event) bool {
	switch e.Type {
	case fleet.EventUser, fleet.EventUserDeleted, fleet.EventSessionEnded, fleet.EventAPIToken, fleet.EventAPITokenDeleted:
		return true
	}
	return false
}

// enqueue queues an event. v.mu is held.
func (v *viewer) enqueue(e fleet.Event) {
	if e.Type == fleet.EventTaskRedacted {
		e.Type = fleet.EventStatus // viewers replace their copy of the task
	}
	var k thing
	switch e.Type {
	case fleet.EventProgress:
		if e.Task != nil && v.wants.has(e.TaskID, e.MachineID) {
			v.progress[e.TaskID] = report{e.Task, e.At}
		}
		return
	case fleet.EventTaskCreated, fleet.EventStatus, fleet.EventTaskDeleted:
		k = thing{'t', e.TaskID}
	case fleet.EventHardware, fleet.EventMachine, fleet.EventMachineDeleted:
		k = thing{'m', e.MachineID}
	case fleet.EventImage, fleet.EventImageDeleted:
		k = thing{'i', e.Name}
	case fleet.EventNode, fleet.EventNodeDeleted:
		k = thing{'n', e.ID}
	case fleet.EventBatch:
		k = thing{'b', e.Batch.ID}
	case fleet.EventBatchDeleted:
		k = thing{'b', e.ID}
	case fleet.EventPreset, fleet.EventPresetDeleted:
		k = thing{'p', e.Name}
	case fleet.EventAudit:
		k = thing{'a', strconv.FormatUint(v.queued, 10)} // never coalesced
	default:
		return
	}
	if (k.kind == 't' || k.kind == 'm') && !v.wants.has(e.TaskID, e.MachineID) {
		return
	}
	if k.kind == 't' {
		delete(v.progress, e.TaskID) // the task's frame includes it
	}
	old, waiting := v.changes[k]
	v.queued++
	c := &change{event: e, order: v.queued, created: e.Type == fleet.EventTaskCreated || waiting && old.created}
	if c.created && e.Type == fleet.EventStatus {
		c.event.Type = fleet.EventTaskCreated
	}
	if waiting && old.event.Type == fleet.EventHardware && e.Type == fleet.EventMachine {
		c.event.Type = fleet.EventHardware
	}
	v.changes[k] = c
}

// sendChanges sends every change that waits, in the order of the log.
func (v *viewer) sendChanges(ctx context.Context) error {
	v.mu.Lock()
	waiting := slices.Collect(maps.Values(v.changes))
	clear(v.changes)
	replies, again := v.replies, v.again
	v.replies, v.again = nil, false
	v.mu.Unlock()
	for _, f := range replies {
		if err := v.sendFrame(ctx, f); err != nil {
			return err
		}
	}
	if again {
		if err := v.sendSnapshot(ctx, v.hub.api.Picture()); err != nil {
			return err
		}
	}
	slices.SortFunc(waiting, func(a, b *change) int { return cmp.Compare(a.order, b.order) })
	unsent := map[uint64]int{} // by index
	for _, c := range waiting {
		unsent[c.event.Index]++
	}
	for f := range v.frames(waiting) {
		// One entry of the log can make a thousand frames. A viewer that is cut off among them must resume
		// before that entry.
		whole := f.Index
		if unsent[f.Index]--; unsent[f.Index] > 0 {
			whole--
		}
		v.complete = max(v.complete, whole)
		if v.list {
			f.Index = whole
		}
		if err := v.sendFrame(ctx, f); err != nil {
			return err
		}
	}
	for index := range unsent { // a thing that was deleted since has had no frame
		v.complete = max(v.complete, index)
	}
	return nil
}
