package live

import (
	"context"
	"reflect"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

// tickSent is how much of the feed's ticks a viewer has sent.
type tickSent struct {
	onScreen, offScreen, notices uint64 // values of tick.seq
	slow                         uint64
	census                       *census
	cluster                      *types.ClusterView
}

// queueTick queues the throttled updates: progress, boot events, imports, counts, the cluster, and
// machines that were lost or found.
func (v *viewer) queueTick(ctx context.Context, t tick) error {
	if err := v.queueProgress(ctx, t); err != nil {
		return err
	}
	for _, n := range t.notices {
		if n.seq <= v.sent.notices {
			continue
		}
		if err := v.queueShared(ctx, n, n.frame); err != nil {
			return err
		}
	}
	v.sent.notices = max(v.sent.notices, t.seq)

	before := v.sent.census
	recounted := t.census.newerThan(before)
	if recounted && (before == nil || !sameCounts(before.stats, t.census.stats)) {
		type source struct {
			census *census
			role   people.Role
		}
		frame := types.Frame{Type: types.FrameStats, Index: v.complete, Stats: new(view.StatsFor(v.caller.Role, t.census.stats))}
		if err := v.queueShared(ctx, source{t.census, v.caller.Role}, frame); err != nil {
			return err
		}
	}
	if t.cluster != v.sent.cluster {
		v.sent.cluster = t.cluster
		frame := types.Frame{Type: types.FrameCluster, Index: v.complete, Cluster: t.cluster}
		if err := v.queueShared(ctx, t.cluster, frame); err != nil {
			return err
		}
	}
	if !recounted {
		return nil
	}
	v.sent.census = t.census
	return v.queueMoves(ctx, before, t.census)
}

func sameCounts(a, b types.Stats) bool {
	a.Index, b.Index = 0, 0
	return reflect.DeepEqual(a, b)
}

// queueShared queues a frame that depends only on source, which is what it was made from.
func (v *viewer) queueShared(ctx context.Context, source any, f types.Frame) error {
	return v.queue(ctx, v.feed.frames.get(frameKey{source: source, index: f.Index}, func() *message {
		f.Time = v.hub.cfg.API.Now()
		return encode(f)
	}))
}

// queueMoves queues the machines and tasks that differ between two counts.
func (v *viewer) queueMoves(ctx context.Context, before, after *census) error {
	wants := v.subscription()
	for _, u := range v.feed.moves.get([2]*census{before, after}, func() []*change { return moves(before, after) }) {
		p := v.feed.pairAt(u, v.complete)
		taskID, machineID := u.event.TaskID, u.event.MachineID
		if p.machine != nil {
			taskID = p.machine.TaskID
		} else if p.task != nil {
			machineID = p.task.MachineID
		}
		if !wants.has(taskID, machineID) {
			continue
		}
		if err := v.queue(ctx, v.messageOf(u, p, u.event.Type, v.complete)); err != nil {
			return err
		}
	}
	return nil
}

func moves(before, after *census) (moved []*change) {
	if before == nil {
		before = &census{}
	}
	for id, text := range after.lost {
		if before.lost[id] != text {
			moved = append(moved, movedBy(id))
		}
	}
	for id := range before.lost {
		switch _, still := after.lost[id]; {
		case still:
		case fleet.IsUnrecorded(id):
			moved = append(moved, &change{event: fleet.Event{Type: fleet.EventMachineDeleted, MachineID: id}})
		default:
			moved = append(moved, movedBy(id))
		}
	}
	return moved
}

// taskMark tells the tasks of a census from its machines.
const taskMark = "task "

func movedBy(id string) *change {
	if task, ok := strings.CutPrefix(id, taskMark); ok {
		return &change{event: fleet.Event{Type: fleet.EventStatus, TaskID: task}}
	}
	return &change{event: fleet.Event{Type: fleet.EventMachine, MachineID: id}}
}
