package api

import (
	"cmp"
	"context"
	"reflect"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

// sharedOwnSettings returns what an install with own_settings starts from.
func (s *Server) sharedOwnSettings(ctx context.Context, in *struct{ Body types.Selection }) (*struct{ Body types.OwnSettings }, error) {
	machines, err := s.selected(in.Body)
	if err != nil {
		return nil, err
	}
	var all []fleet.Settings
	var v types.OwnSettings
	s.cfg.Cluster.View(func(st *fleet.State) {
		var usable []*fleet.Machine
		for _, m := range machines {
			// The review leaves such a machine out, and its user data is not for the caller.
			if st.CheckUse(m, actorOf(ctx)) != nil {
				continue
			}
			usable = append(usable, m)
			own := st.OwnSettings(m)
			own.Names, own.OldData = "", "" // only a request can rename machines, or have data erased
			all = append(all, own)
		}
		v.Corrects = correctedBatch(st, usable)
		// Only operators may read a preset's user data.
		if len(usable) == 1 && auth.Operator.Met(auth.CallerOf(ctx)) {
			v.WithoutDrift = withoutDrift(st, usable[0])
		}
		v.Preset = sharedPreset(st, usable)
	})
	v.Settings, v.Differing = sharedSettings(all)
	return &struct{ Body types.OwnSettings }{v}, nil
}

// sharedSettings returns the settings that are the same in all, and the JSON names of the others.
func sharedSettings(all []fleet.Settings) (shared fleet.Settings, differing []string) {
	if len(all) == 0 {
		return shared, nil
	}
	shared = all[0]
	for field, value := range reflect.ValueOf(&shared).Elem().Fields() {
		differs := func(other fleet.Settings) bool {
			return !reflect.DeepEqual(value.Interface(), reflect.ValueOf(other).FieldByIndex(field.Index).Interface())
		}
		if slices.ContainsFunc(all, differs) {
			name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
			differing = append(differing, name)
			value.SetZero()
		}
	}
	return shared, differing
}

// completeFromOwnSettings is completeInstall for a request with own_settings.
func (s *Server) completeFromOwnSettings(spec *fleet.Spec, m *fleet.Machine, without []string) error {
	if m == nil {
		return fieldProblem("own_settings", "this machine is not registered yet, so it has no saved settings; omit own_settings")
	}
	err := cmp.Or(spec.CheckWithout(without), checkReinstallWithout(without), s.chooseImage(spec, m))
	if err != nil {
		return err
	}
	batch := fleet.CreateBatch{Settings: spec.Settings, Preset: spec.Preset, Without: without, Reinstall: true, InstallNew: true}
	var own fleet.Spec
	s.cfg.Cluster.View(func(st *fleet.State) {
		if spec.Preset != "" && st.Preset(spec.Preset) == nil {
			err = fieldProblem("preset", noPreset(st, spec.Preset))
			return
		}
		own, err = st.SpecFor(batch, m)
	})
	if err != nil {
		return err
	}
	if spec.Preset == "" {
		own.Names = spec.Names // the machine keeps its name
	}
	spec.Settings, spec.Preset, spec.Reinstall = own.Settings, own.Preset, own.Reinstall
	return s.nameFromPattern(spec, m)
}
