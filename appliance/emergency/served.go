package emergency

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/lpmos/lpmos/agent/plain/atomicfile"
	"github.com/lpmos/lpmos/agent/plain/jsonsum"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// servedTasks records the open tasks for which this node may have signed a grant, or booted the agent while queued.
type servedTasks struct {
	NodeID string          `json:"node_id"` // empty until the record is complete
	Epoch  uint64          `json:"epoch"`
	Index  uint64          `json:"index"` // of the log; an older state may not show that a task has started
	Tasks  map[string]bool `json:"tasks"`
}

// readServed returns an incomplete record if the file is missing or damaged.
func readServed(dir string) (record *servedTasks) {
	text, err := os.ReadFile(filepath.Join(dir, servedFile))
	if err != nil || !jsonsum.Has(text) || jsonsum.Unmarshal(text, &record) != nil {
		return &servedTasks{}
	}
	return record
}

// isComplete is also false after a restore, and on a replaced node.
func (r *servedTasks) isComplete(nodeID string, s *fleet.State) bool {
	return s.Cluster() != nil && r.NodeID == nodeID && r.Epoch == s.Cluster().Epoch && r.Index <= s.Index()
}

// completeServed starts the record, in which every task that is already open counts as served. It waits for the end
// of an upgrade, after which no release that signs grants without recording them can run here again.
func (a *Access) completeServed(ctx context.Context) {
	first := servedTasks{NodeID: a.cfg.Node.ID()}
	a.cfg.Node.View(func(s *fleet.State) {
		if !s.AwaitsUpgrade() && s.Cluster() != nil && !a.served.Load().isComplete(first.NodeID, s) {
			first.Epoch = s.Cluster().Epoch
		}
	})
	if first.Epoch != 0 && a.cfg.Node.Verify(ctx) == nil {
		a.servedMu.Lock()
		defer a.servedMu.Unlock()
		_ = a.storeServed(first, func(*fleet.Task) bool { return true }) // the next tick tries again
	}
}

// NoteServed has to succeed before a grant for the task is signed.
func (a *Access) NoteServed(taskID string) error {
	a.servedMu.Lock()
	defer a.servedMu.Unlock()
	old := a.served.Load()
	if old.Tasks[taskID] {
		return nil
	}
	// The others that are ready for a grant are added too, so that a whole batch costs one write.
	return a.storeServed(*old, func(t *fleet.Task) bool {
		isReady := t.Status == wire.StatusApproved && !t.WaitsForTurn && !t.InAdvance
		return t.ID == taskID || old.Tasks[t.ID] || isReady
	})
}

// storeServed records the open tasks that match. If the disk is full, it deletes the outdated file instead, so that
// installs continue. a.servedMu is held.
func (a *Access) storeServed(next servedTasks, matches func(*fleet.Task) bool) error {
	next.Tasks = map[string]bool{}
	a.cfg.Node.View(func(s *fleet.State) {
		next.Index = max(next.Index, s.Index())
		for _, t := range s.CurrentTasks() {
			if t.Open() && matches(t) {
				next.Tasks[t.ID] = true
			}
		}
	})
	path := filepath.Join(a.journal.dir, servedFile)
	text, err := jsonsum.Marshal(next)
	if err != nil || writeDurably(path, text) != nil {
		err = cmp.Or(os.Remove(path), atomicfile.SyncDir(a.journal.dir))
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	a.served.Store(&next)
	return nil
}
