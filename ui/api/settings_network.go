package api

import (
	"slices"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/planner"
)

// withStaticImplied lets a gateway amend machines that keep a static address. For any other machine, a gateway still
// needs static. The form and the machines may be nil.
func withStaticImplied(f *fleet.NetworkForm, machines ...*fleet.Machine) *fleet.NetworkForm {
	if f == nil || f.Static || (f.Gateway == "" && !f.OnLink) {
		return f
	}
	static := *f
	static.Static = true
	wouldChange := func(m *fleet.Machine) bool {
		return m == nil || !planner.KeepsStaticAddress(m.ForPlanner(), f) || !planner.KeepsStaticAddress(m.ForPlanner(), &static)
	}
	if len(machines) == 0 || slices.ContainsFunc(machines, wouldChange) {
		return f
	}
	return &static
}
