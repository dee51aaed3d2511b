package api

import "github.com/lpmos/lpmos/consensus/fleet"

// checkNetworkLevel refuses the parts of a form that older nodes would drop. The form may be nil.
func (s *Server) checkNetworkLevel(form *fleet.NetworkForm) (err error) {
	if fleet.NetworkLevel(form) < fleet.LevelConsent {
		return nil
	}
	feature := "use further networks, routes, an MTU or options of a bond in the network form"
	if form.HasIPv6() {
		feature = "use IPv6 in the network form"
	}
	s.cfg.Cluster.View(func(st *fleet.State) { err = st.CheckLevel(fleet.NetworkLevel(form), feature) })
	return err
}
