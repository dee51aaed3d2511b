package planner

import (
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// droppedParts warns of what the image's OS may not take from the links.
func droppedParts(links []wire.Link, m *planning.Machine, img *planning.Image) []*wire.Finding {
	switch {
	case img.System() == wire.ConfigTalos && slices.ContainsFunc(links, hasDHCPMetric):
		return []*wire.Finding{found("talos_dhcp_metric")}
	case img.System().Talos(), img.System().Ignition(), slices.Contains(netplanSystems, img.OSType):
		return nil
	}
	parts := lostByCloudInit(links, img.OSType, m.Inventory.Version >= wire.VersionNetworkRepair)
	if len(parts) == 0 {
		return nil
	}
	warnings := []*wire.Finding{found("network_parts_dropped", "image", img.Name, "parts", strings.Join(parts, ", "))}
	if !slices.Equal(parts, lostByCloudInit(links, img.OSType, true)) {
		warnings = append(warnings, found("agent_without_network_repair", "machine", m.Name))
	}
	return warnings
}

// lostByCloudInit names the settings that some version of cloud-init loses without netplan. The agent's repair, in
// agent/install/seed_network.py, restores most of them, but only under NetworkManager.
func lostByCloudInit(links []wire.Link, osType string, agentRepairs bool) (parts []string) {
	add := func(part string, isLost bool, has func(wire.Link) bool) {
		if isLost && slices.ContainsFunc(links, has) && !slices.Contains(parts, part) {
			parts = append(parts, part)
		}
	}
	usesNetworkd := osType == "amazon" || osType == "arch"
	add("bonds and VLANs", usesNetworkd, func(l wire.Link) bool { return !isCard(l) })
	add("route metrics", true, hasRoute(func(r wire.LinkRoute) bool { return r.Metric != 0 && !isDefaultRoute(r) }))
	add("on-link routes", true, hasRoute(func(r wire.LinkRoute) bool { return r.OnLink }))

	// The other backends lose these too.
	isLost := !agentRepairs || !slices.Contains(networkManagerSystems, osType)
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
