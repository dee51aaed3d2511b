package relay

import (
	"net/netip"
	"slices"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// In these cases an address may exist at two sites. They choose no node, and only rule out an unverified BMC.

// VacantNetwork is a subnet at a site that has no node.
type VacantNetwork struct {
	Subnet netip.Prefix
	Region string // empty if it does not identify the site
}

func vacantNetworks(records []*fleet.Node) (vacant []VacantNetwork) {
	for _, record := range records {
		for _, n := range record.Neighbors {
			if n.RemovedFrom != "" {
				subnet, _ := netip.ParsePrefix(n.OtherSubnet) // NoteSharing has checked it
				vacant = append(vacant, VacantNetwork{subnet, n.RemovedFrom})
			}
		}
	}
	return vacant
}

// mayBeAtVacantSite reports whether a site whose node has been removed uses the subnet of the machine or of its BMC,
// and nothing shows that the machine is somewhere else.
func (t *Topology) mayBeAtVacantSite(m *fleet.Machine, addr netip.Addr) bool {
	if t.node(m.ReportedTo) != nil {
		return false
	}
	vacant := slices.Clone(t.Vacant)
	for _, route := range t.Bound {
		if _, err := t.nodeOfRoute(&fleet.Machine{Power: fleet.Power{Route: route}}); err != nil {
			vacant = append(vacant, VacantNetwork{route.Subnet, route.Region})
		}
	}
	return slices.ContainsFunc(vacant, func(v VacantNetwork) bool {
		isElsewhere := t.hasSetRegion(m) && v.Region != "" && v.Region != m.Region
		return !isElsewhere && (v.Subnet.Contains(addr) || slices.ContainsFunc(addressesOf(m), v.Subnet.Contains))
	})
}

// siteLacksNode reports whether the machine is known to be at a site whose node has yet to join, or has been removed.
// Nothing would show that this site uses the same subnet as another.
func (t *Topology) siteLacksNode(m *fleet.Machine) bool {
	lostItsNode := m.ReportedTo != "" && t.node(m.ReportedTo) == nil
	if (m.Region != "" || lostItsNode) && len(t.inRegion(t.Nodes, m.RegionID)) == 0 {
		return true
	}
	lostItsRoute := m.ReportedTo == "" && t.routeOf(m) != nil && t.node(m.Power.Route.NodeID) == nil
	own := addressesOf(m)
	hasNode := func(addr netip.Addr) bool { return len(t.holders(addr)) > 0 }
	return (lostItsNode || lostItsRoute) && len(own) > 0 && !slices.ContainsFunc(own, hasNode)
}

// addressesOf returns the machine's own IP addresses, as far as they are known.
func addressesOf(m *fleet.Machine) (addrs []netip.Addr) {
	for _, text := range []string{m.AgentIP, m.IP()} {
		if addr, err := netip.ParseAddr(text); err == nil {
			addrs = append(addrs, addr)
		}
	}
	return addrs
}

// mayBeTwoNetworks reports whether two nodes have the address's subnet, are not known to share a network, and could
// each be at the machine's site.
func (t *Topology) mayBeTwoNetworks(h home, addr netip.Addr) bool {
	holders := t.within(t.holders(addr), h.nodes, addr, sameNetwork)
	return slices.ContainsFunc(holders, func(n *Node) bool { return t.relate(n, holders[0], addr) != sameNetwork })
}
