package consensus

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// progress holds what is ahead of the log: the newest progress of each install
// until an entry has caught up with it.
type progress struct {
	mu    sync.Mutex
	ahead map[string]fleet.AdvanceItem // by task
	dirty map[string]struct{}          // tasks whose value no entry carries yet

	flushing chan struct{} // full during a flush, which may wait for the leader
}

func newProgress() *progress {
	return &progress{ahead: map[string]fleet.AdvanceItem{}, dirty: map[string]struct{}{}, flushing: make(chan struct{}, 1)}
}

func (p *progress) reset() {
	p.mu.Lock()
	defer p.mu.Unlock()
	clear(p.ahead)
	clear(p.dirty)
}

// of is the task with its newest progress, which may be ahead of the log.
func (p *progress) of(t *fleet.Task) *fleet.Task {
	it, ok := p.ahead[t.ID]
	if !ok || it.Generation != t.Generation || t.Status != wire.StatusInstalling {
		return t
	}
	newer := *t
	newer.Progress = &it.Progress
	return &newer
}

// applied drops what the log has caught up with, and returns the events for current watchers. Logged
// progress is replaced by any newer value that they have seen, so that no bar runs backwards.
func (p *progress) applied(events []fleet.Event) []fleet.Event {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.ahead) == 0 {
		return events
	}
	told := events
	for i, ev := range events {
		it, ok := p.ahead[ev.TaskID]
		if !ok || ev.Machine != nil {
			continue
		}
		if t := ev.Task; t == nil || !follows(t, it) {
			delete(p.ahead, ev.TaskID)
			delete(p.dirty, ev.TaskID)
			continue
		}
		if &told[0] == &events[0] {
			told = slices.Clone(events)
		}
		told[i].Task = p.of(ev.Task)
	}
	return told
}

// follows reports whether the value is still ahead of the task.
func follows(t *fleet.Task, it fleet.AdvanceItem) bool {
	return t.Status == wire.StatusInstalling && t.Generation == it.Generation &&
		(t.Progress == nil || !t.Progress.Equal(it.Progress)) && fleet.CheckProgress(t, it.Progress) == nil
}

// Progress takes the newest progress of an install. Watchers see it at once; the
// log gets the newest value of all installs in one entry a second. What does not
// fit the task (not installing, another generation, running backwards) is
// dropped: a late or repeated message is nothing to complain about. It never
// blocks on the disk.
func (n *Node) Progress(taskID string, generation uint64, p wire.Progress) {
	n.advance(fleet.AdvanceItem{TaskID: taskID, Generation: generation, Progress: p}, true)
}

// advance takes the newest progress of an install. Only the node that the agent reported to (own) logs
// it and sends it to peers.
func (n *Node) advance(it fleet.AdvanceItem, own bool) {
	n.mu.RLock()
	defer n.mu.RUnlock()
	t := n.state.Task(it.TaskID)
	if t == nil || n.broken != nil {
		return
	}
	it.Progress = n.state.StoredProgress(it.Progress) // or the log would never catch up with it
	it.Progress.Disks = t.WithReported(it.Progress.Disks)
	// The lock is held while publishing, so that the values of one task reach watchers in order.
	n.progress.mu.Lock()
	defer n.progress.mu.Unlock()
	if !follows(n.progress.of(t), it) {
		return
	}
	n.progress.ahead[it.TaskID] = it
	now := n.Now().UTC()
	if own && t.WantsLogged(it.Progress, now) {
		n.progress.dirty[it.TaskID] = struct{}{}
	}
	if own && n.caller != nil {
		n.news.advance(it)
	}
	newest := *n.progress.of(t)
	newest.UpdatedAt = now
	n.feed.live(fleet.Event{Index: n.state.Index(), Type: fleet.EventProgress, At: now, Live: true,
		TaskID: it.TaskID, MachineID: t.MachineID, Task: &newest})
}

// Latest is the newest progress of a task, which may be ahead of the log; false
// if the task has none.
func (n *Node) Latest(taskID string) (wire.Progress, bool) {
	n.mu.RLock()
	defer n.mu.RUnlock()
	t := n.state.Task(taskID)
	if t == nil {
		return wire.Progress{}, false
	}
	n.progress.mu.Lock()
	defer n.progress.mu.Unlock()
	if newest := n.progress.of(t).Progress; newest != nil {
		return *newest, true
	}
	return wire.Progress{}, false
}

// flush writes what is ahead of the log into it, in one entry: of the given
// tasks, or of all.
func (n *Node) flush(ctx context.Context, tasks ...string) error {
	select {
	case n.progress.flushing <- struct{}{}:
		defer func() { <-n.progress.flushing }()
	case <-ctx.Done():
		return notReady(ctx.Err())
	}
	items := n.progress.take(tasks)
	if len(items) == 0 {
		return nil
	}
	_, err := n.commit(ctx, fleet.Advance{Items: items})
	if err != nil {
		n.progress.putBack(items)
		return err
	}
	n.metrics.flushes.Add(1)
	return nil
}

func (p *progress) take(tasks []string) []fleet.AdvanceItem {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(tasks) == 0 {
		tasks = slices.Sorted(maps.Keys(p.dirty))
	}
	var items []fleet.AdvanceItem
	for _, id := range tasks {
		if _, ok := p.dirty[id]; ok {
			items = append(items, p.ahead[id])
			delete(p.dirty, id)
		}
	}
	return items
}

// putBack marks values for the next flush that are still the newest.
func (p *progress) putBack(items []fleet.AdvanceItem) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, it := range items {
		if _, ok := p.ahead[it.TaskID]; ok {
			p.dirty[it.TaskID] = struct{}{}
		}
	}
}

func (n *Node) flushProgress() {
	if n.unavailable() != nil {
		return // the progress is kept, and every screen shows why
	}
	if err := n.flush(n.ctx); err != nil && n.ctx.Err() == nil {
		n.log.Warn("could not record progress; will try again", "error", err)
	}
}
