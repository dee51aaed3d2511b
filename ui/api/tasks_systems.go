package api

import (
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/cloudinit"
	"github.com/lpmos/lpmos/ui/firstboot"
)

// checkUserData checks user data by the rules of the program that it is written for.
func checkUserData(text string) (warnings []cloudinit.Warning, err error) {
	if firstboot.Handles(text) {
		return firstboot.Check(text)
	}
	return cloudinit.CheckUserData(text)
}

// systemOf says what sets up the image that a spec asks for.
func (s *Server) systemOf(sp fleet.Spec) (system wire.Configurer) {
	s.cfg.Cluster.View(func(st *fleet.State) { system = st.Image(sp.Image).System() })
	return system
}

// systemWarnings are the doubts about user data that depend on the image.
func systemWarnings(sp fleet.Spec, system wire.Configurer) []string {
	format := wire.FormatOf(sp.UserData)
	switch {
	case format == wire.FormatIgnition && system == "":
		return []string{"the user data is an Ignition file, but image " + sp.Image + " is not known as Fedora CoreOS or Flatcar, or not all nodes are upgraded: " +
			"the file is put only where cloud-init would look"}
	case format == wire.FormatTalos && system == "":
		return []string{"the user data is a Talos configuration, but image " + sp.Image + " is not known as Talos, or not all nodes are upgraded: " +
			"no variables are filled in, and no node will see it come up"}
	case system == wire.ConfigFlatcar && sp.Network != nil && firstboot.Fetches(sp.UserData):
		return []string{"the user data names URLs, and Flatcar fetches them before the planned network is set up: it needs DHCP for that"}
	}
	return nil
}
