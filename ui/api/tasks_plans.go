package api

import (
	"reflect"
	"sync"
	"time"
	"weak"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// keptPlans bounds the plans remembered; each is shared with the fleet's state
// for as long as that has it too.
const keptPlans = 4096

// planMemory keeps the plans that were shown, so that approving an outdated one can report what
// changed.
type planMemory struct {
	mu     sync.Mutex
	byHash map[string]*wire.Plan
	drafts map[string]reviewedDraft // of those in byHash that a batch would give a new task
	order  []string                 // ring, oldest at next
	next   int
}

func (m *planMemory) remember(hash string, p *wire.Plan) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.byHash == nil {
		m.byHash, m.drafts = map[string]*wire.Plan{}, map[string]reviewedDraft{}
	}
	if m.byHash[hash] != nil {
		return
	}
	m.byHash[hash] = p
	if len(m.order) < keptPlans {
		m.order = append(m.order, hash)
		return
	}
	delete(m.byHash, m.order[m.next])
	delete(m.drafts, m.order[m.next])
	m.order[m.next] = hash
	m.next = (m.next + 1) % keptPlans
}

func (m *planMemory) find(hash string) *wire.Plan {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.byHash[hash]
}

// reviewedDraft is a task of a review, and what it was drafted from. Rules replace values and never change them,
// so a machine or an image is unchanged for as long as the state has the same pointer.
type reviewedDraft struct {
	task    *fleet.Task
	machine weak.Pointer[fleet.Machine]
	image   weak.Pointer[fleet.Image]
}

// rememberDraft is remember for a row of a batch's review.
func (m *planMemory) rememberDraft(st *fleet.State, machine *fleet.Machine, t *fleet.Task) {
	m.remember(t.PlanHash, t.Plan)
	m.mu.Lock()
	defer m.mu.Unlock()
	if t.ID == "" && m.byHash[t.PlanHash] != nil {
		m.drafts[t.PlanHash] = reviewedDraft{t, weak.Make(machine), weak.Make(st.Image(t.Spec.ImageName()))}
	}
}

// draft is State.Draft, except that an approval gets the task of its review while machine, image and request are
// the same. That plan only serves to explain a refusal: the one that is approved is made anew for the log.
func (m *planMemory) draft(st *fleet.State, b fleet.CreateBatch, p fleet.BatchPlan, now time.Time) (*fleet.Task, error) {
	m.mu.Lock()
	seen, wasReviewed := m.drafts[p.PlanHash]
	m.mu.Unlock()
	if wasReviewed && seen.holds(st, b, p) {
		return seen.task, nil
	}
	t, _, err := st.Draft(b, p, now)
	return t, err
}

func (d reviewedDraft) holds(st *fleet.State, b fleet.CreateBatch, p fleet.BatchPlan) bool {
	m := st.Machine(p.MachineID)
	if d.machine != weak.Make(m) || st.OpenTask(m) != nil {
		return false
	}
	if d.task.Restart != b.Restart || d.task.NextBootLife != b.NextBootLife {
		return false
	}
	spec, err := st.DraftSpec(b, p, m)
	isSameProfile := spec.Profile == "" || (st.Profile(spec.Profile) != nil && st.Profile(spec.Profile).Digest == d.task.Plan.Image.Digest)
	return err == nil && isSameProfile && d.image == weak.Make(st.Image(spec.ImageName())) && reflect.DeepEqual(&spec, &d.task.Spec)
}
