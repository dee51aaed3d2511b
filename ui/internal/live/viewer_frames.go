package live

import (
	"cmp"
	"context"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

// frameKey holds everything that a frame's text depends on. Viewers with the same key share the message.
type frameKey struct {
	source  any    // a pointer to what the frame is built from
	reports string // or, for progress, see keyOf
	kind    fleet.EventType
	index   uint64
	list    bool
	secrets bool // the viewer may read the task's files
}

// pairKey identifies the state for an update. It is read after the index was applied, so a shared frame
// is never older than the index that it carries.
type pairKey struct {
	update *change
	index  uint64
}

// queueUpdates queues the newest update of each thing, in the order of the log.
func (v *viewer) queueUpdates(ctx context.Context, b backlog) error {
	wants := v.subscription()
	var previous *change
	for _, u := range b.updates {
		filtered := u.about.kind == 't' || u.about.kind == 'm'
		if b.replaces(u) || filtered && !wants.has(u.event.TaskID, u.event.MachineID) {
			continue
		}
		if previous != nil {
			if err := v.queueUpdate(ctx, previous, b.typeOf(previous), previous.event.Index != u.event.Index); err != nil {
				return err
			}
		}
		previous = u
	}
	if previous == nil {
		return nil
	}
	return v.queueUpdate(ctx, previous, b.typeOf(previous), true)
}

func (v *viewer) queueUpdate(ctx context.Context, u *change, kind fleet.EventType, lastOfEntry bool) error {
	// One entry of the log can make a thousand frames. A viewer that is cut off among them must resume
	// before that entry.
	index, whole := u.event.Index, u.event.Index
	if !lastOfEntry {
		whole--
	}
	v.complete = max(v.complete, whole)
	p := v.feed.pairAt(u, max(index, v.complete))
	if v.list {
		index = whole
	}
	return v.queue(ctx, v.messageOf(u, p, kind, index))
}

func (f *feed) pairAt(u *change, index uint64) *pair {
	return f.pairs.get(pairKey{u, index}, func() *pair {
		var p pair
		f.hub.cluster.View(func(s *fleet.State) { p = pairOf(s, u.event) })
		return &p
	})
}

// messageOf returns an update as this viewer may see it, or nil if its subject is gone.
func (v *viewer) messageOf(u *change, p *pair, kind fleet.EventType, index uint64) *message {
	key := frameKey{source: p, kind: kind, index: index, list: v.list, secrets: v.seesSecretsOf(p.task)}
	return v.feed.frames.get(key, func() *message {
		// The presenter is made from the key and not from the caller, so nothing else of one viewer's
		// rights can reach another.
		present := v.hub.api.Presenter()
		present.Brief = key.list
		if key.secrets {
			present.Role = people.Admin
		}
		e := u.event
		e.Type, e.Index = kind, index
		f, ok := frameOf(present, e, p)
		if !ok {
			return nil
		}
		return v.encode(f)
	})
}

func (v *viewer) seesSecretsOf(t *fleet.Task) bool {
	switch {
	case t == nil || v.list:
		return false
	case t.Holder == nil: // spares looking up for whom the caller acts
		return view.Reader{Role: v.caller.Role}.ShowsSecretsOf(t)
	}
	return v.hub.api.PresenterFor(v.caller).ShowsSecretsOf(t)
}

func frameOf(present view.Presenter, e fleet.Event, d *pair) (types.Frame, bool) {
	f := types.Frame{Type: string(e.Type), Index: e.Index, Time: present.Now, TaskID: e.TaskID, MachineID: e.MachineID, Name: e.Name}
	switch e.Type {
	case fleet.EventTaskDeleted, fleet.EventMachineDeleted, fleet.EventImageDeleted:
	case fleet.EventPreset, fleet.EventPresetDeleted: // only the name, as user data is for operators
	case fleet.EventNodeDeleted, fleet.EventBatchDeleted:
		f.ID = e.ID
	case fleet.EventBatch:
		f.Batch = d.batch
		return f, d.batch != nil // it may have been deleted since
	case fleet.EventAudit:
		f.Audit = new(e.Audit.Worded())
	case fleet.EventImage:
		img := view.Image(e.Image, d.used)
		f.Image = &img
	case fleet.EventNode:
		f.Node = e.Node
	default:
		if d.task == nil && d.machine == nil {
			return f, false // deleted since; that event follows
		}
		if d.task != nil && e.Type != fleet.EventMachine && e.Type != fleet.EventHardware {
			t := present.Task(d.task, d.machine)
			f.Task = &t
		}
		// The dashboard has buttons for a task's actions, and a change of its machine may block or allow them.
		if e.Type == fleet.EventMachine && present.Brief && d.latest != nil && d.latest.HasBlockableActions() {
			f.Task = new(present.Task(d.latest, d.machine))
		}
		if d.machine != nil {
			m := present.Machine(d.machine, d.latest)
			f.Machine = &m
		}
	}
	return f, true
}

// pair is the state that a frame is built from.
type pair struct {
	task    *fleet.Task // the event's
	machine *fleet.Machine
	latest  *fleet.Task // the machine's
	used    int
	batch   *types.Batch
}

func pairOf(s *fleet.State, e fleet.Event) (p pair) {
	if e.Type == fleet.EventImage {
		p.used = view.PictureOf(s).ImageUse()[e.Name]
		return p
	}
	if e.Type == fleet.EventBatch {
		if b := cmp.Or(e.Batch, s.Batch(e.ID)); b != nil {
			p.batch = new(api.BatchView(s, b))
		}
		return p
	}
	p.task, p.machine = s.Task(e.TaskID), s.Machine(e.MachineID)
	if p.machine != nil {
		p.latest = s.Task(p.machine.TaskID)
	}
	return p
}
