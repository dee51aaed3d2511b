package live

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// maxNotices is how many boot events, and how many imports, wait for a slow viewer. The oldest go first.
const maxNotices = 50

// report is a task as of its newest progress.
type report struct {
	*fleet.Task
	at  time.Time // zero if unknown
	seq uint64
}

// notice is a boot event or the progress of an import.
type notice struct {
	frame types.Frame
	seq   uint64
}

// liveUpdates collects what is throttled, numbered in order of arrival.
type liveUpdates struct {
	seq                uint64
	reports            map[string]*report // by task
	sightings, imports []*notice
}

// tick is an immutable copy of the throttled updates. All viewers work from the same one, so those that
// show the same rows share a frame.
type tick struct {
	seq     uint64    // of liveUpdates
	slow    uint64    // counts the slow intervals
	reports []*report // ordered by seq
	notices []*notice
	census  *census // nil before the first count
	cluster *types.ClusterView
}

func (l *liveUpdates) addEvent(e fleet.Event) {
	if e.Type == fleet.EventProgress && e.Task != nil {
		l.addReport(&report{Task: e.Task, at: e.At})
	}
	if about, _ := thingOf(e); about.kind == 't' {
		l.seq++
		delete(l.reports, e.TaskID) // the task's frame includes it
	}
}

func (l *liveUpdates) addReport(r *report) {
	l.seq++
	r.seq = l.seq
	l.reports[r.ID] = r
}

// notify queues a sighting or import frame for the next tick.
func (f *feed) notify(frame types.Frame) {
	f.mu.Lock()
	defer f.mu.Unlock()
	queue := &f.live.sightings
	if frame.Type == types.FrameImport {
		queue = &f.live.imports
		*queue = slices.DeleteFunc(*queue, func(n *notice) bool { return n.frame.Name == frame.Name })
	}
	if len(*queue) == maxNotices {
		*queue = slices.Delete(*queue, 0, 1)
	}
	f.live.seq++
	*queue = append(*queue, &notice{frame, f.live.seq})
}

func (f *feed) runTicks() {
	limits := f.hub.limits
	ticker := time.NewTicker(limits.Fast)
	defer ticker.Stop()
	lastSlow := time.Now()
	for {
		select {
		case <-f.ctx.Done():
			return
		case now := <-ticker.C:
			slow := now.Sub(lastSlow) >= limits.Slow-limits.Fast/2
			if slow {
				lastSlow = now
				f.dropSignedOut() // a session can expire without an event
				f.trim()
			}
			f.publish(slow)
		}
	}
}

// tickGroup is how many viewers get a tick at the same moment.
const tickGroup = 64

// publish makes the next tick, and hands it out over most of the fast interval. Waking a thousand viewers
// at once would make state changes, and Raft, wait behind all of their writes.
func (f *feed) publish(slow bool) {
	viewers := f.nextTick(slow)
	began := time.Now()
	spread := f.hub.limits.Fast * 4 / 5
	for i, v := range viewers {
		if i > 0 && i%tickGroup == 0 {
			due := began.Add(spread * time.Duration(i) / time.Duration(len(viewers)))
			if plain.Sleep(f.ctx, time.Until(due)) != nil {
				return
			}
		}
		v.tickDue.Store(true)
		v.poke()
	}
}

// nextTick returns the viewers to wake. A slow tick also has the progress of rows that are not on screen.
func (f *feed) nextTick(slow bool) []*viewer {
	f.mu.Lock()
	defer f.mu.Unlock()
	changed := f.tick.seq != f.live.seq
	if changed {
		f.tick.seq = f.live.seq
		f.tick.reports = slices.SortedFunc(maps.Values(f.live.reports), func(a, b *report) int {
			return cmp.Compare(a.seq, b.seq)
		})
		f.tick.notices = slices.Concat(f.live.sightings, f.live.imports)
	}
	if slow {
		f.tick.slow++
	}
	if !changed && !slow && !f.counted {
		return nil
	}
	f.counted = false
	return slices.Collect(maps.Keys(f.viewers))
}

// watchFleet polls what changes without an event. It runs apart from the ticks, because counting a large
// fleet takes longer than one of them.
func (f *feed) watchFleet(initial *types.ClusterView) {
	var sent clusterSent
	sent.news(initial)
	for plain.Sleep(f.ctx, f.hub.limits.Slow) == nil {
		f.poll(&sent)
	}
}

func (f *feed) poll(sent *clusterSent) {
	counted, cluster := f.hub.census(), f.hub.api.Cluster()
	f.mu.Lock()
	defer f.mu.Unlock()
	f.counted = true
	f.tick.census = counted
	if sent.news(cluster) {
		f.tick.cluster = cluster
	}
}
