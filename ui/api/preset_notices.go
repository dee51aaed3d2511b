package api

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

// ignoredPresetNotices warns if an install does not use the preset in the machine's record.
func ignoredPresetNotices(st *fleet.State, m *fleet.Machine, sp fleet.Spec) []types.Notice {
	if m.Preset == "" || m.Preset == sp.Preset {
		return nil
	}
	title := "Assigned preset " + m.Preset + " is ignored"
	text := "this install ignores the machine's assigned preset " + m.Preset
	if st.Preset(m.Preset) == nil {
		return view.Warnings(title, text+", which does not exist")
	}
	return []types.Notice{flagWarning(title, text, "to use that preset, specify --preset "+m.Preset, m.Preset)}
}

// flagWarning is a warning whose advice only applies to the CLI. preset is "" unless choosing it resolves the warning.
func flagWarning(title, text, advice, preset string) types.Notice {
	return types.Notice{Level: types.NoticeWarning, Title: title, Text: text + "; " + advice, Brief: text, Preset: preset}
}

// replacedByPresetNotices warns if a preset changes the machine's OS, or replaces overrides of the last install.
// What the request itself overrides needs no warning.
func replacedByPresetNotices(st *fleet.State, m *fleet.Machine, sp fleet.Spec) (notices []types.Notice) {
	if m.Installed == nil || st.Preset(sp.Preset) == nil {
		return nil
	}
	requested := differingFromPreset(st, m, sp)
	isRequested := slices.Contains(requested, "image") || slices.Contains(requested, "profile")
	if sourceImage(st, sp.ImageName()) != sourceImage(st, m.Installed.Image) && !isRequested {
		was := fleet.Settings{Image: m.Installed.Image, Profile: m.Installed.Profile}
		text := fmt.Sprintf("this install changes the OS from %s to %s, which preset %s uses", sourceText(was), sp.ImageName(), sp.Preset)
		notices = append(notices, flagWarning("OS will change to "+sp.ImageName(), text, "to keep the OS, specify --"+sourceText(was), ""))
	}
	saved, _ := st.InstalledWith(m)
	if saved.Preset == "" { // then every setting was given on purpose
		saved.Overrides = differingSettings(fleet.Settings{}, saved.Settings)
	}
	var replaced []string
	for _, d := range compareSettings(saved.Settings, sp.Settings) {
		name := overrideName(d.Field)
		switch {
		case name == "image", name == "profile", name == "disk" && sp.Disk == "": // the plan shows the disk
		case name == "user_data" && sp.UserData == "", name == "ssh_keys" && len(saved.SSHKeys) > 0: // view.Losses has these
		case includesSetting(saved.Overrides, name) && !includesSetting(requested, name):
			replaced = append(replaced, name)
		}
	}
	if len(replaced) == 0 {
		return notices
	}
	text := fmt.Sprintf("preset %s replaces the machine's own %s; specify these settings again to keep them",
		sp.Preset, strings.Join(slices.Compact(replaced), ", "))
	return append(notices, view.Warnings("Preset replaces the machine's own settings", text)...)
}
