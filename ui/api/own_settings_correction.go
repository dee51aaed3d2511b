package api

import (
	"math"
	"slices"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// correctedBatch returns the batch whose work a new install of the machines would take up, or nil. Of several, it
// returns the one that takes the fewest machines down at a time.
func correctedBatch(st *fleet.State, machines []*fleet.Machine) *types.CorrectedBatch {
	var strictest *fleet.Batch
	for _, m := range machines {
		b := batchOfTask(st, m)
		if b == nil || (isInstalledByTask(m) && !hasFailedUserData(m)) {
			continue
		}
		if strictest == nil || machinesAtATime(b) < machinesAtATime(strictest) {
			strictest = b
		}
	}
	if strictest == nil {
		return nil
	}
	keepsSettings := needsFormerSettings(st, strictest, machines)
	if !keepsSettings && strictest.Roll == nil {
		return nil
	}
	return &types.CorrectedBatch{ID: strictest.ID, KeepsSettings: keepsSettings}
}

// batchOfTask returns nil unless the machine's task is an install of a batch.
func batchOfTask(st *fleet.State, m *fleet.Machine) *fleet.Batch {
	t := st.Task(m.TaskID)
	if t == nil || t.Spec.OnlyErases() {
		return nil
	}
	return st.Batch(t.BatchID)
}

func isInstalledByTask(m *fleet.Machine) bool {
	return m.Installed != nil && m.Installed.TaskID == m.TaskID
}

func machinesAtATime(b *fleet.Batch) int {
	if b.Roll == nil {
		return math.MaxInt
	}
	return b.Roll.AtATime
}

// needsFormerSettings reports whether the batch's user data has failed, and some of the machines never got its
// settings. It is false if a machine was not in the batch, because those settings were not meant for it.
func needsFormerSettings(st *fleet.State, b *fleet.Batch, machines []*fleet.Machine) bool {
	hasFailed := false
	members := map[string]bool{}
	for place, item := range b.Items {
		members[item.MachineID] = true
		hasFailed = hasFailed || hasUnacceptedFailure(st, b, place)
	}
	isOutsider := func(m *fleet.Machine) bool { return !members[m.ID] }
	wasSpared := func(m *fleet.Machine) bool { return batchOfTask(st, m) == b && !isInstalledByTask(m) }
	return hasFailed && !b.FinishedAt.IsZero() && slices.ContainsFunc(machines, wasSpared) && !slices.ContainsFunc(machines, isOutsider)
}

// withoutDrift returns the current preset of a drifted machine, with what its last install overrode or added. It
// returns nil if the machine has not drifted.
func withoutDrift(st *fleet.State, m *fleet.Machine) *types.FormerSettings {
	if m.Installed == nil || isHolders(m) {
		return nil
	}
	drift := driftOf(st, *m)
	if len(drift.Fields) == 0 {
		return nil
	}
	preset := st.Preset(drift.Preset)
	updated := &types.FormerSettings{Preset: preset.Name, Settings: st.OwnSettings(m)}
	updated.Settings.EraseOthers, updated.Settings.OldData = "", "" // only a new request can allow these losses
	for _, name := range drift.Overrides {
		updated.Overrides = append(updated.Overrides, topSetting(name))
	}
	if preset.Image == "" {
		updated.Overrides = append(updated.Overrides, "image")
	}
	slices.Sort(updated.Overrides)
	updated.Overrides = slices.Compact(updated.Overrides)
	if current := userDataOf(preset); current.ChangedSince(updated.Settings.UserData) {
		// After a conflict, the form starts from the old text, and the review warns that it replaces the preset's.
		if refreshed, err := current.Refresh(updated.Settings.UserData); err == nil {
			updated.Settings.UserData = refreshed
		}
	}
	return updated
}
