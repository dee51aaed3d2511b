package fleet

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
)

// A machine's region is the one that somebody has set, or else that of the node which took its last report.
// Until its first report, the region follows its address, else the node that reaches its BMC, else its BMC's address.

const (
	maxRegion = 64 // bytes
	// MaxSubnets is how many subnets a node's record lists.
	MaxSubnets = 64
)

// NoteSubnets records which subnets a node's host is attached to. They are in the log, because the leader has to
// know that an address exists at two sites even while one of the sites is disconnected.
type NoteSubnets struct {
	NodeID  string
	Subnets []string
}

// BMCRoute says through which node a BMC has answered. appliance/relay makes and reads it.
type BMCRoute struct {
	NodeID string `json:"node_id"`
	// NodeName and Region find the node's successor after a replacement. Region is empty if it has several sites.
	NodeName string `json:"node_name,omitempty"`
	Region   string `json:"region,omitempty"`
	// Network finds the successor where Region is empty. It is a boot network that no other site had, if there is one.
	Network netip.Prefix `json:"network,omitzero"`
	// Subnet is the /24 or /64 of the BMC's address.
	Subnet netip.Prefix `json:"subnet,omitzero"`
	// Bound says that the cluster had other sites, at which the address may lead to another device.
	Bound bool `json:"bound,omitempty"`
	// Legacy says that the leader had reached the BMC before it had a route, so every node is expected to.
	Legacy bool `json:"legacy,omitempty"`
	// ByScan says that only a discovery has chosen the node, before the machine's own site was known.
	ByScan bool `json:"by_scan,omitempty"`
	// ForRegion is the region that was set for the machine. Setting another region makes the route outdated.
	ForRegion string `json:"for_region,omitempty"`
}

func (b NoteSubnets) apply(s *State, _ Command) (any, error) {
	old := s.nodes[b.NodeID]
	switch {
	case old == nil:
		return nil, refuse(NotFound, "node %s not found", b.NodeID)
	case len(b.Subnets) > MaxSubnets:
		return nil, invalid("subnets", "too many subnets (%d); the limit is %d", len(b.Subnets), MaxSubnets)
	}
	n := *old
	n.Subnets = append([]string(nil), b.Subnets...)
	s.nodes[n.ID] = &n
	s.events = append(s.events, Event{Type: EventNode, ID: n.ID, Name: n.Name, Node: &n})
	s.followNode(&n, old)
	return nil, nil
}

func (s *State) subnetsOf(nodeID string) []string {
	n := s.nodes[nodeID]
	if n == nil {
		return nil
	}
	return n.Subnets
}

// setRoute gives a copy of a machine the route, unless that is nil.
func (s *State) setRoute(m *Machine, route *BMCRoute) {
	if route != nil && s.level >= LevelHosts {
		m.Power.Route = route
		s.followRegion(m)
	}
}

// handOverMachines passes a removed node's machines to a node on the same network. Afterwards nothing would show that
// the two were at one site. Below LevelHosts, nodes have no neighbors.
func (s *State) handOverMachines(removed *Node) {
	i := slices.IndexFunc(removed.Neighbors, func(n Neighbor) bool { return n.Sharing == SharingSame && s.nodes[n.OtherID] != nil })
	if i < 0 {
		return
	}
	heir := s.nodes[removed.Neighbors[i].OtherID]
	for _, old := range s.Machines() {
		m := *old
		if m.ReportedTo == removed.ID {
			m.ReportedTo = heir.ID
		}
		if m.Power.Route != nil && m.Power.Route.NodeID == removed.ID {
			route := *m.Power.Route
			route.NodeID = heir.ID
			route.NodeName = heir.Name
			m.Power.Route = &route
		}
		if m.ReportedTo != old.ReportedTo || m.Power.Route != old.Power.Route {
			s.putMachine(&m, EventMachine)
		}
	}
}

// followRegionEdit completes an edit of a record.
func (s *State) followRegionEdit(m, old *Machine, e MachineEdit, r *EditResult) {
	if old.Region != "" && m.Region == "" {
		m.RegionID = cmp.Or(e.RegionID, m.RegionID) // as for a new machine
	}
	s.followRegion(m)
	if m.Region == old.Region {
		return
	}
	if m.HasBMC() {
		s.tryAgain(&m.Power) // another node may reach it
	}
	hasNode := slices.ContainsFunc(s.Nodes(), func(n *Node) bool { return n.RegionID == m.Region })
	if m.Region != "" && !hasNode {
		r.warn("region %s has no nodes; run lpmos node list to see the regions", m.Region)
	}
}

// followRegion brings the region of a copy of a machine up to date.
func (s *State) followRegion(m *Machine) {
	if s.level >= LevelHosts {
		m.RegionID = s.regionOf(m, s.regionSubnets())
	}
}

// followNode gives a new or changed node's region to the machines that were declared on its networks before.
// No other machine moves: while a site's node is being replaced, another site may seem to be alone on its subnet.
func (s *State) followNode(n, before *Node) {
	if s.level < LevelHosts {
		return
	}
	sameNetworks := before != nil && slices.Equal(n.Networks, before.Networks) && slices.Equal(n.Subnets, before.Subnets)
	if sameNetworks && n.RegionID == before.RegionID {
		return
	}
	subnets := s.regionSubnets()
	for _, old := range s.Machines() {
		if old.Expected() && old.RegionID != n.RegionID && s.regionOf(old, subnets) == n.RegionID {
			m := *old
			m.RegionID = n.RegionID
			s.putMachine(&m, EventMachine)
		}
	}
}

// regionOf keeps the machine's region where nothing speaks for exactly one other.
func (s *State) regionOf(m *Machine, subnets []regionSubnet) string {
	if m.Region != "" {
		return m.Region
	}
	if !m.Expected() {
		reportedTo := s.nodes[m.ReportedTo]
		if reportedTo == nil {
			return m.RegionID
		}
		return reportedTo.RegionID
	}
	regions := regionsAt(subnets, m.IP())
	if len(regions) == 1 {
		return regions[0]
	}
	route := m.Power.Route
	if route != nil && route.Bound && route.Region != "" {
		return route.Region
	}
	regions = regionsAt(subnets, hostOfBMC(m.BMC))
	if len(regions) == 1 {
		return regions[0]
	}
	return m.RegionID
}

// regionSubnet is a subnet that a node serves or is attached to.
type regionSubnet struct {
	subnet netip.Prefix
	region string
}

// regionSubnets returns none if all nodes are in the same region and no choice is to be made.
func (s *State) regionSubnets() (subnets []regionSubnet) {
	if len(s.nodes) < 2 {
		return nil
	}
	nodes := s.Nodes()
	if !slices.ContainsFunc(nodes, func(n *Node) bool { return n.RegionID != nodes[0].RegionID }) {
		return nil
	}
	for _, n := range nodes {
		for _, text := range slices.Concat(n.Networks, n.Subnets) {
			subnet, err := netip.ParsePrefix(text)
			if err == nil {
				subnets = append(subnets, regionSubnet{subnet, n.RegionID})
			}
		}
	}
	return subnets
}

func regionsAt(subnets []regionSubnet, address string) (regions []string) {
	addr, err := netip.ParseAddr(address)
	if err != nil {
		return nil
	}
	for _, s := range subnets {
		if s.subnet.Contains(addr) && !slices.Contains(regions, s.region) {
			regions = append(regions, s.region)
		}
	}
	return regions
}

// hostOfBMC returns the part of a BMC's address that may be an IP address.
func hostOfBMC(address string) string {
	_, rest, hasScheme := strings.Cut(address, "://")
	if hasScheme {
		address = rest
	}
	host, _, _ := strings.Cut(address, "/")
	withPort, err := netip.ParseAddrPort(host)
	if err == nil {
		return withPort.Addr().String()
	}
	return strings.Trim(host, "[]")
}
