// Package netstack tells from the files of an OS which network backend cloud-init will choose, and which packages that
// backend lacks. Importing, preparing and capturing an image share it, so that they agree.
package netstack

import (
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
)

const (
	ifqueryFile        = "/sbin/ifquery"
	interfacesFile     = "/etc/network/interfaces"
	ifupdown2File      = "/sbin/ifreload"
	ifupdownNGFile     = "/sbin/ifparse"
	netplanFile        = "/usr/sbin/netplan"
	nmcliFile          = "/usr/bin/nmcli"
	networkctlFile     = "/bin/networkctl"
	networkScriptsFile = "/etc/sysconfig/network-scripts/network-functions"
	wickedFile         = "/usr/sbin/wicked"

	routeFile      = "/sbin/route"
	ifenslaveFile  = "/etc/network/if-pre-up.d/ifenslave"
	resolvconfFile = "/sbin/resolvconf"              // also from openresolv and systemd-resolved; the three conflict
	resolvedFile   = "/lib/systemd/systemd-resolved" // older versions have no resolvectl

	// ResolvectlFile shows that the OS has systemd-resolved.
	ResolvectlFile = "/usr/bin/resolvectl"
)

// Files are all the paths that an OS is asked about.
var Files = []string{ifqueryFile, interfacesFile, ifupdown2File, ifupdownNGFile, netplanFile, nmcliFile, networkctlFile,
	networkScriptsFile, wickedFile, routeFile, ifenslaveFile, resolvconfFile, resolvedFile, ResolvectlFile}

// OS is a Linux root filesystem.
type OS struct {
	IDs    []string // ID and ID_LIKE of os-release
	Exists func(path string) bool
}

func (o OS) isDebianBased() bool {
	return slices.Contains(o.IDs, "debian") || slices.Contains(o.IDs, "ubuntu")
}

// Backend returns the first installed backend in cloud-init's order of preference, or "" if there is none. renderers
// is that order if the OS sets one.
func (o OS) Backend(renderers ...string) wire.NetworkBackend {
	if len(renderers) == 0 {
		renderers = []string{"eni", "sysconfig", "netplan", "network-manager", "networkd"}
		if slices.Contains(o.IDs, "ubuntu") {
			renderers = slices.Insert(renderers, 0, "netplan")
		}
	}
	for _, renderer := range renderers {
		usesSysconfig := renderer == "sysconfig" && !o.isDebianBased()
		switch {
		case renderer == "eni" && o.Exists(ifqueryFile) && o.Exists(interfacesFile):
			return wire.BackendIfupdown
		case renderer == "netplan" && o.Exists(netplanFile):
			return wire.BackendNetplan
		case renderer == "network-manager" && o.Exists(nmcliFile):
			return wire.BackendNetworkManager
		case renderer == "networkd" && o.Exists(networkctlFile):
			return wire.BackendNetworkd
		case usesSysconfig && o.Exists(nmcliFile):
			return wire.BackendNetworkManager
		case usesSysconfig && (o.Exists(networkScriptsFile) || o.Exists(wickedFile)):
			return wire.BackendSysconfig
		}
	}
	return ""
}

// MissingPackages returns the packages that a Debian-based OS lacks to apply the network settings that cloud-init
// writes for its default backend. Without them, it boots with no error, but also with no gateway, DNS servers or bonds.
// None of them conflicts with a package that the OS has.
func (o OS) MissingPackages() (packages []string) {
	if !o.isDebianBased() {
		return nil
	}
	need := func(name string, providers ...string) {
		if !slices.ContainsFunc(providers, o.Exists) {
			packages = append(packages, name)
		}
	}
	switch {
	case o.Backend() == wire.BackendIfupdown:
		need(wire.PackageNetTools, routeFile)
		need(wire.PackageResolvconf, resolvconfFile)
		need(wire.PackageIfenslave, ifenslaveFile, ifupdown2File, ifupdownNGFile) // these two set up bonds themselves
	case o.Exists(nmcliFile):
		// NetworkManager needs no helper.
	case o.Exists(networkctlFile):
		// networkd, which netplan uses too, gives its DNS servers only to systemd-resolved.
		need(wire.PackageResolved, ResolvectlFile, resolvedFile, resolvconfFile)
	}
	return packages
}
