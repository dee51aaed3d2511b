package api

import (
	"bufio"
	"bytes"
	"encoding/json"
	"slices"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
	"github.com/lpmos/lpmos/ui/auth"
)

// SnapshotHead is a snapshot without its machines and tasks.
func (s *Server) SnapshotHead(p *view.Picture) types.Snapshot {
	snap := types.Snapshot{Type: types.FrameSnapshot, Index: p.Index, Time: s.cfg.Now(), Images: []types.Image{}, Nodes: p.Nodes, Stats: s.Count(p), Cluster: s.Cluster()}
	s.cfg.Cluster.View(func(st *fleet.State) {
		for _, b := range st.Batches() {
			snap.Batches = append(snap.Batches, BatchView(st, b))
		}
	})
	use := p.ImageUse()
	for _, img := range p.Images {
		snap.Images = append(snap.Images, view.Image(img, use[img.Name]))
	}
	return snap
}

// WriteSnapshot writes head, with the machines and tasks that keep selects, as one line of JSON. It
// encodes them one at a time, because the whole is 50 MB for 10,000 machines.
func (s *Server) WriteSnapshot(w *bufio.Writer, to auth.Caller, head types.Snapshot, p *view.Picture, keep func(taskID, machineID string) bool) error {
	present := s.PresenterFor(to)
	machines := slices.DeleteFunc(slices.Clone(p.Machines), func(m *fleet.Machine) bool { return !keep(m.TaskID, m.ID) })
	tasks := slices.DeleteFunc(p.SnapshotTasks(), func(t *fleet.Task) bool { return !keep(t.ID, t.MachineID) })
	b, err := json.Marshal(head)
	if err != nil {
		return err
	}
	w.Write(bytes.TrimSuffix(b, []byte("}"))) // a bufio.Writer repeats its first error
	if err := view.WriteArray(w, "machines", machines, func(m *fleet.Machine) any { return present.Machine(m, p.Task(m.TaskID)) }); err != nil {
		return err
	}
	if err := view.WriteArray(w, "tasks", tasks, func(t *fleet.Task) any { return present.Task(t, p.Machine(t.MachineID)) }); err != nil {
		return err
	}
	return w.WriteByte('}')
}
