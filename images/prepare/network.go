package prepare

import (
	"errors"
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
	if !slices.Contains(ids, "ubuntu") && !slices.Contains(ids, "debian") {
		return nil
	}
	need := func(name string, providers ...string) {
		if !slices.ContainsFunc(providers, exists) {
			packages = append(packages, name)
		}
	}
	switch {
	case usesIfupdown(ids, exists):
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

// usesIfupdown follows cloud-init, which prefers ifupdown to every other backend, except to netplan on Ubuntu.
func usesIfupdown(ids []string, exists func(path string) bool) bool {
	prefersNetplan := slices.Contains(ids, "ubuntu") && exists(netplanFile)
	return exists(ifqueryFile) && exists(interfacesFile) && !prefersNetplan
}

const cloudInitFile = "/usr/bin/cloud-init" // an image without it keeps its own network settings

func (c *chroot) hasPath(path string) bool { return c.exists(path[1:]) }

// missingNetworkPackages looks at the mounted image, so it sees what packages and a script have changed.
func missingNetworkPackages(c *chroot, sys *examine.System) []string {
	if !c.hasPath(cloudInitFile) {
		return nil
	}
	return NetworkPackages(sys.Like, c.hasPath)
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

// resolvedHookFix turns Debian 12's hook, which gives systemd-resolved no DNS server, into that of Debian 13.
var resolvedHookFix = strings.NewReplacer(`"$DNS"="`, `$DNS="`, `"$DOMAINS"="`, `$DOMAINS="`,
	"\n        DNS DNS6 DOMAINS ", "\n        unset DNS DNS6 DOMAINS ")

// repairIfupdown makes ifupdown apply the settings that it loses even with all packages.
func repairIfupdown(c *chroot, sys *examine.System, o Options) error {
	if !c.hasPath(cloudInitFile) || !usesIfupdown(sys.Like, c.hasPath) {
		return nil
	}
	err := c.add("ifupdown-routes.sh", "etc/network/if-up.d/lpmos-routes", 0o755)
	if c.hasPath(resolvectlFile) {
		err = errors.Join(err, c.edit("etc/network/if-up.d/resolved", resolvedHookFix.Replace))
	}
	// A captured machine may have changed over to another backend, whose settings are gone now.
	if o.CapturedFrom != "" && c.exists("lib/systemd/system/networking.service") && c.exists("bin/systemctl") {
		err = errors.Join(err, c.run("systemctl", "unmask", "networking.service"), c.run("systemctl", "enable", "networking.service"))
	}
	return err
}
