package ui

import (
	"iter"
	"slices"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

// frames builds the frames for changes from the current state. It builds a few at a time, because one
// command can change every machine.
func (v *viewer) frames(changes []*change) iter.Seq[types.Frame] {
	return func(yield func(types.Frame) bool) {
		for few := range slices.Chunk(changes, 100) {
			for _, f := range v.build(few) {
				if !yield(f) {
					return
				}
			}
		}
	}
}

func (v *viewer) build(changes []*change) []types.Frame {
	drawn := make([]pair, len(changes))
	v.hub.cluster.View(func(s *fleet.State) {
		for i, c := range changes {
			drawn[i] = pairOf(s, c.event)
		}
	})
	present, out := v.hub.api.PresenterFor(v.caller), make([]types.Frame, 0, len(changes))
	for i, c := range changes {
		e, d := c.event, drawn[i]
		f := types.Frame{Type: string(e.Type), Index: e.Index, Time: present.Now, TaskID: e.TaskID, MachineID: e.MachineID, Name: e.Name}
		switch e.Type {
		case fleet.EventTaskDeleted, fleet.EventMachineDeleted, fleet.EventImageDeleted:
		case fleet.EventPreset, fleet.EventPresetDeleted: // only the name, as user data is for operators
		case fleet.EventNodeDeleted, fleet.EventBatchDeleted:
			f.ID = e.ID
		case fleet.EventBatch:
			f.Batch = new(api.BatchView(e.Batch))
		case fleet.EventAudit:
			f.Audit = new(e.Audit.Worded())
		case fleet.EventImage:
			img := view.Image(e.Image, d.used)
			f.Image = &img
		case fleet.EventNode:
			f.Node = e.Node
		default:
			if d.task == nil && d.machine == nil {
				continue // deleted since; that event follows
			}
			if d.task != nil && e.Type != fleet.EventMachine && e.Type != fleet.EventHardware {
				t := present.Task(d.task, d.machine)
				f.Task = &t
			}
			if d.machine != nil {
				m := present.Machine(d.machine, d.latest)
				f.Machine = &m
			}
		}
		out = append(out, f)
	}
	return out
}

// pair is the state that a frame is built from.
type pair struct {
	task    *fleet.Task // the event's
	machine *fleet.Machine
	latest  *fleet.Task // the machine's
	used    int
}

func pairOf(s *fleet.State, e fleet.Event) (p pair) {
	if e.Type == fleet.EventImage {
		p.used = view.PictureOf(s).ImageUse()[e.Name]
		return p
	}
	p.task, p.machine = s.Task(e.TaskID), s.Machine(e.MachineID)
	if p.machine != nil {
		p.latest = s.Task(p.machine.TaskID)
	}
	return p
}
