package planner

import (
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// checkNetworkApplies adds a finding for each reason why the image is certain to ignore a part of the plan's network
// configuration, whether that comes from settings, a file or the running OS. The API refuses to approve such a plan.
func checkNetworkApplies(p *wire.Plan, img *planning.Image) {
	if img.Facts == nil || img.Facts.Network == nil || p.Layout.NoSeed {
		return
	}
	network, devices := img.Facts.Network, readDevices(p.FirstBoot.NetworkConfig)
	ignored := func(settings string, because *wire.Finding) *wire.Finding {
		return found("network_ignored", "image", img.Name, "settings", settings, "because", because)
	}
	if network.OverriddenBy != "" && !isPlainDHCP(devices) {
		because := found("network_overridden", "file", network.OverriddenBy)
		warn(p, withPrepareHint(ignored("network settings", because), img))
		return // the same command adds the packages
	}
	var settings, packages []string
	for _, need := range packageNeeds {
		if slices.Contains(network.MissingPackages, need.name) && slices.ContainsFunc(devices, need.isUsedBy) {
			settings = append(settings, need.settings)
			packages = append(packages, need.name)
		}
	}
	if len(packages) > 0 {
		because := found("network_packages_missing", "backend", string(network.Backend), "packages", strings.Join(packages, ", "))
		warn(p, withPrepareHint(ignored(strings.Join(settings, ", "), because), img))
	}
	isBondOrVLAN := func(d networkDevice) bool { return d.Bond != "" || d.VLAN != 0 }
	if network.NoBondsOrVLANs && slices.ContainsFunc(devices, isBondOrVLAN) {
		f := ignored("bonds and VLANs", found("cloud_init_too_old", "backend", string(network.Backend)))
		f.Hints = append(f.Hints, *found("use_other_backend"))
		warn(p, f)
	}
}

// packageNeeds says which settings are lost without each of wire.ImageNetwork's MissingPackages.
var packageNeeds = []struct {
	name, settings string
	isUsedBy       func(networkDevice) bool
}{
	{wire.PackageNetTools, "gateway and routes", func(d networkDevice) bool { return len(d.Routes) > d.gateways }},
	{wire.PackageResolvconf, "DNS settings", setsDNS},
	{wire.PackageResolved, "DNS settings", setsDNS},
	{wire.PackageIfenslave, "bonds", func(d networkDevice) bool { return d.Bond != "" }},
}

func setsDNS(d networkDevice) bool { return len(d.dns)+len(d.search) > 0 }

// isPlainDHCP reports whether the devices ask for no more than an OS does without any network settings.
func isPlainDHCP(devices []networkDevice) bool {
	return !slices.ContainsFunc(devices, func(d networkDevice) bool {
		isVirtual := d.Bond != "" || d.VLAN != 0 || len(d.members) > 0
		isStatic := len(d.Addresses) > 0 || len(d.Routes) > 0 || setsDNS(d)
		return isVirtual || isStatic || d.MAC != "" || mtuOf(d.HostLink) != ethernetMTU
	})
}

func withPrepareHint(f *wire.Finding, img *planning.Image) *wire.Finding {
	hint := found("prepare_network", "image", img.Name)
	if can := img.Facts.Preparation; can != nil && can.NoPackages != "" {
		hint = found("cannot_prepare_network", "image", img.Name, "note", can.NoPackages)
	}
	f.Hints = append(f.Hints, *hint)
	return f
}
