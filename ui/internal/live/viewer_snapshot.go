package live

import (
	"bufio"
	"context"
	"sync"
	"time"

	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

// catchUp brings the viewer to where the feed continues: from since if the events after it are still
// kept, and otherwise with a snapshot.
func (v *viewer) catchUp(ctx context.Context, since *uint64) error {
	if since != nil {
		if missed, err := v.feed.rewind(v, *since); err == nil {
			return v.resume(ctx, *since, missed)
		}
	}
	if v.list {
		return v.sendList(ctx)
	}
	err := v.sendSnapshot(ctx)
	v.startIndex = v.complete
	return err
}

// resume leaves v.sent empty, so the progress of all installs, the counts and the lost machines follow.
func (v *viewer) resume(ctx context.Context, since uint64, missed backlog) error {
	v.complete = since
	if err := v.sendFrame(ctx, types.Frame{Type: types.FrameResumed, Index: since, Time: v.hub.cfg.API.Now()}); err != nil {
		return err
	}
	return v.queueUpdates(ctx, missed)
}

// snapshot is the fleet at one moment, without the encoded machines and tasks.
type snapshot struct {
	head     types.Snapshot
	includes tickSent
}

func (f *feed) takeSnapshot() (snapshot, *view.Picture) {
	f.mu.Lock()
	includes := tickSent{onScreen: f.live.seq, offScreen: f.live.seq, slow: f.tick.slow, cluster: f.tick.cluster}
	f.mu.Unlock()
	serial := f.hub.censuses.Add(1)
	p := f.hub.api.Picture()
	head := f.hub.api.SnapshotHead(p)
	includes.census = &census{serial: serial, stats: head.Stats, lost: f.hub.lost(p)}
	return snapshot{head, includes}, p
}

// startFrom records what a snapshot says, so that only differences follow.
func (v *viewer) startFrom(s snapshot) {
	s.includes.notices = v.sent.notices
	v.sent = s.includes
	v.complete = max(v.complete, s.head.Index)
}

// sendSnapshot sends the full views as one frame, once it is this viewer's turn.
func (v *viewer) sendSnapshot(ctx context.Context) error {
	limit := v.hub.snapshots
	return limit.run(ctx, owner{v.caller.Name, v.caller.From}, v.hub.census().machines(), func() error {
		return v.stream(ctx, func(client *bufio.Writer) error {
			limit.beginEncoding()
			defer limit.endEncoding()
			if err := context.Cause(ctx); err != nil {
				return err
			}
			s, p := v.feed.takeSnapshot()
			v.startFrom(s)
			s.head.Stats = view.StatsFor(v.caller.Role, s.head.Stats)
			w := bufio.NewWriterSize(pieces(func(piece []byte) error {
				limit.endEncoding()
				defer limit.beginEncoding()
				_, err := client.Write(piece)
				return err
			}), pieceBytes)
			if err := v.hub.api.WriteSnapshot(w, v.caller, s.head, p, v.snapshotFilter()); err != nil {
				return err
			}
			return w.Flush()
		})
	})
}

// snapshotFilter selects the machines and tasks of a snapshot.
func (v *viewer) snapshotFilter() func(taskID, machineID string) bool {
	wants := v.subscription()
	return func(taskID, machineID string) bool {
		isListed := v.snapshotTasks == nil || v.snapshotTasks[taskID]
		return isListed && wants.has(taskID, machineID)
	}
}

// sendList sends the list's rows in parts, the rest of the snapshot, and what has changed since.
func (v *viewer) sendList(ctx context.Context) error {
	list, missed := v.feed.openList(v)
	defer v.feed.closeList(list)
	for _, part := range list.parts {
		if err := v.queue(ctx, part()); err != nil {
			return err
		}
		if err := v.flush(ctx); err != nil {
			return err
		}
	}
	head := list.head
	head.Stats = view.StatsFor(v.caller.Role, head.Stats)
	head.Time = v.hub.cfg.API.Now() // the page sets its clock by it
	v.startFrom(list.snapshot)
	if err := v.queue(ctx, encode(head)); err != nil {
		return err
	}
	return v.queueUpdates(ctx, missed)
}

// sharedList is an encoded snapshot of the list. Viewers that arrive while it is being read get the same
// one, followed by the events since, so a crowd costs one snapshot and an idle node keeps none.
type sharedList struct {
	snapshot
	parts   []func() *message
	readers int // guarded by feed.listMu
}

// shareFor bounds the age of a shared snapshot, and so what a viewer has to catch up on.
const shareFor = time.Minute

// openList returns a snapshot of the list, and the updates between it and where the viewer continues.
func (f *feed) openList(v *viewer) (*sharedList, backlog) {
	f.listMu.Lock()
	defer f.listMu.Unlock()
	if list := f.list; list != nil && f.hub.cfg.API.Now().Sub(list.head.Time) < shareFor {
		if missed, err := f.rewind(v, list.head.Index); err == nil {
			list.readers++
			return list, missed
		}
	}
	s, p := f.takeSnapshot()
	list := &sharedList{snapshot: s, readers: 1}
	for _, part := range f.hub.api.ListParts(p) {
		list.parts = append(list.parts, sync.OnceValue(func() *message { return encode(part()) }))
	}
	// Encode ahead of the readers, so that all parts show the same moment however slow the line is. This
	// counts as a reader, or a client that reconnects in a loop would start any number of encoders.
	if len(list.parts) > fewParts {
		list.readers++
		go func() {
			defer f.closeList(list)
			list.encodeParts(f.ctx)
		}()
	} else {
		list.encodeParts(f.ctx)
	}
	f.list = list
	v.startIndex = s.head.Index
	return list, backlog{}
}

// fewParts take only milliseconds to encode, so the first one can wait for the others.
const fewParts = 2

func (l *sharedList) encodeParts(ctx context.Context) {
	for _, part := range l.parts {
		if ctx.Err() != nil {
			return
		}
		part()
	}
}

func (f *feed) closeList(list *sharedList) {
	f.listMu.Lock()
	defer f.listMu.Unlock()
	list.readers--
	if list.readers == 0 && f.list == list {
		f.list = nil
	}
}
