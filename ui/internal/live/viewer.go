package live

import (
	"bufio"
	"context"
	"runtime"
	"sync"
	"sync/atomic"

	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
	"github.com/lpmos/lpmos/ui/auth"
)

// viewer is one client of the feed. It has no queue, only positions in what the feed holds for everyone.
type viewer struct {
	hub    *Hub
	feed   *feed
	caller auth.Caller
	line
	list bool // it gets the list view

	snapshotTasks map[string]bool // if not nil, snapshots have only these tasks and their machines

	wake    chan struct{} // there may be something to send
	tickDue atomic.Bool   // it is this viewer's turn for the feed's tick

	position uint64 // in the feed's log; guarded by feed.mu

	mu       sync.Mutex
	wants    wants
	again    bool // a fresh snapshot is wanted
	scrolled bool // wants.rows has changed
	replies  []types.Frame

	// Used only by run.
	startIndex uint64 // the feed's updates through this index came with the snapshot or the history
	complete   uint64 // with the frame being sent, the viewer has everything up to this index
	sent       tickSent
	out        []outgoing // to be written together
	outBytes   int
	due        []*report // reused by queueProgress
}

// wants is what a viewer has subscribed to; nil means all.
type wants struct {
	tasks, machines, rows map[string]bool
}

func (w wants) has(taskID, machineID string) bool {
	return w.tasks == nil && w.machines == nil || w.tasks[taskID] || w.machines[machineID]
}

func (w wants) onScreen(machineID string) bool { return w.rows == nil || w.rows[machineID] }

func (h *Hub) newViewer(caller auth.Caller, to line) *viewer {
	return &viewer{hub: h, caller: caller, line: to, wake: make(chan struct{}, 1)}
}

// poke wakes the writer.
func (v *viewer) poke() {
	select {
	case v.wake <- struct{}{}:
	default:
	}
}

func (v *viewer) subscription() wants {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.wants
}

// run sends everything after since, or from a snapshot, until the context ends or a write fails.
func (v *viewer) run(ctx context.Context, since *uint64) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	unsubscribe := v.hub.subscribe(v, cancel)
	defer unsubscribe()
	cfg := v.hub.cfg.API
	who := v.hub.api.WhoIs(v.caller)
	if err := v.sendFrame(ctx, types.Frame{Type: types.FrameHello, Node: cfg.Name, Version: cfg.Version, Time: cfg.Now(), Who: &who}); err != nil {
		return err
	}
	if err := v.catchUp(ctx, since); err != nil {
		return err
	}
	for {
		if err := v.sendDue(ctx); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-v.wake:
		}
	}
}

// sendDue sends all that the viewer lacks.
func (v *viewer) sendDue(ctx context.Context) error {
	if err := v.answer(ctx); err != nil {
		return err
	}
	tickDue := v.tickDue.Swap(false)
	updates, tick := v.feed.take(v)
	// Changes go first, so that progress never refers to an unknown task.
	if err := v.queueUpdates(ctx, updates.afterIndex(v.startIndex)); err != nil {
		return err
	}
	if tickDue {
		if err := v.queueTick(ctx, tick); err != nil {
			return err
		}
	}
	return v.flush(ctx)
}

// answer acts on what the client has sent.
func (v *viewer) answer(ctx context.Context) error {
	v.mu.Lock()
	replies, again, scrolled := v.replies, v.again, v.scrolled
	v.replies, v.again, v.scrolled = nil, false, false
	v.mu.Unlock()
	for _, f := range replies {
		if err := v.sendFrame(ctx, f); err != nil {
			return err
		}
	}
	if scrolled {
		v.sent.onScreen = v.sent.offScreen
		v.tickDue.Store(true)
	}
	if again {
		return v.sendSnapshot(ctx)
	}
	return nil
}

// sendFrame sends a frame that is only for this viewer.
func (v *viewer) sendFrame(ctx context.Context, f types.Frame) error {
	if err := v.queue(ctx, v.encode(f)); err != nil {
		return err
	}
	return v.flush(ctx)
}

func (v *viewer) encode(f types.Frame) *message {
	if v.list {
		return encode(view.ForList(f))
	}
	return encode(f)
}

// queue adds a message, if it is not nil, to the next write.
func (v *viewer) queue(ctx context.Context, m *message) error {
	if m == nil {
		return nil
	}
	if m.err != nil {
		return m.err
	}
	if v.outBytes+len(m.text) > pieceBytes {
		if err := v.flush(ctx); err != nil {
			return err
		}
		runtime.Gosched() // as in inPieces
	}
	if !v.list && len(m.text) > pieceBytes { // the list's frames are short once compressed
		return v.stream(ctx, func(w *bufio.Writer) error {
			_, err := w.Write(m.text)
			return err
		})
	}
	v.out = append(v.out, outgoing{m, v.complete})
	v.outBytes += len(m.text)
	return nil
}

func (v *viewer) flush(ctx context.Context) error {
	if len(v.out) == 0 {
		return nil
	}
	err := v.sendAll(ctx, v.out)
	clear(v.out)
	v.out, v.outBytes = v.out[:0], 0
	return err
}
