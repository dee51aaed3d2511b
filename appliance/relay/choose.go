package relay

import (
	"net/netip"
	"slices"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// Plan says from where a device is contacted. The steps are tried in order, until the device answers.
type Plan struct {
	Steps []Step
	// Duplicate says that the address exists at two sites.
	Duplicate bool
}

// Step is one try to log in. Nothing is switched before a step has been found to work, so none repeats an action.
type Step struct {
	// Nodes reach the same device. The next is used only if the one before cannot be asked.
	Nodes []*Node
	// NeedsProof says that another device may answer here, so that only a verified identity counts.
	NeedsProof bool
	// OnlyIfDown says that the step is skipped once a node of an earlier step has found the device silent.
	OnlyIfDown bool
}

// Choose decides from where the BMC or webhook receiver of a machine is contacted. addr is invalid for a host name
// that has yet to be resolved. The error is a *SiteError.
//
//  1. A BMC that has answered through a node stays with that node's site.
//  2. An address that exists at two sites is contacted only at the machine's own site.
//  3. Otherwise the nodes on the address's network come first, then those at the machine's site, then this node.
func (t *Topology) Choose(m *fleet.Machine, addr netip.Addr) (Plan, error) {
	p := planner{Topology: t, addr: addr, legacy: t.isLegacy(m)}
	if isHostLocal(addr) {
		p.add(Step{}, t.Own())
		return p.Plan, nil
	}
	if t.LocalOnly {
		p.add(Step{NeedsProof: !t.isFirstChoice(m, addr)}, t.Own())
		return p.Plan, nil
	}
	via, err := t.nodeOfRoute(m)
	if err != nil {
		return Plan{}, err
	}
	p.Duplicate = t.isDuplicate(addr)
	switch {
	case len(t.Nodes) == 1:
		p.add(Step{}, t.Own())
	case t.isRouted(addr):
		p.add(Step{}, t.holders(addr)...)
		p.add(Step{OnlyIfDown: true}, t.Own())
	case via != nil:
		p.stayWith(m, via)
	case p.Duplicate:
		err = p.onlyAtHome(m)
	default:
		err = p.firstContact(m)
	}
	if via == nil && !t.isRouted(addr) && t.mayBeAtVacantSite(m, addr) {
		p.demandProof()
	}
	return p.Plan, err
}

// isFirstChoice reports whether this node surely reaches the same device as the node that the leader would choose.
// Another node of the same region may be at another site, since many clusters leave every node in dc1.
func (t *Topology) isFirstChoice(m *fleet.Machine, addr netip.Addr) bool {
	if t.isRouted(addr) {
		return true
	}
	choice := *t
	choice.LocalOnly = false
	plan, err := choice.Choose(m, addr)
	if err != nil {
		return false
	}
	first := plan.Steps[0]
	return !first.NeedsProof && t.distance(t.Own(), first.Nodes, addr) == sameNetwork
}

// isLegacy reports whether the leader has reached the BMC without a route, as older versions always did.
func (t *Topology) isLegacy(m *fleet.Machine) bool {
	if m.Power.Route == nil {
		return m.Power.Protocol != ""
	}
	return m.Power.Route.Legacy && t.routeOf(m) != nil
}

// planner builds the plan for one address.
type planner struct {
	*Topology
	Plan
	addr   netip.Addr
	legacy bool
}

// add appends a step with the nodes, unless each of them leads an earlier step.
func (p *planner) add(step Step, nodes ...*Node) {
	nodes = filter(nodes, func(n *Node) bool {
		return !slices.ContainsFunc(p.Steps, func(earlier Step) bool { return earlier.Nodes[0] == n })
	})
	if len(nodes) == 0 {
		return
	}
	step.Nodes = p.ranked(nodes, p.addr, nil)
	if p.legacy && !p.Duplicate {
		step.NeedsProof = false
	}
	p.Steps = append(p.Steps, step)
}

// stayWith plans for a BMC that has answered through a node. Its silence never sends anybody to another site.
func (p *planner) stayWith(m *fleet.Machine, via *Node) {
	anchor := []*Node{via}
	site := p.within(p.Nodes, anchor, p.addr, sameNetwork)
	p.Steps = []Step{{Nodes: p.ranked(site, p.addr, via)}}
	if !via.isAttached(p.addr) { // so the site's nodes may have different routes
		p.add(Step{}, via)
		p.add(Step{}, p.within([]*Node{p.Own()}, anchor, p.addr, sameNetwork)...)
	}
	if p.Duplicate {
		return
	}

	// The site's nodes are down. Another node's packets go to that same site only if the address is routed there.
	// That is assumed within a region, for an address that only that site's nodes have, and where it has worked before.
	limit := sameRegion
	if p.legacy || len(p.within(p.holders(p.addr), anchor, p.addr, sameNetwork)) > 0 {
		limit = otherRegion
	}
	h, _ := p.homeOf(m) // it has no nodes after an error
	substitutes := filter(p.Nodes, func(n *Node) bool {
		distance := p.relate(n, via, p.addr)
		switch {
		case distance == sameNetwork || distance == overlapping:
			return false
		case h.certain && slices.Contains(h.nodes, n): // the machine's own site is never the wrong one
			return true
		}
		return distance <= limit && (n.ID == p.Self || n.isAttached(p.addr))
	})
	p.add(Step{NeedsProof: true, OnlyIfDown: true}, substitutes...)
}

// onlyAtHome plans for an address that exists at two sites.
func (p *planner) onlyAtHome(m *fleet.Machine) error {
	h, err := p.homeOf(m)
	if err != nil {
		return err
	}
	nodes, err := p.copyAt(m, h, p.addr)
	p.add(Step{NeedsProof: !h.certain}, nodes...)
	return err
}

// copyAt returns the nodes that reach a site's own copy of a duplicate address.
func (t *Topology) copyAt(m *fleet.Machine, h home, addr netip.Addr) ([]*Node, error) {
	known := t.knownAt(addr)
	if len(h.nodes) == 0 {
		return nil, errAmbiguous(m, known)
	}
	nodes := t.within(known, h.nodes, addr, sameNetwork)
	if len(nodes) == 0 {
		nodes = t.within(known, h.nodes, addr, sameRegion)
	}
	if len(nodes) == 0 {
		nodes = h.nodes // the site has its own route to it, or none
	}
	if t.spansSites(nodes, addr) {
		return nil, errAmbiguous(m, nodes)
	}
	return nodes, nil
}

// firstContact plans for a BMC without a route, whose address is not known to exist at two sites.
func (p *planner) firstContact(m *fleet.Machine) error {
	known := p.knownAt(p.addr)
	h, err := p.homeOf(m)
	if err != nil && len(known) == 0 {
		return err
	}
	served := slices.ContainsFunc(known, func(n *Node) bool { return n.serves(p.addr) })
	near := p.within(known, h.nodes, p.addr, sameNetwork)
	site := known
	switch {
	case len(known) == 0:
		site = h.nodes
		p.add(Step{}, site...)
	case !h.certain:
		p.add(Step{NeedsProof: err != nil && !served}, known...)
		if len(p.holders(p.addr)) == 0 { // other BMCs in the vicinity are weak evidence
			p.add(Step{}, h.nodes...)
		}
	case len(near) > 0:
		site = near
		p.add(Step{}, near...)
		others := filter(known, func(n *Node) bool { return !slices.Contains(near, n) })
		p.add(Step{NeedsProof: true, OnlyIfDown: true}, others...)
	default:
		p.acrossSites(known, h.nodes, served)
		site = slices.Concat(known, h.nodes)
	}
	p.fallBack(site)
	if p.siteLacksNode(m) || p.mayBeTwoNetworks(h, p.addr) {
		p.demandProof()
	}
	return nil
}

// demandProof lets only a verified BMC be used, unless every node is expected to reach the same one.
func (p *planner) demandProof() {
	for i := range p.Steps {
		p.Steps[i].NeedsProof = p.Steps[i].NeedsProof || !p.legacy
	}
}

// acrossSites plans for an address on a network that none of the machine's own nodes has. The machine's site may
// still have a routed network with the same subnet.
func (p *planner) acrossSites(known, own []*Node, served bool) {
	distance := p.distance(known[0], own, p.addr)
	elsewhere := Step{NeedsProof: distance >= otherRegion}
	if served && distance < overlapping {
		p.add(elsewhere, known...)
		p.add(Step{}, own...)
		return
	}
	p.add(Step{}, own...)
	p.add(elsewhere, known...)
}

// fallBack adds this node, which may be the only one that reaches the BMC.
func (p *planner) fallBack(site []*Node) {
	distance := p.distance(p.Own(), site, p.addr)
	if distance == overlapping {
		return
	}
	sure := slices.ContainsFunc(site, func(n *Node) bool { return p.isSureToReach(n, p.addr) })
	step := Step{OnlyIfDown: sure && !p.legacy}
	step.NeedsProof = distance == otherRegion || (distance == sameRegion && sure)
	p.add(step, p.Own())
}

// RouteVia returns the route to store for a BMC that has answered through a node of a step, or nil for none.
func (t *Topology) RouteVia(m *fleet.Machine, addr netip.Addr, step Step, via *Node) *fleet.BMCRoute {
	if t.LocalOnly || isHostLocal(addr) || step.OnlyIfDown {
		return nil
	}
	// Any node of the step would do, so a new leader need not rewrite every route.
	old := t.routeOf(m)
	route := &fleet.BMCRoute{Subnet: vicinity(addr), Legacy: t.isLegacy(m)}
	if old != nil && slices.Contains(step.Nodes, t.node(old.NodeID)) {
		via = t.node(old.NodeID)
		route.ByScan = old.ByScan
	}
	route.NodeID = via.ID
	route.NodeName = via.Name
	if t.hasSetRegion(m) {
		route.ForRegion = m.Region
	}
	otherSites := filter(t.Nodes, func(n *Node) bool { return t.relate(n, via, addr) >= otherRegion })
	if len(t.inRegion(otherSites, via.Region)) == 0 {
		route.Region = via.Region
	} else {
		route.Network = networkOfOnly(via, otherSites)
	}
	routed := t.isRouted(addr) || (route.Legacy && !t.isDuplicate(addr))
	route.Bound = len(otherSites) > 0 && !routed
	return route
}

// networkOfOnly returns a boot network of the node that none of the others has, or the invalid prefix.
func networkOfOnly(n *Node, others []*Node) netip.Prefix {
	for _, network := range n.Served {
		if !slices.ContainsFunc(others, func(other *Node) bool { return other.overlaps(network) }) {
			return network
		}
	}
	return netip.Prefix{}
}

// SiteKey tells apart the copies of an address that exists at several sites. It is "" for any other address.
func (t *Topology) SiteKey(addr netip.Addr, n *Node) string {
	if !t.isDuplicate(addr) {
		return ""
	}
	return t.within(t.Nodes, []*Node{n}, addr, sameNetwork)[0].ID
}

// IsElsewhere reports whether the machine's BMC, which has this address, is reached through another site than that of
// the node. It may still be the same device, if the address is routed between the sites.
func (t *Topology) IsElsewhere(m *fleet.Machine, addr netip.Addr, n *Node) bool {
	if len(t.Nodes) == 1 || t.isRouted(addr) || isHostLocal(addr) {
		return false
	}
	choice := *t
	choice.LocalOnly = false
	plan, err := choice.Choose(m, addr)
	return err != nil || t.distance(n, plan.Steps[0].Nodes, addr) >= otherRegion
}

// MayDialHere reports whether this node may contact the machine's BMC by itself, as it does for emergency access.
// addr is invalid for a host name and for Wake-on-LAN.
func (t *Topology) MayDialHere(m *fleet.Machine, addr netip.Addr) bool {
	if !t.IsLocal(m) {
		return false
	}
	if !t.isDuplicate(addr) {
		return true
	}
	h, _ := t.homeOf(m) // IsLocal has found it
	return h.certain && !t.IsElsewhere(m, addr, t.Own())
}

// IsOtherDevice is IsElsewhere for an address at which the nodes' own interfaces show two separate networks.
func (t *Topology) IsOtherDevice(m *fleet.Machine, addr netip.Addr, n *Node) bool {
	// While the machine's site has no node, its copy of the subnet does not show. Its route still names that site.
	if _, err := t.nodeOfRoute(m); err != nil && n.isAttached(addr) && !t.isRouted(addr) {
		return m.Power.Route.Region != "" || m.Power.Route.Network.IsValid()
	}
	separate := t.spansSites(t.holders(addr), addr) || t.hasOverlap(n)
	return separate && t.IsElsewhere(m, addr, n)
}
