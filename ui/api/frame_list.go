package api

import (
	"slices"

	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

// ListParts returns a function for each part of a snapshot, so that the first can be sent before the
// last is made. Each machine comes with its latest task, and all other tasks come last.
func (s *Server) ListParts(p *view.Picture) (parts []func() view.SnapshotPart) {
	present := s.Presenter()
	present.Brief = true
	present.Plan = nil // the list shows no plans
	sent := 0
	for machines := range slices.Chunk(present.UrgentFirst(p), view.PartRows) {
		sent += len(machines)
		coming := len(p.Machines) - sent
		parts = append(parts, func() view.SnapshotPart {
			part := view.SnapshotPart{Type: types.FrameSnapshotPart, Coming: coming}
			for _, m := range machines {
				t := p.Task(m.TaskID)
				part.Machines = append(part.Machines, view.MachineForList(present.Machine(m, t)))
				if t != nil {
					part.Tasks = append(part.Tasks, view.TaskForList(present.Task(t, m)))
				}
			}
			return part
		})
	}
	for tasks := range slices.Chunk(slices.DeleteFunc(p.SnapshotTasks(), p.IsLatest), view.PartRows) {
		parts = append(parts, func() view.SnapshotPart {
			part := view.SnapshotPart{Type: types.FrameSnapshotPart}
			for _, t := range tasks {
				part.Tasks = append(part.Tasks, view.TaskForList(present.Task(t, p.Machine(t.MachineID))))
			}
			return part
		})
	}
	return parts
}
