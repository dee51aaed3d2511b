package prepare

import (
	"slices"
	"strings"

	"github.com/lpmos/lpmos/images/examine"
)

// These files show which network backend cloud-init will choose on a Debian-based OS, and which helpers that has.
const (
	ifqueryFile    = "/sbin/ifquery"
	interfacesFile = "/etc/network/interfaces"
	ifupdown2File  = "/sbin/ifreload"
	ifupdownNGFile = "/sbin/ifparse"
	netplanFile    = "/usr/sbin/netplan"
	nmcliFile      = "/usr/bin/nmcli"
	networkctlFile = "/bin/networkctl"

	routeFile      = "/sbin/route"
	ifenslaveFile  = "/etc/network/if-pre-up.d/ifenslave"
	resolvconfFile = "/sbin/resolvconf" // also from openresolv and systemd-resolved; the three conflict
	resolvectlFile = "/usr/bin/resolvectl"
)

// NetworkFiles are all the paths that NetworkPackages asks about.
var NetworkFiles = []string{ifqueryFile, interfacesFile, ifupdown2File, ifupdownNGFile, netplanFile, nmcliFile, networkctlFile,
	routeFile, ifenslaveFile, resolvconfFile, resolvectlFile}

// NetworkPackages returns the packages that an OS lacks to apply the network settings that cloud-init writes. Without
// them, it boots with no error, but also with no gateway, DNS servers or bonds. None of them conflicts with a package
// that the OS has. ids are ID and ID_LIKE of os-release.
func NetworkPackages(ids []string, exists func(path string) bool) (packages []string) {
	isUbuntu := slices.Contains(ids, "ubuntu")
	if !isUbuntu && !slices.Contains(ids, "debian") {
		return nil
	}
	need := func(name string, providers ...string) {
		if !slices.ContainsFunc(providers, exists) {
			packages = append(packages, name)
		}
	}
	// cloud-init prefers ifupdown to every other backend, except to netplan on Ubuntu.
	hasIfupdown := exists(ifqueryFile) && exists(interfacesFile)
	prefersNetplan := isUbuntu && exists(netplanFile)
	switch {
	case hasIfupdown && !prefersNetplan:
		need("net-tools", routeFile)
		need("resolvconf", resolvconfFile)
		need("ifenslave", ifenslaveFile, ifupdown2File, ifupdownNGFile) // these two set up bonds themselves
	case exists(nmcliFile):
		// NetworkManager needs no helper.
	case exists(networkctlFile):
		// networkd, which netplan uses too, gives its DNS servers only to systemd-resolved.
		need("systemd-resolved", resolvectlFile, resolvconfFile)
	}
	return packages
}

// missingNetworkPackages looks at the mounted image, so it sees what packages and a script have changed. An image
// without cloud-init keeps its own network settings, and needs none.
func missingNetworkPackages(c *chroot, sys *examine.System) []string {
	if !c.exists("usr/bin/cloud-init") {
		return nil
	}
	return NetworkPackages(sys.Like, func(path string) bool { return c.exists(path[1:]) })
}

func addNetworkPackages(c *chroot, sys *examine.System, o Options, manager packageManager) error {
	packages := missingNetworkPackages(c, sys)
	if len(packages) == 0 {
		return nil
	}
	o.Log("the image needs %s to apply the network settings of an install, so %s must be reachable",
		strings.Join(packages, ", "), sourcesName(sys, o))
	return manager.install(c, sys, Options{Log: o.Log}, manager.command, manager.env, packages)
}
