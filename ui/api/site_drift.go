package api

import (
	"cmp"
	"slices"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/site"
)

func drifted(st *fleet.State) []types.SiteDrift {
	all := []types.SiteDrift{}
	for _, m := range st.Machines() {
		if m.Installed == nil || isHolders(m) {
			continue
		}
		drift := driftOf(st, *m)
		if image := imageOfPreset(st, st.Preset(drift.Preset)); runsOlderBuild(m, image) {
			drift.Fields = append(drift.Fields, site.Difference{Field: "image", From: image.Name, To: "(different build)"})
		} else if image != nil && settings.IsOutdatedCopy(m.Installed.Image, image.Name, image.Digest) {
			drift.Fields = append(drift.Fields, site.Difference{Field: "image", From: image.Name, To: "(different build)"})
			drift.Command += " --prepare"
		}
		if preset := st.Preset(drift.Preset); preset != nil && runsOlderProfile(m, st.Profile(preset.Profile)) {
			drift.Fields = append(drift.Fields, site.Difference{Field: "profile", From: preset.Profile, To: "(different version)"})
		}
		if len(drift.Fields) > 0 {
			all = append(all, drift)
		}
	}
	slices.SortFunc(all, func(a, b types.SiteDrift) int { return shared.CompareNames(a.Machine, b.Machine) })
	return all
}

// isHolders reports whether a holder chooses what the machine runs. A reinstall would erase the holder's data.
func isHolders(m *fleet.Machine) bool {
	return m.PoolState() == fleet.PoolHeld || m.PoolState() == fleet.PoolReturning
}

// imageOfPreset returns nil unless the preset, which may be nil, names exactly one stored image.
func imageOfPreset(st *fleet.State, p *fleet.Preset) *fleet.Image {
	if p == nil || p.Image == "" {
		return nil
	}
	meant := imagesMeantIn(st, p.Image)
	if len(meant) != 1 {
		return nil
	}
	return meant[0]
}

// driftOf compares with the preset in the machine's record, or else with the one that it was installed from.
func driftOf(st *fleet.State, m fleet.Machine) types.SiteDrift {
	was, isKnown := st.InstalledWith(&m)
	drift := types.SiteDrift{Machine: m.Name, Preset: cmp.Or(m.Preset, was.Preset), Command: "lpmos reinstall " + m.Name}
	preset := st.Preset(drift.Preset)
	if preset == nil {
		return drift
	}
	var overrides []string // an assigned preset applies in full
	if m.Preset == "" {
		overrides = was.Overrides
		m.Preset = preset.Name
		drift.Command = "lpmos machine set " + m.Name + " --preset " + preset.Name + " && " + drift.Command
	}
	image := imageOfPreset(st, preset)
	installed := was.Settings
	in := cmp.Or(m.Installed, &fleet.Installed{Profile: was.Profile, Image: was.Image}) // a spare, or an installer's silent OS
	installed.Profile = in.Profile
	if installed.Profile == "" {
		installed.Image = in.Image
	}
	wanted := st.ReinstallSettings(&m)
	switch {
	case wanted.Profile != "": // it has no image
	case image != nil && !settings.IsCopyOf(installed.Image, image.Name):
		wanted.Image = image.Name
	default:
		wanted.Image = cmp.Or(installed.Image, preset.Image)
	}
	if !isKnown {
		wanted = fleet.Settings{Image: wanted.Image, Profile: wanted.Profile}
	}
	if wanted.Disk == "" || wanted.Disk == in.Disk.String() { // then the disk that it has will do
		wanted.Disk = installed.Disk
	}
	// These say how an install goes, not what it leaves.
	wanted.Names, wanted.EraseOthers, wanted.OldData = installed.Names, installed.EraseOthers, installed.OldData
	drift.Fields, drift.Overrides = splitOverrides(compareSettings(installed, wanted), overrides)
	// What the install added is its own, but the preset's share can still lag behind.
	if slices.Contains(drift.Overrides, "user_data") && userDataOf(preset).ChangedSince(installed.UserData) {
		drift.Fields = append(drift.Fields,
			compareSettings(fleet.Settings{UserData: installed.UserData}, fleet.Settings{UserData: preset.UserData})...)
	}
	return drift
}
