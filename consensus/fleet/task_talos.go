package fleet

import "github.com/lpmos/lpmos/agent/wire"

// AwaitedTalos returns the task that has written Talos onto the machine, until that has been seen to come up.
func (s *State) AwaitedTalos(m *Machine) *Task {
	if m.Installed == nil || m.Unfinished || m.Installed.Relayed != "" {
		return nil
	}
	t := s.tasks[m.Installed.TaskID]
	if t == nil || t.Status != wire.StatusCompleted || t.CameUp != nil || !s.writesTalos(t) {
		return nil
	}
	return t
}

func (s *State) writesTalos(t *Task) bool {
	if t.Plan == nil {
		return false
	}
	// A plan for an older agent does not name the system.
	img := s.images[t.Plan.Image.Name]
	return t.Plan.FirstBoot.System.Talos() || (img.System().Talos() && img.Digest == t.Plan.Image.Digest)
}
