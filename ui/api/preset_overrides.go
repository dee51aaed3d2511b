package api

import (
	"cmp"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
	"github.com/lpmos/lpmos/ui/site"
)

// An override is a setting that an install was given on purpose, instead of its preset's value. It is recorded with
// the install, because it cannot be told from a change of the preset afterwards.

// overrides returns fleet.CreateBatch.Overrides.
func (d *batchDraft) overrides() map[string][]string {
	all := map[string][]string{}
	for _, row := range d.rows {
		if row.task == nil {
			continue
		}
		names := overridesOf(d.state, row.machine, row.task.Spec, d.reinstall && d.preset == "")
		if len(names) > 0 {
			all[row.machine.ID] = names
		}
	}
	return all
}

// overridesOf names the overrides of a new install. ownSettings says that it starts from the machine's own settings.
func overridesOf(st *fleet.State, m *fleet.Machine, sp fleet.Spec, ownSettings bool) []string {
	names := differingFromPreset(st, m, sp)
	saved, isKnown := st.InstalledWith(m)
	if !ownSettings || !isKnown || m.Preset != "" {
		return names
	}
	// Saved settings that merely lag behind the preset remain drift.
	given := slices.Concat(saved.Overrides, differingSettings(saved.Settings, sp.Settings))
	return filterSettings(names, given)
}

// differingFromPreset names the settings that the spec's preset alone would not give the machine now.
func differingFromPreset(st *fleet.State, m *fleet.Machine, sp fleet.Spec) []string {
	preset := st.Preset(sp.Preset)
	if preset == nil {
		return nil
	}
	base := preset.Over(fleet.Settings{SSHKeys: cmp.Or(st.DefaultPreset(), preset).SSHKeys})
	base.Disk = cmp.Or(m.Disk, base.Disk)
	if base.Profile == "" && selectsImage(st, preset, sp.Image) {
		base.Image = sp.Image
	}
	return differingSettings(base, sp.Settings)
}

// selectsImage reports whether a preset, which may have a short image name or none, leads to an image.
func selectsImage(st *fleet.State, preset *fleet.Preset, image string) bool {
	if preset.Image == "" {
		return len(withoutPreparedCopies(st.Images())) == 1
	}
	return preset.Image == image || slices.Contains(imagesMeantIn(st, preset.Image), st.Image(sourceImage(st, image)))
}

// differingSettings leaves out the settings that say how an install goes, and not what it leaves.
func differingSettings(from, to fleet.Settings) (names []string) {
	from.Names = to.Names
	from.EraseOthers = to.EraseOthers
	for _, d := range compareSettings(from, to) {
		top := topSetting(d.Field)
		switch {
		case top == "network" && to.Network == nil: // disabled as a whole
			names = append(names, top)
		case top == "image", top == "profile", slices.Contains(settings.Optional(), top):
			names = append(names, overrideName(d.Field))
		}
	}
	return slices.Compact(names)
}

// splitOverrides separates drift from the differences that overrides explain, and names the settings of the latter.
func splitOverrides(all []site.Difference, overrides []string) (drift []site.Difference, own []string) {
	// A key that the preset lacks still grants access, so it must be found even if it was given on purpose.
	hasExtraKey := slices.ContainsFunc(all, func(d site.Difference) bool { return d.Field == "ssh_keys" && d.To == "" })
	for _, d := range all {
		name := overrideName(d.Field)
		if !includesSetting(overrides, name) || (name == "ssh_keys" && hasExtraKey) {
			drift = append(drift, d)
			continue
		}
		own = append(own, name)
	}
	return drift, slices.Compact(own)
}

func compareSettings(from, to fleet.Settings) []site.Difference {
	return site.Compare(site.Preset{Settings: from}, site.Preset{Settings: to})
}

// topSetting returns data for a field such as data[0].mount.
func topSetting(field string) string {
	name, _, _ := strings.Cut(strings.ReplaceAll(field, "[", "."), ".")
	return name
}

// overrideName returns the part of a field that is overridden as a unit. Network flags amend a preset's network one
// by one, while a network file replaces all of it.
func overrideName(field string) string {
	if field == "network_config" {
		return "network"
	}
	if rest, ok := strings.CutPrefix(field, "network."); ok {
		return "network." + topSetting(rest)
	}
	return topSetting(field)
}

func includesSetting(names []string, name string) bool {
	return slices.Contains(names, name) || slices.Contains(names, topSetting(name))
}

// filterSettings returns the names that wanted includes.
func filterSettings(names, wanted []string) (kept []string) {
	for _, name := range names {
		if includesSetting(wanted, name) {
			kept = append(kept, name)
		}
	}
	return kept
}
