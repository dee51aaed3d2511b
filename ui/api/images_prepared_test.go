package api

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

func TestAReinstallKeepsAPreparedCopy(t *testing.T) {
	t.Parallel()
	digest := strings.Repeat("a", 64)
	prepared := settings.CopyName("os", digest, []string{"--for-metal"})
	for name, c := range map[string]struct {
		level       int
		presetImage string
		batch       fleet.CreateBatch
		want        string
	}{
		"assigned preset": {fleet.Level, "os", fleet.CreateBatch{}, prepared},
		"named preset":    {fleet.Level, "os", fleet.CreateBatch{Preset: "web", Settings: fleet.Settings{Image: "os"}}, prepared},
		"named image":     {fleet.Level, "os", fleet.CreateBatch{Settings: fleet.Settings{Image: "os"}}, "os"},
		"changed preset":  {fleet.Level, "debian-12", fleet.CreateBatch{}, "debian-12"},
		"released level":  {fleet.LevelVerified, "os", fleet.CreateBatch{}, "os"},
	} {
		st := stateAfter(t, c.level,
			fleet.PutImage{Image: fleet.Image{Name: "os", Digest: digest, SizeBytes: 1 << 30}},
			fleet.PutImage{Image: fleet.Image{Name: prepared, Digest: strings.Repeat("b", 64), SizeBytes: 1 << 30}},
			fleet.PutPreset{Preset: fleet.Preset{Name: "web", Settings: fleet.Settings{Image: c.presetImage}}})
		m := *st.Machines()[0]
		installed := *m.Installed
		installed.Image = prepared
		m.Installed = &installed
		m.KeptSpec = &fleet.Spec{Settings: fleet.Settings{Image: prepared}, Preset: "web"}
		m.Preset = "web"
		c.batch.Reinstall = true
		spec, err := st.SpecFor(c.batch, &m)
		if err != nil || spec.Image != c.want {
			t.Errorf("%s: got image %s (%v), want %s", name, spec.Image, err, c.want)
		}
		drift := driftOf(st, m).Fields
		if (len(drift) > 0) != (c.presetImage != "os") {
			t.Errorf("%s: got drift %v, want drift only if the preset has another image", name, drift)
		}
	}
}
