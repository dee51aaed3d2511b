package relay

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// SiteError says why no node can be chosen. It holds no address, so any user may see it.
type SiteError struct {
	Text string // lower case, without a full stop
	Hint string // whole sentences
}

func (e *SiteError) Error() string { return e.Text }

func errAmbiguous(m *fleet.Machine, nodes []*Node) error {
	e := &SiteError{
		Text: "the subnet exists at more than one site (nodes " + namesOf(nodes) + "), and the machine's site is unknown",
		Hint: "Set the machine's region: lpmos machine set " + m.Name + " --region REGION",
	}
	if !slices.ContainsFunc(nodes, func(n *Node) bool { return n.Region != nodes[0].Region }) {
		e.Hint = "Use a different node region for each site, then set the machine's region: lpmos machine set " + m.Name + " --region REGION"
	}
	return e
}

// home is the site at which a machine is.
type home struct {
	nodes []*Node // none if nothing is known
	// certain is false if the only evidence is the region of the node at which the machine was declared.
	certain bool
}

// homeOf finds a machine's site: by a region that somebody has set, by its boot network, by the nodes that it or
// its BMC has talked to, and last by its region.
func (t *Topology) homeOf(m *fleet.Machine) (home, error) {
	addr := addressOf(m)
	nodes := t.holders(addr)
	if len(nodes) == 0 {
		addr, _ = netip.ParseAddr(m.IP()) // the invalid address has no holders
		nodes = t.holders(addr)
	}
	if t.hasSetRegion(m) {
		nodes = t.inRegion(nodes, m.Region)
		if len(nodes) == 0 {
			nodes = t.inRegion(t.Nodes, m.Region)
		}
	}

	witness := t.node(m.ReportedTo)
	hasBooted := m.BootID != ""
	if witness == nil && (len(nodes) > 0 || !hasBooted) {
		witness, _ = t.nodeOfRoute(m) // a route that leads nowhere is no evidence
	}
	if witness != nil && len(nodes) == 0 {
		nodes = t.Nodes
	}
	if slices.Contains(nodes, witness) {
		return home{t.within(nodes, []*Node{witness}, netip.Addr{}, sameNetwork), true}, nil
	}
	if len(nodes) > 0 && !t.spansSites(nodes, netip.Addr{}) {
		return home{nodes, true}, nil
	}

	if len(nodes) == 0 {
		nodes = t.inRegion(t.Nodes, m.RegionID)
	} else if len(t.inRegion(nodes, m.RegionID)) > 0 {
		nodes = t.inRegion(nodes, m.RegionID)
	}
	if t.spansSites(nodes, addr) {
		return home{}, errAmbiguous(m, nodes)
	}
	return home{nodes, len(nodes) > 0 && (hasBooted || t.hasSetRegion(m))}, nil
}

// addressOf returns the address at which the machine's agent has run, or the invalid address.
func addressOf(m *fleet.Machine) netip.Addr {
	addr, _ := netip.ParseAddr(m.AgentIP)
	return addr
}

// hasSetRegion reports whether somebody has put the machine into a region that has nodes.
func (t *Topology) hasSetRegion(m *fleet.Machine) bool {
	return m.Region != "" && len(t.inRegion(t.Nodes, m.Region)) > 0
}

// routeOf returns the route to the machine's BMC, or nil if there is none or it is outdated.
func (t *Topology) routeOf(m *fleet.Machine) *fleet.BMCRoute {
	route := m.Power.Route
	if route == nil || (t.hasSetRegion(m) && route.ForRegion != m.Region) {
		return nil
	}
	scanner := t.node(route.NodeID)
	bootedAt := t.node(m.ReportedTo)
	if route.ByScan && scanner != nil && bootedAt != nil && t.relate(scanner, bootedAt, netip.Addr{}) == otherRegion {
		return nil
	}
	return route
}

// nodeOfRoute returns the node through which the machine's BMC has answered, or that node's successor. It returns
// nil if any node may take over, and an error if only a node that the cluster lacks may.
func (t *Topology) nodeOfRoute(m *fleet.Machine) (*Node, error) {
	route := t.routeOf(m)
	if route == nil {
		return nil, nil
	}
	if n := t.node(route.NodeID); n != nil {
		return n, nil
	}
	if !route.Bound {
		return nil, nil
	}
	successors := t.Nodes
	if route.Region != "" {
		successors = t.inRegion(t.Nodes, route.Region)
	}
	for _, n := range successors {
		if n.Name == route.NodeName {
			return n, nil
		}
	}
	if route.Region == "" {
		successors = filter(successors, func(n *Node) bool { return slices.Contains(n.Served, route.Network) })
	}
	if len(successors) > 0 && !t.spansSites(successors, netip.Addr{}) {
		return t.ranked(successors, route.Subnet.Addr(), nil)[0], nil
	}
	return nil, &SiteError{
		Text: fmt.Sprintf("the BMC was reached through node %s, which was removed and has no replacement at that site", route.NodeName),
		Hint: "Add a node named " + route.NodeName + " at that site. If another node can reach the BMC, move the machine to that node's region: " +
			"lpmos machine set " + m.Name + " --region REGION",
	}
}

// SiteOf returns the nodes at the machine's site, best first. It returns none if the site is not known.
func (t *Topology) SiteOf(m *fleet.Machine) []*Node {
	if _, err := t.nodeOfRoute(m); err != nil {
		return nil
	}
	if len(t.Nodes) == 1 {
		return t.Nodes
	}
	h, _ := t.homeOf(m) // it has no nodes after an error
	return t.ranked(h.nodes, addressOf(m), nil)
}

// IsLocal reports whether the machine is at this node's site. Nodes in one region count as one site, unless they
// use one subnet for separate networks.
func (t *Topology) IsLocal(m *fleet.Machine) bool {
	site := t.SiteOf(m)
	return len(site) > 0 && t.distance(t.Own(), site, netip.Addr{}) <= sameRegion
}
