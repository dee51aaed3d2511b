package api

import (
	"cmp"
	"slices"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/site"
)

func (s *Server) drifted(st *fleet.State) []types.SiteDrift {
	all := []types.SiteDrift{}
	images := map[string]*fleet.Image{} // by preset
	for _, p := range st.Presets() {
		if meant := s.imagesMeant(p.Image); p.Image != "" && len(meant) == 1 {
			images[p.Name] = meant[0]
		}
	}
	for _, m := range st.Machines() {
		// A holder chooses what a machine runs, and a reinstall would erase the holder's data.
		isHolders := m.PoolState() == fleet.PoolHeld || m.PoolState() == fleet.PoolReturning
		if m.Installed == nil || isHolders {
			continue
		}
		if drift := driftOf(st, *m, images); len(drift.Fields) > 0 {
			all = append(all, drift)
		}
	}
	slices.SortFunc(all, func(a, b types.SiteDrift) int { return compareNames(a.Machine, b.Machine) })
	return all
}

// driftOf compares with the preset in the machine's record, or else with the one that it was installed from.
func driftOf(st *fleet.State, m fleet.Machine, images map[string]*fleet.Image) types.SiteDrift {
	was, isKnown := st.InstalledWith(&m)
	drift := types.SiteDrift{Machine: m.Name, Preset: cmp.Or(m.Preset, was.Preset), Command: "lpmos reinstall " + m.Name}
	preset := st.Preset(drift.Preset)
	if preset == nil {
		return drift
	}
	if m.Preset == "" {
		m.Preset = preset.Name
		drift.Command = "lpmos machine set " + m.Name + " --preset " + preset.Name + " && " + drift.Command
	}
	image := images[preset.Name]
	installed := was.Settings
	installed.Image = m.Installed.Image
	wanted := st.ReinstallSettings(&m)
	wanted.Image = installed.Image
	if image != nil {
		wanted.Image = image.Name
	}
	if !isKnown {
		wanted = fleet.Settings{Image: wanted.Image}
	}
	if wanted.Disk == "" || wanted.Disk == m.Installed.Disk.String() { // then the disk that it has will do
		wanted.Disk = installed.Disk
	}
	// These say how an install goes, not what it leaves.
	wanted.Names, wanted.EraseOthers, wanted.OldData = installed.Names, installed.EraseOthers, installed.OldData
	drift.Fields = site.Compare(site.Preset{Settings: installed}, site.Preset{Settings: wanted})
	if image != nil && image.Name == m.Installed.Image && image.Digest != m.Installed.Digest {
		drift.Fields = append(drift.Fields, site.Difference{Field: "image", From: image.Name, To: "(different build)"})
	}
	return drift
}
