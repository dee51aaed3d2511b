package relay

import (
	"net/netip"
	"slices"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// MayProbe reports whether this node may check if a machine answers at an address. addr is invalid for a host name.
//
// Probes are not relayed: each node asks this for itself. An answer to a probe carries no identity, so no other site
// stands in for one that is down.
func (t *Topology) MayProbe(m *fleet.Machine, addr netip.Addr) bool {
	return t.ProbeRole(m, addr) != NoProbe
}

// ProbeRole is a node's part in probing a machine.
type ProbeRole int

// The roles.
const (
	NoProbe       ProbeRole = iota
	FallbackProbe           // it leads, and may be the only node that reaches the address
	SiteProbe               // it is at the machine's site
)

// ProbeRole says why this node may probe the address, if it may.
func (t *Topology) ProbeRole(m *fleet.Machine, addr netip.Addr) ProbeRole {
	if len(t.Nodes) == 1 || isHostLocal(addr) {
		return SiteProbe
	}
	site, leaderToo := t.probeSite(m, addr)
	switch {
	case slices.Contains(site, t.Own()):
		return SiteProbe
	case leaderToo && t.Self == t.Leader:
		return FallbackProbe
	}
	return NoProbe
}

// Watches reports whether this is the one node that watches a machine on a network that no node serves.
func (t *Topology) Watches(m *fleet.Machine, addr netip.Addr, leads bool) bool {
	if len(t.Nodes) == 1 {
		return leads
	}
	site, leaderToo := t.probeSite(m, addr)
	site = filter(site, func(n *Node) bool { return n.Reachable })
	if slices.Contains(site, t.node(t.Leader)) || (len(site) == 0 && leaderToo) {
		return leads
	}
	return len(site) > 0 && site[0].ID == t.Self
}

// probeSite returns the nodes at the machine's site that can reach the address, and whether the leader may try too.
func (t *Topology) probeSite(m *fleet.Machine, addr netip.Addr) (site []*Node, leaderToo bool) {
	holders := t.holders(addr)
	if t.isRouted(addr) || isHostLocal(addr) {
		return holders, true
	}
	_, err := t.nodeOfRoute(m)
	if err != nil {
		return nil, false
	}
	h, err := t.homeOf(m)
	if err != nil {
		return nil, false
	}
	if t.isDuplicate(addr) {
		site, _ = t.copyAt(m, h, addr) // none after an error
		return site, false
	}

	site = h.nodes
	limit := otherRegion
	if len(holders) > 0 {
		limit = sameRegion
		furthest := sameRegion
		if holders[0].serves(addr) {
			furthest = otherRegion
		}
		if !h.certain || t.distance(holders[0], h.nodes, addr) <= furthest {
			site = holders
		}
	}
	leader := t.node(t.Leader)
	leaderToo = leader != nil && t.distance(leader, site, addr) <= limit
	if len(site) == 0 {
		return nil, leaderToo
	}
	if len(holders) > 0 && slices.ContainsFunc(site, func(n *Node) bool { return n.Reachable }) {
		leaderToo = false
	}
	return t.within(t.Nodes, site, addr, sameNetwork), leaderToo
}
