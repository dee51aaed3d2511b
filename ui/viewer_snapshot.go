package ui

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"runtime"
	"sync"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

// begin returns a watcher, and a function that brings the viewer to where the watcher starts. That is
// since if the events after it are still kept, and otherwise a snapshot. The function must be called.
func (v *viewer) begin(ctx context.Context, since *uint64) (w api.Watcher, catchUp func() error) {
	v.hub.snapshotMu.Lock()
	defer v.hub.snapshotMu.Unlock()
	if since != nil {
		if w, err := v.hub.cluster.Watch(*since); err == nil {
			return w, v.resume(ctx, *since)
		}
	}
	if v.list {
		list, w := v.hub.openList()
		return w, func() error {
			defer v.hub.closeList(list)
			return v.sendList(ctx, list)
		}
	}
	var p *view.Picture
	w = v.hub.cluster.SnapshotAndWatch(func(s *fleet.State) { p = view.PictureOf(s) })
	return w, func() error { return v.sendSnapshot(ctx, p) }
}

// resume queues the progress of all installs, which the kept events do not include.
func (v *viewer) resume(ctx context.Context, since uint64) (confirm func() error) {
	v.complete = since
	p := v.hub.api.Picture()
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, t := range p.Tasks {
		if t.Open() && t.Progress != nil && v.wants.has(t.ID, t.MachineID) {
			v.progress[t.ID] = report{Task: t}
		}
	}
	return func() error {
		return v.sendFrame(ctx, types.Frame{Type: types.FrameResumed, Index: since, Time: v.hub.cfg.API.Now()})
	}
}

// sendSnapshot sends the full views as one frame.
func (v *viewer) sendSnapshot(ctx context.Context, p *view.Picture) error {
	v.mu.Lock()
	keep := v.wants.has
	v.mu.Unlock()
	head := v.hub.api.SnapshotHead(p)
	v.startFrom(head, v.hub.pulse().lost)
	return v.stream(ctx, func(w *bufio.Writer) error { return v.hub.api.WriteSnapshot(w, v.caller, head, p, keep) })
}

// sendList sends the list's rows in parts, and then the rest of the snapshot.
func (v *viewer) sendList(ctx context.Context, list *sharedList) error {
	for _, part := range list.parts {
		b, err := part()
		if err != nil {
			return fmt.Errorf("encode snapshot: %w", err)
		}
		if err := v.send(ctx, b); err != nil {
			return err
		}
		runtime.Gosched() // as in inPieces
	}
	head := list.head
	head.Time = v.hub.cfg.API.Now() // the page sets its clock by it
	v.startFrom(head, list.lost)
	return v.sendJSON(ctx, head)
}

// startFrom records what a snapshot says, so that only differences follow.
func (v *viewer) startFrom(head types.Snapshot, lost map[string]string) {
	v.stats, v.complete, v.lost = head.Stats, max(v.complete, head.Index), lost
	v.cluster.news(head.Cluster)
}

// sharedList is an encoded snapshot of the list. Viewers that arrive while it is being read get the same
// one, followed by the events since, so a crowd costs one snapshot and an idle node keeps none.
type sharedList struct {
	head    types.Snapshot
	parts   []func() ([]byte, error)
	lost    map[string]string
	readers int // guarded by hub.snapshotMu
}

// shareFor bounds the age of a shared snapshot, and so what a viewer has to catch up on.
const shareFor = time.Minute

// openList returns a snapshot of the list and a watcher of what happens after it. h.snapshotMu is held.
func (h *hub) openList() (*sharedList, api.Watcher) {
	if list := h.list; list != nil && h.cfg.API.Now().Sub(list.head.Time) < shareFor {
		if w, err := h.cluster.Watch(list.head.Index); err == nil {
			list.readers++
			return list, w
		}
	}
	var p *view.Picture
	w := h.cluster.SnapshotAndWatch(func(s *fleet.State) { p = view.PictureOf(s) })
	list := &sharedList{head: h.api.SnapshotHead(p), lost: h.lost(p), readers: 1}
	for _, part := range h.api.ListParts(p) {
		list.parts = append(list.parts, sync.OnceValues(func() ([]byte, error) { return json.Marshal(part()) }))
	}
	// Encode ahead of the readers, so that all parts show the same moment however slow the line is.
	go func() {
		for _, part := range list.parts {
			_, _ = part() // each reader gets the error
		}
	}()
	h.list = list
	return list, w
}

func (h *hub) closeList(list *sharedList) {
	h.snapshotMu.Lock()
	defer h.snapshotMu.Unlock()
	if list.readers--; list.readers == 0 && h.list == list {
		h.list = nil
	}
}
