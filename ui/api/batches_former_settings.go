package api

import (
	"context"
	"slices"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

// formerSettings returns what the tasks of a finished batch have in common, or nil.
func (s *Server) formerSettings(ctx context.Context, st *fleet.State, b *fleet.Batch) *types.FormerSettings {
	if b.FinishedAt.IsZero() || b.Erase != "" {
		return nil
	}
	present := s.PresenterFor(auth.CallerOf(ctx))
	var all []fleet.Settings
	var presets, overrides []string
	for _, item := range b.Items {
		m := st.Machine(item.MachineID)
		if m == nil || m.TaskID != item.TaskID || st.CheckUse(m, actorOf(ctx)) != nil {
			continue
		}
		t := st.Task(item.TaskID)
		if t == nil || !present.ShowsSecretsOf(t) {
			continue
		}
		all = append(all, t.Spec.Settings)
		presets = append(presets, t.Spec.Preset)
		for _, name := range t.Spec.Overrides {
			overrides = append(overrides, topSetting(name))
		}
	}
	if len(all) == 0 {
		return nil
	}
	shared, differing := sharedSettings(all)
	// Only a new request can allow these losses.
	shared.EraseOthers, shared.OldData, shared.AllowUnencrypted = "", "", false
	shared.SkipClear = false
	former := &types.FormerSettings{Settings: shared}
	if len(slices.Compact(presets)) == 1 && st.Preset(presets[0]) != nil {
		slices.Sort(overrides)
		former.Preset = presets[0]
		former.Overrides = slices.DeleteFunc(slices.Compact(overrides), func(name string) bool { return slices.Contains(differing, name) })
	}
	return former
}
