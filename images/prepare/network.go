package prepare

import (
	"errors"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/images/examine"
	"github.com/lpmos/lpmos/images/internal/netstack"
)

const cloudInitFile = "/usr/bin/cloud-init" // an image without it keeps its own network settings

func (c *chroot) hasPath(path string) bool { return c.exists(path[1:]) }

// missingNetworkPackages looks at the mounted image, so it sees what packages and a script have changed.
func missingNetworkPackages(c *chroot, sys *examine.System) []string {
	if !c.hasPath(cloudInitFile) {
		return nil
	}
	return netstack.OS{IDs: sys.Like, Exists: c.hasPath}.MissingPackages()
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
	backend := netstack.OS{IDs: sys.Like, Exists: c.hasPath}.Backend()
	if !c.hasPath(cloudInitFile) || backend != wire.BackendIfupdown {
		return nil
	}
	err := c.add("ifupdown-routes.sh", "etc/network/if-up.d/lpmos-routes", 0o755)
	if c.hasPath(netstack.ResolvectlFile) {
		err = errors.Join(err, c.edit("etc/network/if-up.d/resolved", resolvedHookFix.Replace))
	}
	// A captured machine may have changed over to another backend, whose settings are gone now.
	if o.CapturedFrom != "" && c.exists("lib/systemd/system/networking.service") && c.exists("bin/systemctl") {
		err = errors.Join(err, c.run("systemctl", "unmask", "networking.service"), c.run("systemctl", "enable", "networking.service"))
	}
	return err
}
