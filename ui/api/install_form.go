package api

import (
	"cmp"
	"context"
	"iter"
	"reflect"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// A form shows what an install would apply if its request changed nothing, so that no client has to repeat the rules of
// presets and saved settings. The client sends back only what its user has edited or cleared.

const fromRecord = "the machine record"

func (s *Server) installForm(ctx context.Context, in *struct{ Body types.InstallFormRequest }) (*struct{ Body types.InstallForm }, error) {
	machines, err := s.selected(in.Body.Selection)
	if err != nil {
		return nil, err
	}
	var st *fleet.State
	s.cfg.Cluster.View(func(live *fleet.State) { st = live.Clone() })
	// The review leaves such a machine out, and its user data is not for the caller.
	machines = slices.DeleteFunc(machines, func(m *fleet.Machine) bool { return st.CheckUse(m, actorOf(ctx)) != nil })
	preset, start := in.Body.Preset, in.Body.Start
	var former *types.FormerSettings
	var corrects *types.CorrectedBatch
	if start != nil {
		former, corrects = s.formerOf(ctx, st, machines, *start)
	}
	if former != nil {
		preset = cmp.Or(preset, former.Preset)
	}
	if preset != "" && st.Preset(preset) == nil {
		return nil, fieldProblem("preset", noPreset(st, preset))
	}
	v := formOf(st, machines, preset)
	if start != nil {
		v.Start, v.Corrects = new(startOfForm(st, machines, v, *start, former)), corrects
	}
	return &struct{ Body types.InstallForm }{v}, nil
}

func formOf(st *fleet.State, machines []*fleet.Machine, preset string) types.InstallForm {
	v := types.InstallForm{Preset: preset}
	v.OwnSettings = slices.ContainsFunc(machines, st.HasOwnSettings)
	if defaultPreset := st.DefaultPreset(); !v.OwnSettings && defaultPreset != nil {
		v.Preset = cmp.Or(preset, defaultPreset.Name)
	}
	var all []fleet.Settings
	sources := map[string]string{}
	for _, m := range machines {
		set, sourceOf := startingSettings(st, m, v)
		for name, value := range settingsByName(&set) {
			if value.IsZero() {
				continue
			}
			if earlier := sources[name]; earlier == "" || earlier == sourceOf(name) {
				sources[name] = sourceOf(name)
			} else {
				sources[name] = "each machine's own settings"
			}
		}
		all = append(all, set)
	}
	v.Settings, v.Differing = sharedSettings(all)
	for name := range settingsByName(&v.Settings) {
		text := sources[name]
		if text == "" || slices.Contains(v.Differing, name) {
			continue
		}
		if text == fromRecord {
			v.Fixed = append(v.Fixed, name)
		}
		at := slices.IndexFunc(v.Sources, func(source types.SettingSource) bool { return source.Text == text })
		if at < 0 {
			at = len(v.Sources)
			v.Sources = append(v.Sources, types.SettingSource{Text: text})
		}
		v.Sources[at].Settings = append(v.Sources[at].Settings, name)
	}
	v.OwnPreset = sharedPreset(st, machines)
	v.SourcePreset = cmp.Or(v.Preset, v.OwnPreset)
	return v
}

func usesSavedSettings(st *fleet.State, m *fleet.Machine, preset string) bool {
	_, hasSaved := st.InstalledWith(m)
	return hasSaved && preset == "" && m.Preset == ""
}

// startingSettings returns what draftNew gives a machine for a request with only the form's preset and own_settings.
func startingSettings(st *fleet.State, m *fleet.Machine, form types.InstallForm) (_ fleet.Settings, sourceOf func(name string) string) {
	set, _ := completeFromPreset(st, fleet.Settings{}, form.Preset, nil) // the preset exists
	preset := st.Preset(form.Preset)
	if form.OwnSettings {
		own := st.OwnSpec(m, form.Preset)
		own.Names, own.OldData = "", "" // only a request can rename machines, or have data erased
		if preset != nil {
			own.Names = set.Names
		}
		if preset != nil && preset.Source() == "" { // the only image comes before the machine's installer
			own.Settings = fleet.Settings{Image: set.Image}.Over(own.Settings)
		}
		set, preset = own.Settings, st.Preset(own.Preset)
	}
	isSaved := form.OwnSettings && usesSavedSettings(st, m, form.Preset)
	if isSaved && m.Installed != nil {
		set.Disk = "" // the OS stays on its disk, however that was once chosen
	}
	set.Disk = cmp.Or(m.Disk, set.Disk)
	return set, func(name string) string {
		switch {
		case name == "disk" && m.Disk != "":
			return fromRecord
		case isSaved && m.IsUninstalledSpare():
			return "the replaced server"
		case isSaved:
			return "the last install"
		case preset != nil && !settingNamed(&preset.Settings, name).IsZero():
			return "preset " + preset.Name
		case name == "ssh_keys":
			return "the default preset " + st.DefaultPreset().Name
		case m.Installed != nil:
			return "the last install"
		}
		return ""
	}
}

// sharedPreset returns the preset that all machines have their own settings from, or "".
func sharedPreset(st *fleet.State, machines []*fleet.Machine) string {
	var presets []string
	for _, m := range machines {
		saved, _ := st.InstalledWith(m)
		presets = append(presets, cmp.Or(m.Preset, saved.Preset))
	}
	presets = slices.Compact(presets)
	if len(presets) != 1 || st.Preset(presets[0]) == nil {
		return ""
	}
	return presets[0]
}

// settingsByName yields each setting under its JSON name.
func settingsByName(set *fleet.Settings) iter.Seq2[string, reflect.Value] {
	return func(yield func(string, reflect.Value) bool) {
		for field, value := range reflect.ValueOf(set).Elem().Fields() {
			name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
			if !yield(name, value) {
				return
			}
		}
	}
}

// settingNamed needs the JSON name of a setting.
func settingNamed(set *fleet.Settings, wanted string) reflect.Value {
	for name, value := range settingsByName(set) {
		if name == wanted {
			return value
		}
	}
	return reflect.Value{}
}
