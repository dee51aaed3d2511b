package api

import (
	"slices"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/planner"
)

// checkNetworkLevel refuses the parts of a form that older nodes would drop. The form may be nil.
func (s *Server) checkNetworkLevel(form *fleet.NetworkForm) (err error) {
	if fleet.NetworkLevel(form) < fleet.LevelConsent {
		return nil
	}
	feature := "configure additional networks, routes, an MTU or bond options"
	switch {
	case fleet.NetworkLevel(form) == fleet.LevelDefaults:
		feature = "set search domains, or use none in the network settings"
	case form.HasIPv6():
		feature = "configure IPv6 in the network settings"
	}
	s.cfg.Cluster.View(func(st *fleet.State) { err = st.CheckLevel(fleet.NetworkLevel(form), feature) })
	return err
}

// withoutUnknownDHCP drops the field dhcp while older nodes would, so that a review has the settings that the log
// gets. Refusing it would break --static=false during an upgrade. The form may be nil.
func (s *Server) withoutUnknownDHCP(form *fleet.NetworkForm) *fleet.NetworkForm {
	if form == nil || !form.DHCP {
		return form
	}
	known := *form
	s.cfg.Cluster.View(func(st *fleet.State) { known.DHCP = st.Level() >= fleet.LevelHosts })
	return &known
}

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
