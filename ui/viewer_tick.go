package ui

import (
	"context"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

// maxItems bounds a frame of progress, and so the time that a page spends on one.
const maxItems = 250

// sendTick sends the throttled updates: progress of the visible rows and, if all is set, of the others
// too, with the counts and lost machines.
func (v *viewer) sendTick(ctx context.Context, all bool) error {
	// Changes go first, so that progress never refers to an unknown task.
	if err := v.sendChanges(ctx); err != nil {
		return err
	}
	due, seen, importing := v.due(all)
	for some := range slices.Chunk(due, maxItems) {
		if err := v.sendProgress(ctx, some); err != nil {
			return err
		}
	}
	now := v.hub.cfg.API.Now()
	for _, s := range seen {
		if err := v.sendFrame(ctx, types.Frame{Type: types.FrameSighting, Time: now, At: s.At, MAC: s.MAC, Kind: s.Kind, Text: s.Text, Step: s.Step, Stall: s.Stall, Hint: s.Hint, Seen: s.Node}); err != nil {
			return err
		}
	}
	for _, p := range importing {
		if err := v.sendFrame(ctx, types.Frame{Type: types.FrameImport, Time: now, Name: p.Name, Import: &p}); err != nil {
			return err
		}
	}
	if !all {
		return nil
	}
	return v.sendPulse(ctx)
}

// due takes the updates to send now.
func (v *viewer) due(all bool) (progress []report, seen []types.Sighting, importing []types.ImportProgress) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for id, t := range v.progress {
		if all || v.wants.onScreen(t.MachineID) {
			progress = append(progress, t)
			delete(v.progress, id)
		}
	}
	seen, v.seen = v.seen, nil
	importing = slices.Collect(maps.Values(v.importing))
	clear(v.importing)
	return progress, seen, importing
}

// sendProgress sends the latest progress of tasks, batched if there are several. It needs no index of
// its own, because a resuming viewer gets the progress of every install.
func (v *viewer) sendProgress(ctx context.Context, tasks []report) error {
	present := v.hub.api.Presenter()
	items := make([]types.ProgressItem, 0, len(tasks))
	for _, t := range tasks {
		// Look it up again: the log may be behind what was already sent.
		p := present.Progress(t.Task)
		phase, text := view.TaskPhase(t.Task, p)
		items = append(items, types.ProgressItem{TaskID: t.ID, MachineID: t.MachineID, Progress: p, Phase: phase, PhaseText: text, At: t.at})
	}
	f := types.Frame{Type: types.FrameProgressBatch, Index: v.complete, Time: present.Now, Items: items}
	if len(items) == 1 && !v.list {
		i := items[0]
		f = types.Frame{Type: string(fleet.EventProgress), Index: v.complete, Time: present.Now, TaskID: i.TaskID, MachineID: i.MachineID,
			Progress: i.Progress, Phase: i.Phase, PhaseText: i.PhaseText}
	}
	return v.sendFrame(ctx, f)
}

// sendPulse sends the counts and the cluster if they changed, and machines that were lost or found.
func (v *viewer) sendPulse(ctx context.Context) error {
	p := v.hub.pulse()
	before, after := v.stats, p.stats
	before.Index, after.Index = 0, 0
	if !reflect.DeepEqual(before, after) {
		v.stats = p.stats
		if err := v.sendFrame(ctx, types.Frame{Type: types.FrameStats, Index: v.complete, Time: v.hub.cfg.API.Now(), Stats: &p.stats}); err != nil {
			return err
		}
	}
	if v.cluster.news(p.cluster) {
		if err := v.sendFrame(ctx, types.Frame{Type: types.FrameCluster, Index: v.complete, Time: v.hub.cfg.API.Now(), Cluster: p.cluster}); err != nil {
			return err
		}
	}
	var moved []*change
	for id, text := range p.lost {
		if v.lost[id] != text {
			moved = append(moved, movedBy(id))
		}
	}
	for id := range v.lost {
		switch _, still := p.lost[id]; {
		case still:
		case fleet.IsUnrecorded(id):
			moved = append(moved, &change{event: fleet.Event{Type: fleet.EventMachineDeleted, MachineID: id}})
		default:
			moved = append(moved, movedBy(id))
		}
	}
	v.lost = p.lost
	for f := range v.frames(moved) {
		if f.Index = v.complete; !v.wanted(f) {
			continue
		}
		if err := v.sendFrame(ctx, f); err != nil {
			return err
		}
	}
	return nil
}

// taskMark tells the tasks of a pulse from its machines.
const taskMark = "task "

func movedBy(id string) *change {
	if task, ok := strings.CutPrefix(id, taskMark); ok {
		return &change{event: fleet.Event{Type: fleet.EventStatus, TaskID: task}}
	}
	return &change{event: fleet.Event{Type: fleet.EventMachine, MachineID: id}}
}

// wanted reports whether the viewer has subscribed to a frame's subject.
func (v *viewer) wanted(f types.Frame) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	if f.Machine != nil {
		return v.wants.has(f.Machine.TaskID, f.MachineID)
	}
	if f.Type == string(fleet.EventMachineDeleted) {
		return v.wants.has("", f.MachineID)
	}
	return f.Task != nil && v.wants.has(f.TaskID, f.Task.MachineID)
}

// sighting queues a boot event for the next tick.
func (v *viewer) sighting(s types.Sighting) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if len(v.seen) == maxSightings {
		v.seen = v.seen[1:]
	}
	v.seen = append(v.seen, s)
}

// imports queues an import's progress for the next tick.
func (v *viewer) imports(p types.ImportProgress) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.importing[p.Name] = p
}
