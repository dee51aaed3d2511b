package live

import (
	"bytes"
	"context"
	"encoding/binary"
	"slices"
	"sort"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

// maxItems bounds a frame of progress, and so the time that a page spends on one.
const maxItems = 250

// itemKey identifies an encoded report. See pairKey for the index.
type itemKey struct {
	report *report
	index  uint64
	list   bool
}

// progressItem is a report as viewers get it. It is zero if the task has moved on.
type progressItem struct {
	value   *types.ProgressItem
	encoded *message
}

// queueProgress queues the progress of the rows on screen and, once in a slow interval, of all rows. That
// frame repeats a few values, and in return is the same whichever rows a viewer shows.
func (v *viewer) queueProgress(ctx context.Context, t tick) error {
	wants := v.subscription()
	all := wants.rows == nil || t.slow != v.sent.slow
	after := v.sent.onScreen
	if all {
		after = v.sent.offScreen
		v.sent.offScreen = max(v.sent.offScreen, t.seq)
	}
	v.sent.onScreen = max(v.sent.onScreen, t.seq)
	v.sent.slow = t.slow

	v.due = v.due[:0]
	defer func() { clear(v.due) }()
	first := sort.Search(len(t.reports), func(i int) bool { return t.reports[i].seq > after })
	for _, r := range t.reports[first:] {
		visible := all || wants.onScreen(r.MachineID)
		if visible && wants.has(r.ID, r.MachineID) {
			v.due = append(v.due, r)
		}
	}
	for reports := range slices.Chunk(v.due, maxItems) {
		key := frameKey{reports: keyOf(reports), index: v.complete, list: v.list}
		if err := v.queue(ctx, v.feed.frames.get(key, func() *message { return v.encodeProgress(reports) })); err != nil {
			return err
		}
	}
	return nil
}

// keyOf identifies a set of reports, in about a byte for each.
func keyOf(reports []*report) string {
	key := make([]byte, 0, maxItems)
	var previous uint64
	for _, r := range reports {
		key = binary.AppendUvarint(key, r.seq-previous)
		previous = r.seq
	}
	return string(key)
}

// encodeProgress joins reports, each encoded once, into a frame. It needs no index of its own, because a
// resuming viewer gets the progress of every install.
func (v *viewer) encodeProgress(reports []*report) *message {
	items := make([]progressItem, 0, len(reports))
	size := 0
	for _, r := range reports {
		item := v.feed.items.get(itemKey{r, v.complete, v.list}, func() progressItem { return v.encodeItem(r) })
		if item.value == nil {
			continue
		}
		if item.encoded.err != nil {
			return item.encoded
		}
		items = append(items, item)
		size += len(item.encoded.text) + 1
	}
	if len(items) == 0 {
		return nil
	}
	now := v.hub.cfg.API.Now()
	if len(items) == 1 && !v.list {
		i := items[0].value
		return encode(types.Frame{Type: string(fleet.EventProgress), Index: v.complete, Time: now,
			TaskID: i.TaskID, MachineID: i.MachineID, Progress: i.Progress, Phase: i.Phase, PhaseText: i.PhaseText})
	}
	m := encode(types.Frame{Type: types.FrameProgressBatch, Index: v.complete, Time: now})
	const opening, closing = `,"items":[`, `]}`
	text := slices.Grow(bytes.TrimSuffix(m.text, []byte("}")), len(opening)+size+len(closing))
	text = append(text, opening...)
	for i, item := range items {
		if i > 0 {
			text = append(text, ',')
		}
		text = append(text, item.encoded.text...)
	}
	m.text = append(text, closing...)
	return m
}

func (v *viewer) encodeItem(r *report) progressItem {
	var current *fleet.Task
	v.hub.cluster.View(func(s *fleet.State) { current = s.Task(r.ID) })
	if current == nil || current.Status != r.Status || current.Generation != r.Generation {
		return progressItem{} // it would undo the newer status on the client
	}
	// Look it up again: the log may be behind what was already sent.
	p := v.hub.api.Presenter().Progress(r.Task)
	phase, text := view.TaskPhase(r.Task, p)
	item := types.ProgressItem{TaskID: r.ID, MachineID: r.MachineID, Progress: p, Phase: phase, PhaseText: text, At: r.at}
	if v.list {
		return progressItem{&item, encode(view.ForList(types.Frame{Items: []types.ProgressItem{item}}).Items[0])}
	}
	return progressItem{&item, encode(item)}
}
