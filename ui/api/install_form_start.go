package api

import (
	"cmp"
	"context"
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

// A form that continues earlier work opens with edits. The user sees them, and can undo them.

// formerOf returns the settings that an install takes up, and the batch that it corrects. Either may be nil.
func (s *Server) formerOf(ctx context.Context, st *fleet.State, machines []*fleet.Machine, start types.FormStart) (*types.FormerSettings, *types.CorrectedBatch) {
	corrects := correctedBatch(st, machines)
	if start.After != "" {
		corrects = &types.CorrectedBatch{ID: start.After, KeepsSettings: true}
	}
	former := start.Repair
	// Only operators may read a preset's user data.
	if former == nil && start.Updates && len(machines) == 1 && auth.Operator.Met(auth.CallerOf(ctx)) {
		former = withoutDrift(st, machines[0])
	}
	if former == nil && corrects != nil && corrects.KeepsSettings && st.Batch(corrects.ID) != nil {
		former = s.formerSettings(ctx, st, st.Batch(corrects.ID))
	}
	return former, corrects
}

func startOfForm(st *fleet.State, machines []*fleet.Machine, form types.InstallForm, start types.FormStart, former *types.FormerSettings) fleet.Settings {
	set := form.Settings
	var last *fleet.Task
	if len(machines) == 1 {
		last = st.Task(machines[0].TaskID)
	}
	var hostname string
	if last != nil && last.Status != wire.StatusCompleted { // after a finished one, the machine may have been renamed
		hostname = last.Spec.Hostname
		set.Names = cmp.Or(hostname, set.Names)
		if len(set.SSHKeys) == 0 && last.Spec.Preset == "" && !form.OwnSettings { // they were typed
			set.SSHKeys = last.Spec.SSHKeys
		}
	}
	if t := waitingTaskOfAll(st, machines); t != nil { // one that cannot be replaced joins the batch only with its own OS
		set = osOf(t.Spec.Settings).Over(set)
	}
	switch {
	case former == nil:
	case start.Repair != nil:
		set = repairedSettings(former.Settings, set)
		set.Names = cmp.Or(set.Names, hostname)
	case former.Preset == "" && !former.OwnSettings:
		set = former.Settings.Over(set)
	default:
		set = withOverrides(set, *former)
	}
	set = fleet.Settings{Profile: start.Profile}.Over(set)
	if set.Source() == "" && !slices.Contains(form.Differing, "image") && !slices.Contains(form.Differing, "profile") {
		set = lastUsedOS(st, last).Over(set)
	}
	if slices.Contains(form.Fixed, "disk") {
		set.Disk = form.Settings.Disk
	}
	return set
}

func osOf(set fleet.Settings) fleet.Settings {
	return fleet.Settings{Image: set.Image, Profile: set.Profile}
}

// waitingTaskOfAll returns the first machine's task if each has one that waits for an approval, and else nil.
func waitingTaskOfAll(st *fleet.State, machines []*fleet.Machine) (first *fleet.Task) {
	for _, m := range machines {
		t := st.Task(m.TaskID)
		if t == nil || !slices.Contains(t.Actions(), "approve") {
			return nil
		}
		first = cmp.Or(first, t)
	}
	return first
}

// repairedSettings has nothing that the waiting tasks lack, apart from SSH keys and an OS.
func repairedSettings(waiting, base fleet.Settings) fleet.Settings {
	missing := osOf(base)
	missing.SSHKeys = base.SSHKeys
	if base.OldData != "" { // it cannot be disabled
		missing.OldData = fleet.KeepData
	}
	return waiting.Over(missing)
}

// withOverrides gives the overridden settings their former values, even empty ones.
func withOverrides(set fleet.Settings, former types.FormerSettings) fleet.Settings {
	for name, value := range settingsByName(&set) {
		if slices.Contains(former.Overrides, overrideName(name)) && name != "image" && name != "profile" {
			value.Set(settingNamed(&former.Settings, name))
		}
	}
	if slices.Contains(former.Overrides, "image") || slices.Contains(former.Overrides, "profile") {
		os := osOf(former.Settings)
		os.AlsoDisks = former.Settings.AlsoDisks
		set = os.Over(set)
	}
	return set
}

// lastUsedOS suggests the OS of a machine's last task, which may be nil, or else the image of the newest batch.
func lastUsedOS(st *fleet.State, last *fleet.Task) fleet.Settings {
	if last != nil && (st.Image(last.Spec.Image) != nil || st.Profile(last.Spec.Profile) != nil) {
		return osOf(last.Spec.Settings)
	}
	var newest *fleet.Batch
	for _, b := range st.Batches() {
		if st.Image(b.Image) != nil && (newest == nil || b.CreatedAt.After(newest.CreatedAt)) {
			newest = b
		}
	}
	if newest == nil {
		return fleet.Settings{}
	}
	return fleet.Settings{Image: newest.Image}
}
