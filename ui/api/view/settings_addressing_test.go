package view

import (
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
)

func TestTheSettingsOfAnInstallerThatHasNotReported(t *testing.T) {
	spec := &fleet.Spec{Settings: fleet.Settings{Profile: "rocky"}, Preset: "web"}
	for _, boot := range []*fleet.ProfileBoot{nil, {TaskID: "deleted"}} {
		got := InstalledWith(fleet.NewState(), &fleet.Machine{KeptSpec: spec, LastBoot: boot})
		if got == nil || got.Preset != "web" {
			t.Errorf("got %+v, want preset web", got)
		}
	}
}
