package view

import (
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

// The files that people bring can hold anything: user data has passwords and tokens, and a network file the keys
// of 802.1X, Wi-Fi or WireGuard. Only operators read them, and those of a holder's tasks only the holder and admins.

// Reader is whom a view is for. The zero value sees what a viewer does.
type Reader struct {
	Role    people.Role
	Holders []fleet.Holder // for whom they act
}

// ShowsSecretsOf reports whether the reader may see the task's files.
func (r Reader) ShowsSecretsOf(t *fleet.Task) bool {
	if t.Holder == nil {
		return r.Role.AtLeast(people.Operator)
	}
	return r.Role.AtLeast(people.Admin) || slices.ContainsFunc(r.Holders, t.Holder.Is)
}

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
	if !l.ShowsSecretsOf(t) {
		spec.Settings = WithoutSecrets(spec.Settings)
	}
	return spec
}

// plan is what the reader may see of a task's plan. Its hash still covers the files. Nobody gets the user data
// here, and everybody a network that was made from the form.
func (l Presenter) plan(t *fleet.Task, m *fleet.Machine) *wire.Plan {
	if t.Plan == nil {
		return nil
	}
	shown := *DisplayPlan(m, t.Plan)
	shown.FirstBoot.UserData = withheld(shown.FirstBoot.UserData)
	if !l.ShowsSecretsOf(t) && t.Spec.Network == nil {
		shown.FirstBoot.NetworkConfig = withheld(shown.FirstBoot.NetworkConfig)
	}
	return &shown
}
