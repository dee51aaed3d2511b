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
	image := "image " + sp.Image
	if sp.Image == "" { // a preset need not have one
		image = "the image"
	}
	switch {
	case format == wire.FormatIgnition && system == "":
		return []string{"the user data is an Ignition file, but " + image + " is not recognized as Fedora CoreOS or Flatcar; " +
			"the file is only written to the cloud-init location"}
	case format == wire.FormatTalos && system == "":
		return []string{"the user data is a Talos configuration, but " + image + " is not recognized as Talos; " +
			"variables will not be expanded, and the first boot will not be detected"}
	case system == wire.ConfigFlatcar && sp.Network != nil && firstboot.Fetches(sp.UserData):
		return []string{"Flatcar requires DHCP to fetch the URLs in the user data, because it fetches them before applying the network settings"}
	}
	return nil
}
