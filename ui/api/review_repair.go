package api

import (
	"context"
	"slices"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

// repairFields names the settings that can end the refusal of an install. A task's settings are fixed, so an existing
// task has none unless a new task may replace it.
func (row *draftRow) repairFields(st *fleet.State) (fields []string) {
	if row.task == nil || !row.installs() {
		return nil
	}
	if row.task.ID != "" {
		replaceable := st.Replaceable(row.machine)
		if replaceable == nil || replaceable.ID != row.task.ID {
			return nil
		}
	}
	switch {
	case row.refusal() != nil:
		return []string{"settings"} // the planner's message says which
	case row.err != nil:
		return nil
	}
	return slices.Compact(slices.Sorted(slices.Values(row.failures.fields)))
}

// repairFrom returns the settings of the existing tasks that have repair fields. It returns nil if one request cannot
// repeat them all, because the repair would then lose a machine's hostname or other settings.
func (s *Server) repairFrom(ctx context.Context, d *batchDraft) (from *types.FormerSettings) {
	present := s.PresenterFor(auth.CallerOf(ctx))
	d.read(func(st *fleet.State) {
		var tasks []*fleet.Task
		var all []fleet.Settings
		hasHostnames := false
		for _, row := range d.rows {
			if len(row.repairFields(st)) == 0 {
				continue
			}
			if !present.ShowsSecretsOf(row.task) || st.CheckUse(row.machine, actorOf(ctx)) != nil {
				return
			}
			spec := row.task.Spec
			tasks, all = append(tasks, row.task), append(all, spec.Settings)
			hasHostnames = hasHostnames || (spec.Hostname != "" && spec.Hostname != row.machine.Name)
		}
		if len(tasks) == 0 || (len(tasks) > 1 && hasHostnames) {
			return
		}
		if _, differing := sharedSettings(all); len(differing) == 0 {
			from = settingsOfTasks(st, tasks, "")
		}
	})
	return from
}
