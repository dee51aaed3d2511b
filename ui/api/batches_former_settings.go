package api

import (
	"cmp"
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
	var tasks []*fleet.Task
	var correction string
	for i, item := range b.Items {
		m := st.Machine(item.MachineID)
		if m == nil || st.CheckUse(m, actorOf(ctx)) != nil {
			continue
		}
		t := st.Task(m.TaskID)
		switch {
		case t == nil || !present.ShowsSecretsOf(t):
		case t.ID == item.TaskID:
			tasks = append(tasks, t)
		case fleet.BatchResult(b, i) == fleet.UserDataFailed && t.CameUp != nil && !hasFailedUserData(m):
			correction = t.Spec.UserData
		}
	}
	if len(tasks) == 0 {
		return nil
	}
	former := settingsOfTasks(st, tasks, correction)
	// These tasks have run, so only a new request can allow these losses again.
	shared := &former.Settings
	shared.EraseOthers, shared.OldData, shared.AllowUnencrypted, shared.SkipClear = "", "", false, false
	return former
}

// settingsOfTasks returns the request that repeats what the tasks have in common. correction is user data that has
// worked in place of theirs, or "".
func settingsOfTasks(st *fleet.State, tasks []*fleet.Task, correction string) *types.FormerSettings {
	var all []fleet.Settings
	for _, t := range tasks {
		all = append(all, t.Spec.Settings)
	}
	shared, differing := sharedSettings(all)
	if slices.Contains(differing, "network") || slices.Contains(differing, "network_config") {
		differing = append(differing, "network", "network_config") // one replaces the other
	}
	former := &types.FormerSettings{Settings: shared}
	former.OwnSettings = needOwnSettings(st, tasks, differing)
	if !former.OwnSettings && sharePreset(st, tasks) {
		former.Preset = tasks[0].Spec.Preset
	}
	for _, t := range tasks {
		names := t.Spec.Overrides
		if former.OwnSettings {
			_, names = sharedSettings([]fleet.Settings{st.ReinstallSettings(st.Machine(t.MachineID)), t.Spec.Settings})
		}
		for _, name := range names {
			if !slices.Contains(differing, topSetting(name)) {
				former.Overrides = append(former.Overrides, topSetting(name))
			}
		}
	}
	correction = cmp.Or(correctionInPreset(st, tasks), correction)
	if correction != "" && !slices.Contains(differing, "user_data") {
		former.Settings.UserData = correction
		former.Overrides = append(former.Overrides, "user_data")
	}
	slices.Sort(former.Overrides)
	former.Overrides = slices.Compact(former.Overrides)
	return former
}

// sharePreset reports whether all tasks name the same preset, and it still exists.
func sharePreset(st *fleet.State, tasks []*fleet.Task) bool {
	name := tasks[0].Spec.Preset
	return st.Preset(name) != nil && !slices.ContainsFunc(tasks, func(t *fleet.Task) bool { return t.Spec.Preset != name })
}

// needOwnSettings reports whether the tasks are reinstalls that their preset would change in more than the user data.
// differing names the settings that vary among them, such as a static IP.
func needOwnSettings(st *fleet.State, tasks []*fleet.Task, differing []string) bool {
	if !slices.ContainsFunc(tasks, func(t *fleet.Task) bool { return t.Spec.Reinstall != nil }) {
		return false
	}
	if !sharePreset(st, tasks) {
		return true
	}
	for _, t := range tasks {
		for _, name := range differingFromPreset(st, st.Machine(t.MachineID), t.Spec) {
			isSharedOverride := includesSetting(t.Spec.Overrides, name) && !includesSetting(differing, name)
			isCorrectable := name == "user_data" && !includesSetting(differing, name)
			if !isCorrectable && !isSharedOverride {
				return true
			}
		}
	}
	return false
}

// correctionInPreset returns the user data of the tasks' preset, if they have it from there and it has changed since.
// What they added to it stays.
func correctionInPreset(st *fleet.State, tasks []*fleet.Task) string {
	spec := tasks[0].Spec
	if !sharePreset(st, tasks) {
		return ""
	}
	preset := userDataOf(st.Preset(spec.Preset))
	switch {
	case preset.UserData == spec.UserData:
	case !includesSetting(spec.Overrides, "user_data"):
		return preset.UserData
	case preset.ChangedSince(spec.UserData):
		refreshed, _ := preset.Refresh(spec.UserData) // after a conflict, the form starts from the old text
		return refreshed
	}
	return ""
}
