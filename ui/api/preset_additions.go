package api

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
	"github.com/lpmos/lpmos/ui/cloudinit"
)

// An install adds its user data, routes and further networks to those of its preset. A reinstall replaces them,
// because that is how a failure is corrected. Tasks store only the result.

// addToPreset returns the tidy settings of an install's request, with the preset's share in those that add up. The
// preset may be nil.
func addToPreset(asked fleet.Settings, preset *fleet.Preset, without []string) (_ fleet.Settings, err error) {
	if preset == nil {
		return asked, nil
	}
	base := preset.Without(without)
	asked.UserData, err = addUserData(asked.UserData, cloudinit.Preset{Name: preset.Name, UserData: base.UserData})
	if err != nil || asked.NetworkConfig != "" {
		return asked, err
	}
	asked.Network, err = addNetwork(asked.Network, preset.Name, base, without)
	return asked, err
}

func addUserData(own string, preset cloudinit.Preset) (string, error) {
	if own == "" || preset.UserData == "" {
		return own, nil
	}
	// A mistake in the request's own text is reported with the line that its author sees.
	if _, err := firstBoot(own, ""); err != nil {
		return "", err
	}
	sum, err := preset.Add(own)
	if err != nil {
		return "", additionProblem("user_data", "cannot add the user data to preset "+preset.Name+": "+err.Error(), "user-data")
	}
	return sum, nil
}

// addNetwork returns nil if the preset's network applies as it is.
func addNetwork(own *fleet.NetworkForm, preset string, base fleet.Settings, without []string) (*fleet.NetworkForm, error) {
	inherited := base.Network.WithoutParts(without)
	switch {
	case base.NetworkConfig != "" && (own.OnlyAdds() || omitsNetworkPart(without)):
		text := "cannot add or omit routes and networks, because preset " + preset + " has a network configuration file"
		return nil, additionProblem("network", text, "network")
	case own == nil && omitsNetworkPart(without):
		return inherited, nil
	case own == nil || inherited == nil:
		return own, nil
	}
	sum := own.AddedTo(inherited)
	err := sum.Check()
	alone := own.AddedTo(inherited.WithoutParts([]string{settings.Routes, settings.AdditionalNetworks}))
	if err == nil || alone.Check() != nil { // the caller reports a mistake that is the request's own
		return sum, nil
	}
	omit := "additional-networks"
	if own.AddedTo(inherited.WithoutParts([]string{settings.Routes})).Check() == nil {
		omit = "routes"
	}
	return nil, additionProblem("network", "cannot add the network settings to preset "+preset+": "+err.Error(), omit)
}

func additionProblem(field, text, omit string) error {
	p := fieldProblem(field, text+"; to replace the preset's instead, add --without "+omit)
	p.Reason = text
	return p
}

func omitsNetworkPart(without []string) bool {
	return slices.ContainsFunc(settings.NetworkParts(), func(part string) bool { return slices.Contains(without, part) })
}

// checkReinstallWithout refuses the names that the rule of a reinstall would ignore.
func checkReinstallWithout(without []string) error {
	if !omitsNetworkPart(without) {
		return nil
	}
	return fieldProblem("without", "a reinstall cannot omit a part of the network, because its network settings replace "+
		"the saved ones; to remove routes or additional networks, specify --route '' or --network ''")
}

func userDataOf(p *fleet.Preset) cloudinit.Preset {
	return cloudinit.Preset{Name: p.Name, UserData: p.UserData}
}

// droppedFromPresetNotices warns if an install's own settings take the place of the preset's, unless without asks for
// that. The spec needs its Overrides. m may be nil.
func droppedFromPresetNotices(st *fleet.State, m *fleet.Machine, sp fleet.Spec, without []string) (notices []types.Notice) {
	preset := st.Preset(sp.Preset)
	if preset == nil {
		return nil
	}
	var saved fleet.Spec // what a reinstall merely repeats is no loss
	if mayRepeatSettings(m, sp) {
		saved, _ = st.InstalledWith(m)
	}
	base := preset.Without(without)
	if includesSetting(sp.Overrides, "user_data") && sp.UserData != "" && sp.UserData != saved.UserData {
		notices = droppedUserDataNotices(cloudinit.Preset{Name: preset.Name, UserData: base.UserData}, sp)
	}

	overridesNetwork := slices.ContainsFunc(sp.Overrides, func(name string) bool { return topSetting(name) == "network" })
	isRepeated := sp.NetworkConfig == saved.NetworkConfig && reflect.DeepEqual(sp.Network, saved.Network)
	var lost string
	switch {
	case !overridesNetwork || isRepeated:
	case base.NetworkConfig != "" && sp.Network != nil:
		lost = "the network configuration file"
	case !sp.Network.Includes(base.Network.WithoutParts(without)):
		lost = "routes or additional networks"
	}
	if lost == "" {
		return notices
	}
	text := "these network settings replace " + lost + " of preset " + preset.Name
	return append(notices, view.Warnings("Preset's network is replaced", text)...)
}

func droppedUserDataNotices(preset cloudinit.Preset, sp fleet.Spec) []types.Notice {
	const title = "Preset's user data is replaced"
	var names []string
	for _, f := range preset.MissingFrom(sp.UserData) {
		names = append(names, cmp.Or(f.Name, "the user data"))
	}
	if len(names) == 0 {
		return nil
	}
	text := fmt.Sprintf("this user data replaces %s of preset %s", strings.Join(names, ", "), preset.Name)
	switch {
	case cloudinit.IsSingleFile(sp.UserData) || cloudinit.IsSingleFile(preset.UserData):
		return view.Warnings(title, text+", because Ignition and Talos take only one file")
	case sp.Reinstall != nil:
		return []types.Notice{flagWarning(title, text, "to keep both, repeat --user-data for each file", "")}
	}
	return view.Warnings(title, text)
}

// droppedNotices is droppedFromPresetNotices for a row, whose task may be new.
func (d *batchDraft) droppedNotices(st *fleet.State, row *draftRow) []types.Notice {
	sp := row.task.Spec
	if row.task.ID == "" && row.machine != nil {
		sp.Overrides = overridesOf(st, row.machine, sp, d.reinstall && d.preset == "")
	}
	return droppedFromPresetNotices(st, row.machine, sp, d.without)
}
