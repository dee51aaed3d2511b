package api

import (
	"bufio"
	"bytes"
	"encoding/json"
	"slices"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// newestTasks limits the past tasks in a snapshot, of which there can be very many.
const newestTasks = 200

// SnapshotHead is a snapshot without its machines and tasks.
func (s *Server) SnapshotHead(p *Picture) Snapshot {
	snap := Snapshot{Type: FrameSnapshot, Index: p.Index, Time: s.cfg.Now(), Images: []Image{}, Nodes: p.Nodes, Stats: s.Count(p), Cluster: s.Cluster()}
	s.cfg.Cluster.View(func(st *fleet.State) {
		for _, b := range st.Batches() {
			snap.Batches = append(snap.Batches, BatchView(b))
		}
	})
	use := p.ImageUse()
	for _, img := range p.Images {
		snap.Images = append(snap.Images, ImageView(img, use[img.Name]))
	}
	return snap
}

// WriteSnapshot writes head, with the machines and tasks that keep selects, as one line of JSON. It
// encodes them one at a time, because the whole is 50 MB for 10,000 machines.
func (s *Server) WriteSnapshot(w *bufio.Writer, head Snapshot, p *Picture, keep func(taskID, machineID string) bool) error {
	present := s.Presenter()
	machines := slices.DeleteFunc(slices.Clone(p.Machines), func(m *fleet.Machine) bool { return !keep(m.TaskID, m.ID) })
	tasks := slices.DeleteFunc(p.snapshotTasks(), func(t *fleet.Task) bool { return !keep(t.ID, t.MachineID) })
	b, err := json.Marshal(head)
	if err != nil {
		return err
	}
	w.Write(bytes.TrimSuffix(b, []byte("}"))) // a bufio.Writer repeats its first error
	if err := writeArray(w, "machines", machines, func(m *fleet.Machine) any { return present.Machine(m, p.Task(m.TaskID)) }); err != nil {
		return err
	}
	if err := writeArray(w, "tasks", tasks, func(t *fleet.Task) any { return present.Task(t, p.Machine(t.MachineID)) }); err != nil {
		return err
	}
	return w.WriteByte('}')
}

// writeArray adds a field to an open JSON object.
func writeArray[T any](w *bufio.Writer, name string, items []T, view func(T) any) error {
	w.WriteString(`,"` + name + `":[`)
	for i, item := range items {
		b, err := json.Marshal(view(item))
		if err != nil {
			return err
		}
		if i > 0 {
			w.WriteByte(',')
		}
		if _, err := w.Write(b); err != nil {
			return err
		}
	}
	return w.WriteByte(']')
}

// snapshotTasks are the open tasks, the latest of each machine, and the newest.
func (p *Picture) snapshotTasks() (out []*fleet.Task) {
	for i, t := range p.Tasks {
		if t.Open() || p.isLatest(t) || i >= len(p.Tasks)-newestTasks {
			out = append(out, t)
		}
	}
	return out
}

func (p *Picture) isLatest(t *fleet.Task) bool {
	m := p.Machine(t.MachineID)
	return m != nil && m.TaskID == t.ID
}
