package api

import (
	"cmp"
	"context"
	"net/http"
	"reflect"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
	"github.com/lpmos/lpmos/ui/auth"
)

type presetName struct {
	Name string `path:"name" maxLength:"64"`
}

type presetIn struct {
	Name string `path:"name" maxLength:"64"`
	Body types.Preset
}

type presetOut struct{ Body types.Preset }

func (s *Server) presetRoutes() {
	route(s, http.MethodGet, "/presets", 200, auth.Viewer, "List presets", s.listPresets)
	route(s, http.MethodGet, "/presets/{name}", 200, auth.Viewer, "Get a preset", s.getPreset)
	route(s, http.MethodPut, "/presets/{name}", 200, auth.Operator, "Add or replace a preset", s.putPreset)
	route(s, http.MethodDelete, "/presets/{name}", 204, auth.Operator, "Delete a preset", s.deletePreset)
}

// presetFor is what the caller may see of a preset.
func presetFor(ctx context.Context, p fleet.Preset) types.Preset {
	if !auth.Operator.Met(auth.CallerOf(ctx)) {
		p.Settings = view.WithoutSecrets(p.Settings)
		return types.Preset{Preset: p} // a version would confirm a guess at the secrets
	}
	return types.Preset{Preset: p, Version: fleet.VersionOf(&p)}
}

func (s *Server) listPresets(ctx context.Context, _ *nothing) (*struct{ Body types.PresetList }, error) {
	list := types.PresetList{Presets: []types.Preset{}}
	s.cfg.Cluster.View(func(st *fleet.State) {
		for _, p := range st.Presets() {
			v := presetFor(ctx, *p)
			set, _ := completeFromPreset(st, p.Settings, "", nil) // which names no preset
			if err := checkForAnyMachine(st, set); err != nil && auth.Operator.Met(auth.CallerOf(ctx)) {
				v.Problem = err.Error()
			}
			list.Presets = append(list.Presets, v)
		}
	})
	return &struct{ Body types.PresetList }{list}, nil
}

func (s *Server) getPreset(ctx context.Context, in *presetName) (out *presetOut, err error) {
	s.cfg.Cluster.View(func(st *fleet.State) {
		if p := st.Preset(in.Name); p != nil {
			out = &presetOut{presetFor(ctx, *p)}
		} else {
			err = types.NewProblem(http.StatusNotFound, noPreset(st, in.Name))
		}
	})
	return out, err
}

func noPreset(st *fleet.State, name string) string {
	var have []string
	for _, p := range st.Presets() {
		have = append(have, p.Name)
	}
	return "preset " + clip(name) + " not found; available presets: " + cmp.Or(strings.Join(have, ", "), "none")
}

func (s *Server) putPreset(ctx context.Context, in *presetIn) (*presetOut, error) {
	if in.Body.Name != "" && in.Body.Name != in.Name {
		return nil, fieldProblem("name", "the preset name is "+clip(in.Body.Name)+" in the body but "+in.Name+" in the path; omit the name from the body")
	}
	set, err := s.checkSettings(in.Body.Settings)
	if err == nil && set.Source() != "" {
		err = s.resolveSource(new(set))
	}
	if err != nil {
		return nil, s.inSettings("body.", err)
	}
	if reflect.ValueOf(set).IsZero() { // it would blank an existing one
		return nil, types.NewProblem(http.StatusBadRequest, "preset "+in.Name+" would be empty; specify all of its settings, such as an image or SSH keys")
	}
	losesEncryption := s.presetLosesEncryption(in.Name, set.Image)
	// The rule makes the first preset the default, which then applies to installs that do not name it.
	var isFirst bool
	s.cfg.Cluster.View(func(st *fleet.State) { isFirst = len(st.Presets()) == 0 })
	reason := whyNotDefault(set)
	put := fleet.PutPreset{Preset: fleet.Preset{Name: in.Name, Default: in.Body.Default, Settings: set}, DefaultAsGiven: isFirst && reason != ""}
	if _, err := s.proposeIf(ctx, put); err != nil {
		return nil, err
	}
	out, err := s.getPreset(ctx, &presetName{in.Name})
	if err != nil {
		return nil, err
	}
	warnings, err := s.presetWarnings(set)
	out.Body.Warnings = warningTexts(warnings)
	if losesEncryption {
		out.Body.Warnings = append(out.Body.Warnings, "installs with preset "+in.Name+" are no longer encrypted")
	}
	if put.DefaultAsGiven && !out.Body.Default {
		out.Body.Warnings = append(out.Body.Warnings, "preset "+in.Name+" is not the default, because it "+reason+
			"; to use it for installs that specify no preset, run lpmos preset set "+in.Name+" --default")
	}
	return out, err
}

// whyNotDefault says why settings must not apply to every install unasked, or is empty.
func whyNotDefault(set fleet.Settings) string {
	switch {
	case set.UserData != "":
		return "has user data"
	case set.EraseOthers != "":
		return "erases the other disks"
	case len(set.Data) > 0, set.OldData == fleet.EraseData:
		return "can erase data disks"
	case len(set.AlsoDisks) > 0:
		return "erases further disks"
	case set.Mirror:
		return "erases a second disk for the mirror"
	}
	return ""
}

// presetWarnings are the warnings of a review that do not depend on the machine.
func (s *Server) presetWarnings(set fleet.Settings) ([]firstBootWarning, error) {
	set, err := s.withPreset(set, "", nil)
	if err != nil {
		return nil, err
	}
	warnings, err := checkFirstBoot(fleet.SpecOf(set), s.systemOf(fleet.SpecOf(set))).on(nil, "")
	warnings = append(warnings, s.refusalWarnings(set)...)
	// An install may bring keys of its own.
	return slices.DeleteFunc(warnings, func(w firstBootWarning) bool { return w.text == noLogin }), err
}

// refusalWarnings says what would stop every install with the settings. That is no reason to refuse them, because
// the image or the profile can still be replaced.
func (s *Server) refusalWarnings(set fleet.Settings) []firstBootWarning {
	var err error
	s.cfg.Cluster.View(func(st *fleet.State) { err = checkForAnyMachine(st, set) })
	if err == nil {
		return nil
	}
	return []firstBootWarning{{text: "installs with this preset will be refused: " + err.Error()}}
}

func checkForAnyMachine(st *fleet.State, set fleet.Settings) error {
	if set.Profile != "" {
		return cmp.Or(st.CheckInstaller(set.Profile), st.CheckSettings(set, nil))
	}
	if meant := imagesMeantIn(st, set.Image); set.Image != "" && len(meant) == 1 {
		return st.CheckSettings(set, meant[0])
	}
	return nil
}

func (s *Server) deletePreset(ctx context.Context, in *presetName) (*nothing, error) {
	_, err := s.proposeIf(ctx, fleet.DeletePreset{Name: in.Name})
	return nil, err
}

// checkSettings tidies settings, and refuses those that no machine could use.
func (s *Server) checkSettings(set fleet.Settings) (fleet.Settings, error) {
	set, err := tidySettings(set)
	if err := cmp.Or(err, set.Check()); err != nil {
		return set, err
	}
	_, err = firstBoot(set.UserData, set.NetworkConfig)
	return set, err
}

// inSettings moves an error about a field of the settings to where the request has them.
func (s *Server) inSettings(location string, err error) error {
	p := s.problem(err)
	for i, e := range p.Errors {
		p.Errors[i].Location = location + strings.TrimPrefix(e.Location, "body.")
	}
	return p
}

// withPreset fills in settings from the named preset, if any. After that, missing keys are the default
// preset's, and a missing image is the only one in the store.
func (s *Server) withPreset(set fleet.Settings, name string, without []string) (_ fleet.Settings, err error) {
	s.cfg.Cluster.View(func(st *fleet.State) { set, err = completeFromPreset(st, set, name, without) })
	return set, err
}

func completeFromPreset(st *fleet.State, set fleet.Settings, name string, without []string) (_ fleet.Settings, err error) {
	if p := st.Preset(name); p != nil {
		set = set.Over(p.Without(without))
	} else if name != "" {
		err = fieldProblem("preset", noPreset(st, name))
	}
	if p := st.DefaultPreset(); p != nil {
		set = set.Over(fleet.Settings{SSHKeys: p.SSHKeys}.Without(without))
	}
	if images := withoutPreparedCopies(st.Images()); len(images) == 1 && set.Profile == "" {
		set.Image = cmp.Or(set.Image, images[0].Name)
	}
	return set, err
}

// resolveSource refuses settings without a usable image or profile, and gives an image its full name.
func (s *Server) resolveSource(set *fleet.Settings) (err error) {
	if set.Profile != "" {
		s.cfg.Cluster.View(func(st *fleet.State) { err = st.CheckInstaller(set.Profile) })
		return err
	}
	set.Image, err = s.imageNamed(set.Image)
	return err
}

// imageNamed returns the full name of the image that a name means.
func (s *Server) imageNamed(name string) (string, error) {
	sp := fleet.SpecOf(fleet.Settings{Image: name})
	if err := s.chooseImage(&sp, nil); err != nil {
		return "", err
	}
	var have []string
	s.cfg.Cluster.View(func(st *fleet.State) {
		for _, img := range st.Images() {
			have = append(have, img.Name)
		}
	})
	switch {
	case slices.Contains(have, sp.Image):
		return sp.Image, nil
	case len(have) == 0:
		return "", fieldProblem("image", "no image has been imported yet; choose one with lpmos image catalog, or run lpmos image import FILE")
	case name == "":
		return "", fieldProblem("image", "an image is required; available images: "+strings.Join(have, ", "))
	}
	return "", fieldProblem("image", "image "+clip(name)+" not found; available images: "+strings.Join(have, ", "))
}
