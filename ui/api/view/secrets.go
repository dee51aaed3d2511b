package view

import (
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
)

// The files that people bring can hold anything: user data has passwords and tokens, and a network file the keys
// of 802.1X, Wi-Fi or WireGuard. Only operators read them.

// notShown stands in for such a file, so that the reader can tell that there is one.
const notShown = "(not shown)"

func withheld(file string) string {
	if file == "" {
		return ""
	}
	return notShown
}

// WithoutSecrets returns settings as a viewer may see them.
func WithoutSecrets(set fleet.Settings) fleet.Settings {
	set.UserData, set.NetworkConfig = "", withheld(set.NetworkConfig)
	return set
}

// spec is what the reader may see of a task's spec.
func (l Presenter) spec(t *fleet.Task) fleet.Spec {
	spec := t.Spec
	if !l.ShowsSecrets {
		spec.Settings = WithoutSecrets(spec.Settings)
	}
	return spec
}

// plan is what the reader may see of a task's plan. Its hash still covers the files. Nobody gets the user data
// here, and everybody a network that was made from the form.
func (l Presenter) plan(t *fleet.Task) *wire.Plan {
	if t.Plan == nil {
		return nil
	}
	shown := *finding.WordedPlan(t.Plan)
	shown.FirstBoot.UserData = withheld(shown.FirstBoot.UserData)
	if !l.ShowsSecrets && t.Spec.Network == nil {
		shown.FirstBoot.NetworkConfig = withheld(shown.FirstBoot.NetworkConfig)
	}
	return &shown
}
