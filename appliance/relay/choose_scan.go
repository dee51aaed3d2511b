package relay

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// ChooseScanners returns the nodes from which a network is searched for BMCs, until one of them finds any. If the
// network exists at several sites and no region is given, this node's own site is meant. The error is a *SiteError.
func (t *Topology) ChooseScanners(network netip.Prefix, region string) ([]*Node, error) {
	self := t.Own()
	addr := network.Addr()
	candidates := t.Nodes
	if region != "" {
		candidates = t.inRegion(t.Nodes, region)
	}
	switch {
	case len(candidates) == 0:
		return nil, &SiteError{Text: fmt.Sprintf("region %.64q has no nodes", region), Hint: "Run lpmos node list to see the regions."}
	case t.LocalOnly || isHostLocal(addr):
		return []*Node{self}, nil
	}

	holders := filter(candidates, func(n *Node) bool { return n.overlaps(network) })
	if len(holders) == 0 {
		return t.onePerSite(candidates, network, region == ""), nil
	}
	if own := t.within(holders, []*Node{self}, addr, sameNetwork); len(own) > 0 {
		holders = own
	}
	if !t.spansSites(holders, addr) {
		return []*Node{t.ranked(holders, addr, nil)[0]}, nil
	}
	if region == "" && !t.isDuplicate(addr) { // the range has subnets of several sites, which only routing can join
		return []*Node{self}, nil
	}
	return nil, &SiteError{Text: "the network exists at more than one site (nodes " + namesOf(holders) + ")",
		Hint: "Specify the site with --region, or run the discovery on a node at that site."}
}

func (n *Node) overlaps(network netip.Prefix) bool {
	return slices.ContainsFunc(n.Served, network.Overlaps) || slices.ContainsFunc(n.Attached, network.Overlaps)
}

// onePerSite is for a network behind a router. It begins with this node.
func (t *Topology) onePerSite(candidates []*Node, network netip.Prefix, onlyUsable bool) (scanners []*Node) {
	for _, n := range t.ranked(candidates, netip.Addr{}, nil) {
		isFirst := len(scanners) == 0
		if isFirst || (t.distance(n, scanners, network.Addr()) > sameNetwork && (n.Reachable || !onlyUsable)) {
			scanners = append(scanners, n)
		}
	}
	return scanners
}

// RouteOfScan returns the route to store for a BMC that a node's scan has found. It returns nil if the BMC is on
// another node's network, since that node is the better way to it.
func (t *Topology) RouteOfScan(m *fleet.Machine, addr netip.Addr, scanner *Node, regionWasGiven bool) *fleet.BMCRoute {
	holders := t.holders(addr)
	if !regionWasGiven && len(holders) > 0 && !slices.Contains(holders, scanner) {
		return nil
	}
	route := t.RouteVia(m, addr, Step{Nodes: []*Node{scanner}}, scanner)
	if route != nil {
		route.ByScan = len(holders) == 0 && !regionWasGiven
	}
	return route
}
