package planner

import (
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// backendOf returns "" if the image's network backend is unknown.
func backendOf(img *planning.Image) wire.NetworkBackend {
	switch {
	case img.Facts == nil || img.System().Ignition():
		return ""
	case img.Facts.Network != nil:
		return img.Facts.Network.Backend
	}
	// The image is examined again once all nodes are upgraded. Until then, its os-release is the best guess.
	distribution, _, _ := strings.Cut(img.Facts.OS, " ")
	return usualBackends[distribution]
}

// usualBackends are those of the cloud images without netplan, by the first word of PRETTY_NAME.
var usualBackends = map[string]wire.NetworkBackend{
	"Rocky": wire.BackendNetworkManager, "AlmaLinux": wire.BackendNetworkManager, "CentOS": wire.BackendNetworkManager,
	"Red": wire.BackendNetworkManager, "Oracle": wire.BackendNetworkManager, "Fedora": wire.BackendNetworkManager,
	"openSUSE": wire.BackendSysconfig, "SUSE": wire.BackendSysconfig,
	"Amazon": wire.BackendNetworkd, "Alpine": wire.BackendIfupdown,
}

// mayLackNetplan reports whether cloud-init may have to convert the network configuration.
func mayLackNetplan(img *planning.Image) bool {
	if backend := backendOf(img); backend != "" {
		return backend != wire.BackendNetplan
	}
	mayUseCloudInit := img.System() == wire.ConfigCloudInit || img.System() == ""
	return mayUseCloudInit && img.Facts != nil && img.Facts.Network != nil && !img.Facts.IsSample()
}

// droppedParts warns of what the image's OS may not take from the links.
func droppedParts(links []wire.Link, m *planning.Machine, img *planning.Image) []*wire.Finding {
	switch {
	case img.System() == wire.ConfigTalos && slices.ContainsFunc(links, hasDHCPMetric):
		return []*wire.Finding{found("talos_dhcp_metric")}
	case img.System().Talos(), !mayLackNetplan(img):
		return nil
	}
	parts := lostByCloudInit(links, img, m.Inventory.Version >= wire.VersionNetworkRepair)
	if len(parts) == 0 {
		return nil
	}
	warnings := []*wire.Finding{found("network_parts_dropped", "image", img.Name, "parts", strings.Join(parts, ", "))}
	if !slices.Equal(parts, lostByCloudInit(links, img, true)) {
		warnings = append(warnings, found("agent_without_network_repair", "machine", m.Name))
	}
	return warnings
}

// lostByCloudInit names the settings that some version of cloud-init loses without netplan. The agent's repair, in
// agent/install/seed_network.py, restores most of them, but only under NetworkManager.
func lostByCloudInit(links []wire.Link, img *planning.Image, agentRepairs bool) (parts []string) {
	add := func(part string, isLost bool, has func(wire.Link) bool) {
		if isLost && slices.ContainsFunc(links, has) && !slices.Contains(parts, part) {
			parts = append(parts, part)
		}
	}
	backend := backendOf(img)
	add("bonds and VLANs", backend == wire.BackendNetworkd, func(l wire.Link) bool { return !isCard(l) })
	lacksRouteHook := backend == wire.BackendIfupdown && len(img.Facts.PrepareRuns) == 0
	add("IPv6 routes", lacksRouteHook, hasRoute(func(r wire.LinkRoute) bool { return isIPv6(r.To) }))
	add("route metrics", true, hasRoute(func(r wire.LinkRoute) bool { return r.Metric != 0 && !isDefaultRoute(r) }))
	add("on-link routes", true, hasRoute(func(r wire.LinkRoute) bool { return r.OnLink }))

	// The other backends lose these too.
	isLost := !agentRepairs || backend != wire.BackendNetworkManager
	add("route metrics", isLost, hasDHCPMetric)
	add("route metrics", isLost, hasRoute(func(r wire.LinkRoute) bool { return r.Metric != 0 }))
	add("the MAC address of bonds", isLost, isBond)
	add("MAC address overrides", isLost, func(l wire.Link) bool { return l.SetMAC != "" })

	// Only NetworkManager loses these.
	add("the LACP rate", !agentRepairs, func(l wire.Link) bool { return isBond(l) && l.Bond.LACPRate != "" })
	add("the hash policy", !agentRepairs, func(l wire.Link) bool { return isBond(l) && l.Bond.Hash != "" })
	add("the MTU of bonds and VLANs", !agentRepairs, func(l wire.Link) bool { return !isCard(l) && l.MTU != 0 })
	add("that DHCP is off on interfaces without an address", !agentRepairs, func(l wire.Link) bool {
		return !l.DHCP && !l.DHCP6 && len(l.Addresses) == 0 && !isBondMember(l, links)
	})
	return parts
}

func hasDHCPMetric(l wire.Link) bool { return l.DHCPMetric != 0 }

func hasRoute(is func(wire.LinkRoute) bool) func(wire.Link) bool {
	return func(l wire.Link) bool { return slices.ContainsFunc(l.Routes, is) }
}

func isDefaultRoute(r wire.LinkRoute) bool { return isDefault4(r) || r.To == "::/0" }

func isBondMember(l wire.Link, links []wire.Link) bool {
	return slices.ContainsFunc(links, func(bond wire.Link) bool { return isBond(bond) && slices.Contains(bond.Bond.Cards, l.Name) })
}
