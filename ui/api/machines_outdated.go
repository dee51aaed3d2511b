package api

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
	"github.com/lpmos/lpmos/ui/site"
)

// outdated says how a machine's OS lags behind its image and its preset. It names settings without their values,
// which could be mistaken for those that are installed.
func (s *Server) outdated(m *fleet.Machine, brief bool) (o types.Outdated) {
	profile, _ := installedProfile(m)
	if m.Installed == nil && profile == "" {
		return o
	}
	var drift types.SiteDrift
	s.cfg.Cluster.View(func(st *fleet.State) {
		if runsOlderProfile(m, st.Profile(profile)) {
			o.OldImage = "profile " + profile + " has changed since the install; reinstall to use its current files"
		}
		if m.Installed == nil {
			return
		}
		o.OldImage = cmp.Or(o.OldImage, outdatedCopy(st, m.Installed.Image))
		if runsOlderBuild(m, st.Image(m.Installed.Image)) {
			o.OldImage = "image " + m.Installed.Image + " has a newer build; reinstall to use it"
		}
		if !isHolders(m) {
			drift = driftOf(st, *m)
		}
	})
	var names []string
	for _, d := range drift.Fields {
		names = append(names, topSetting(d.Field))
	}
	if len(names) > 0 {
		o.DriftPreset = drift.Preset
		o.Drift = fmt.Sprintf("the installed settings differ from preset %s in %s", drift.Preset, strings.Join(slices.Compact(names), ", "))
		if !brief {
			o.Drift += "; " + driftAdvice(drift)
		} else if len(drift.Overrides) > 0 {
			o.Drift += "; the machine also has its own " + strings.Join(drift.Overrides, ", ")
		}
	}
	return o
}

// runsOlderBuild reports whether an image, which may be nil, was replaced since the machine was installed with it.
func runsOlderBuild(m *fleet.Machine, img *fleet.Image) bool {
	return m.Installed != nil && img != nil && img.Name == m.Installed.Image && img.Digest != m.Installed.Digest
}

// installedProfile returns the profile that installed the machine's OS, and its digest at that time. They may be empty.
func installedProfile(m *fleet.Machine) (name, digest string) {
	switch {
	case m.Installed != nil:
		return m.Installed.Profile, m.Installed.Digest
	case m.LastBoot != nil && m.LastBoot.Erases: // its OS does not report
		return m.LastBoot.Profile, m.LastBoot.Digest
	}
	return "", ""
}

// runsOlderProfile is runsOlderBuild for a profile, whose files, arguments or answer files may have changed.
func runsOlderProfile(m *fleet.Machine, p *fleet.Profile) bool {
	name, digest := installedProfile(m)
	return p != nil && p.Name == name && p.Digest != digest
}

// driftAdvice recommends --preset only if that loses nothing that was given on purpose.
func driftAdvice(drift types.SiteDrift) string {
	if len(drift.Overrides) == 0 {
		return "to use the preset's current settings, reinstall with --preset " + drift.Preset
	}
	how := "only the changed settings"
	if !slices.ContainsFunc(drift.Fields, func(d site.Difference) bool { return d.Field != "ssh_keys" }) {
		how = "the preset's keys in --ssh-keys"
	}
	return fmt.Sprintf("reinstall with %s, because the whole preset would replace the machine's own %s",
		how, strings.Join(drift.Overrides, ", "))
}

// settingsNotices are what a review says about the settings of an install. m may be nil.
func settingsNotices(st *fleet.State, m *fleet.Machine, sp fleet.Spec, presetIsNamed bool) (notices []types.Notice) {
	if mayRepeatSettings(m, sp) && !sp.OnlyErases() {
		if !presetIsNamed && m.Preset == "" {
			notices = savedSettingsNotices(st, m, sp)
		}
		if text := outdatedCopy(st, sp.Image); text != "" {
			notices = append(notices, view.Warnings("Prepared image is outdated", text)...)
		}
		if runsOlderBuild(m, st.Image(sp.Image)) {
			text := "this reinstall uses a newer build of image " + sp.Image + " than the installed one"
			notices = append(notices, view.Notices(types.NoticeRoutine, "Image has a newer build", text)...)
		}
		if runsOlderProfile(m, st.Profile(sp.Profile)) {
			text := "this reinstall uses a newer version of profile " + sp.Profile + " than the last install"
			notices = append(notices, view.Notices(types.NoticeRoutine, "Profile has changed", text)...)
		}
	}
	if m != nil && !sp.OnlyErases() {
		notices = slices.Concat(ignoredPresetNotices(st, m, sp), replacedByPresetNotices(st, m, sp), notices)
	}
	return slices.Concat(notices, view.OverrideNotices(m, sp.Network), view.NTPNotices(st, m, sp.Settings),
		view.LossNotices(st, m, sp.Settings))
}

// savedSettingsNotices compares the saved settings that a reinstall uses with the preset that they came from.
func savedSettingsNotices(st *fleet.State, m *fleet.Machine, sp fleet.Spec) (notices []types.Notice) {
	const title, maxText = "Saved settings differ from the preset", 1000
	saved, _ := st.InstalledWith(m)
	switch {
	case sp.Preset == "" || sp.Preset != saved.Preset:
		return nil
	case st.Preset(sp.Preset) == nil:
		return view.Warnings(title, "preset "+sp.Preset+" was deleted; this reinstall uses the settings saved at the last install")
	}
	requested := compareSettings(saved.Settings, sp.Settings)
	drift := driftOf(st, *m)
	var others, names []string
	for _, d := range drift.Fields {
		switch {
		case slices.ContainsFunc(requested, func(r site.Difference) bool { return r.Field == d.Field }):
		case d.Field == "ssh_keys" && d.To == "":
			text := fmt.Sprintf("this reinstall restores SSH key %s, which is not in preset %s", d.From, sp.Preset)
			notices = append(notices, flagWarning("Restores an SSH key that is not in the preset", text, driftAdvice(drift), sp.Preset))
		case d.Field == "ssh_keys" && d.From == "":
			others = append(others, "SSH key "+d.To+" is missing")
			names = append(names, d.Field)
		default:
			others = append(others, fmt.Sprintf("%s is %s instead of %s", d.Field, cmp.Or(d.From, "unset"), cmp.Or(d.To, "unset")))
			names = append(names, topSetting(d.Field))
		}
	}
	if len(others) == 0 {
		return notices
	}
	text := "this reinstall uses the saved settings, which differ from preset " + sp.Preset
	notice := flagWarning(title, text+": "+plain.Clip(strings.Join(others, "; "), maxText), driftAdvice(drift), sp.Preset)
	notice.Brief = text + " in " + strings.Join(slices.Compact(names), ", ") // the form shows the values
	return append(notices, notice)
}
