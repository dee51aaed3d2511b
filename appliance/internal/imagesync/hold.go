package imagesync

import (
	"maps"
	"sync"
	"time"

	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/images"
	"github.com/lpmos/lpmos/ui/api/view"
)

const (
	// copiesAge is how long one look at the copies is used. The leader asks about each machine several times a second.
	copiesAge = 500 * time.Millisecond
	// restartTime is how long a large server may take to get from its OS into the agent.
	restartTime = 15 * time.Minute
)

// ShutdownHold keeps a server running until the image for its reinstall is at its site, and its only copy is
// verified.
type ShutdownHold struct {
	view   func(func(*fleet.State))
	finder func() *view.CopyFinder
	now    func() time.Time
	images *intactImages

	mu       sync.Mutex
	copies   *view.CopyFinder
	lookedAt time.Time
	held     map[string]time.Time // by task: the expiry of the approval that had to wait
}

func NewShutdownHold(cluster *consensus.Node, replica *images.Replicator) *ShutdownHold {
	finder := func() *view.CopyFinder { return copyFinder(cluster) }
	return &ShutdownHold{view: cluster.View, finder: finder, now: cluster.Now, held: map[string]time.Time{},
		images: &intactImages{ask: replica.Intact, answers: map[string]*intactAnswer{}}}
}

// HoldsPower reports whether a machine's power request has to wait. Only a restart for a task does, before it has begun.
func (h *ShutdownHold) HoldsPower(m *fleet.Machine) bool {
	r := m.Power.Request
	if r == nil || r.For == "" || r.Action != fleet.PowerCycle || r.Step != fleet.PowerCheck {
		return false
	}
	if m.IsOff() || m.Power.Shutdown != fleet.NoShutdown || m.NextBoot != nil {
		return false
	}
	return h.HoldsTask(m.TaskID)
}

// HoldsTask reports whether the task's machine has to keep running.
func (h *ShutdownHold) HoldsTask(id string) bool {
	var t *fleet.Task
	var m *fleet.Machine
	var needed []fleet.Content
	h.view(func(st *fleet.State) {
		t = st.Task(id)
		if t != nil && t.Open() {
			m, needed = st.Machine(t.MachineID), st.ContentsOf(t)
		}
	})
	if len(needed) == 0 {
		return false
	}
	now := h.now()
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.copies == nil || time.Since(h.lookedAt) > copiesAge {
		h.copies, h.lookedAt = h.finder(), time.Now()
		maps.DeleteFunc(h.held, func(_ string, expiry time.Time) bool { return now.After(expiry.Add(time.Hour)) })
	}
	waits, isUnknown := false, false
	for _, content := range needed {
		intact, known := h.images.lookUp(content.Digest)
		waits = waits || (known && !intact) || h.copies.LocalWait(m, content) != ""
		isUnknown = isUnknown || !known
	}
	if isUnknown && !waits {
		return true // only for a moment, which does not use up the approval
	}
	if t.Approval == nil {
		return waits
	}
	expiry := t.Approval.ExpiresAt
	if waits {
		h.held[id] = expiry
		return true
	}
	// If the wait has used up the approval, it would expire during the restart and leave the server down.
	margin := min(restartTime, expiry.Sub(t.Approval.At)/2)
	return h.held[id].Equal(expiry) && now.Add(margin).After(expiry)
}
