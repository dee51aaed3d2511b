package api

import (
	"fmt"
	"net/http"
	"slices"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/site"
)

// checkAgainstPreset refuses a new install that would undo a security setting of the machine's preset without being
// asked to. asked has the settings of the request itself.
func checkAgainstPreset(st *fleet.State, m *fleet.Machine, sp fleet.Spec, asked fleet.Settings) error {
	if sp.OnlyErases() {
		return nil
	}
	assigned := st.Preset(m.Preset)
	wantsEncryption := assigned != nil && encrypts(st, assigned.Image) && m.Membership == nil // in a pool, the holder chooses
	if wantsEncryption && !encrypts(st, sp.Image) && !sp.AllowUnencrypted {
		return types.NewProblem(http.StatusConflict, fmt.Sprintf("machine %s is assigned preset %s, which encrypts the OS disk, "+
			"but %s does not; specify --preset %[2]s, or confirm with --allow-unencrypted", m.Name, m.Preset, sourceText(sp.Settings)))
	}
	if mayRepeatSettings(m, sp) && len(asked.SSHKeys) == 0 {
		return checkRemovedKeys(st, m, sp)
	}
	return nil
}

// checkRemovedKeys refuses a reinstall whose saved settings would restore a key that has since been removed from their
// preset. Keys that the last install specified itself never came from the preset.
func checkRemovedKeys(st *fleet.State, m *fleet.Machine, sp fleet.Spec) error {
	saved, _ := st.InstalledWith(m)
	if sp.Preset == "" || sp.Preset != saved.Preset || includesSetting(saved.Overrides, "ssh_keys") {
		return nil
	}
	requested := compareSettings(saved.Settings, sp.Settings)
	drift := driftOf(st, *m)
	for _, d := range drift.Fields {
		isReplaced := slices.ContainsFunc(requested, func(r site.Difference) bool { return r.Field == d.Field })
		if d.Field == "ssh_keys" && d.To == "" && !isReplaced {
			return types.NewProblem(http.StatusConflict, fmt.Sprintf("this reinstall of machine %s would restore SSH key %s, "+
				"which is not in preset %s; %s", m.Name, d.From, sp.Preset, driftAdvice(drift)))
		}
	}
	return nil
}

func sourceText(set fleet.Settings) string {
	if set.Profile != "" {
		return set.Source()
	}
	return "image " + set.Image
}
