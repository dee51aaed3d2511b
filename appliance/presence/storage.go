package presence

import (
	"context"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// storageOverdue allows for three missed hourly reports.
const storageOverdue = 3*time.Hour + 5*time.Minute

// StorageWatcher records which running systems have stopped reporting their disks. Every node keeps the time, so that
// a new leader need not start again.
type StorageWatcher struct {
	Cluster interface {
		View(func(*fleet.State))
		Propose(context.Context, fleet.Body) (any, error)
		Leads() bool
		Now() time.Time
	}
	Quorum     func() bool
	LastReport func(machineID string) time.Time

	expectedSince map[string]time.Time // by task
}

// Run watches until ctx ends.
func (w *StorageWatcher) Run(ctx context.Context) error {
	for plain.Sleep(ctx, 5*time.Second) == nil {
		var machines []*fleet.Machine
		hasQuorum := w.Quorum() // without it, reports are refused
		w.Cluster.View(func(st *fleet.State) {
			if hasQuorum {
				machines = st.Machines()
			}
		})
		for changes := range slices.Chunk(w.changes(machines, w.Cluster.Now()), 500) {
			if w.Cluster.Leads() {
				_, _ = w.Cluster.Propose(ctx, fleet.NotePresence{Systems: changes}) // the next round finds the same difference
			}
		}
	}
	return nil
}

func (w *StorageWatcher) changes(machines []*fleet.Machine, now time.Time) (changes []fleet.Presence) {
	before := w.expectedSince
	w.expectedSince = map[string]time.Time{}
	for _, m := range machines {
		if m.Storage() == nil {
			continue
		}
		task := m.Installed.TaskID
		since, isKnown := before[task]
		if !isKnown {
			since = now
		}
		if fleet.ShouldReportStorage(m) {
			w.expectedSince[task] = since
		}
		isSilent := now.Sub(w.LastReport(m.ID)) > storageOverdue
		isOverdue := isSilent && (m.Installed.StorageOverdue || now.Sub(since) > storageOverdue)
		if isOverdue != m.Installed.StorageOverdue {
			changes = append(changes, fleet.Presence{MachineID: m.ID, TaskID: task, StorageOverdue: &isOverdue})
		}
	}
	return changes
}
