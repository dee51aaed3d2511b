package fleet

import (
	"net/netip"
	"slices"
)

// Two nodes that serve the same subnet may be on one network or at two sites. Regions and addresses do not tell
// which, so the nodes find out on the wire and record the result here, where it outlasts an outage.

// Sharing says whether two nodes with overlapping subnets are on one network.
type Sharing string

// The values of Sharing. They are stored.
const (
	SharingUnknown  Sharing = ""
	SharingSame     Sharing = "same"
	SharingSeparate Sharing = "separate"
)

// Neighbor is what is known about another node whose subnet overlaps one of this node's.
type Neighbor struct {
	Subnet      string  `json:"subnet"` // this node's
	OtherID     string  `json:"other_id"`
	OtherSubnet string  `json:"other_subnet"`
	Sharing     Sharing `json:"sharing"`
	// RemovedFrom is the other node's region, if that node has been removed and its separate network has no other.
	RemovedFrom string `json:"removed_from,omitempty"`
}

// NoteSharing records in both nodes' records whether their overlapping subnets are one network.
type NoteSharing struct {
	NodeID      string
	Subnet      string
	OtherID     string
	OtherSubnet string
	Sharing     Sharing
}

func (b NoteSharing) apply(s *State, _ Command) (any, error) {
	subnet, _ := netip.ParsePrefix(b.Subnet) // an invalid one overlaps nothing
	otherSubnet, _ := netip.ParsePrefix(b.OtherSubnet)
	switch {
	case b.Sharing != SharingSame && b.Sharing != SharingSeparate:
		return nil, invalid("sharing", "sharing must be same or separate, not %.60q", b.Sharing)
	case b.NodeID == b.OtherID || !subnet.Overlaps(otherSubnet):
		return nil, invalid("subnet", "only overlapping subnets of two different nodes can be compared")
	case !s.nodeServes(b.NodeID, b.Subnet):
		return nil, refuse(Conflict, "node %s does not serve %s", s.nodeName(b.NodeID), b.Subnet)
	case !s.nodeServes(b.OtherID, b.OtherSubnet):
		return nil, refuse(Conflict, "node %s does not serve %s", s.nodeName(b.OtherID), b.OtherSubnet)
	}
	s.putNeighbor(b.NodeID, Neighbor{Subnet: b.Subnet, OtherID: b.OtherID, OtherSubnet: b.OtherSubnet, Sharing: b.Sharing})
	s.putNeighbor(b.OtherID, Neighbor{Subnet: b.OtherSubnet, OtherID: b.NodeID, OtherSubnet: b.Subnet, Sharing: b.Sharing})
	if s.level >= LevelVerified {
		s.pruneNeighbors()
	}
	return nil, nil
}

func (s *State) nodeServes(id, subnet string) bool {
	return s.nodes[id] != nil && slices.Contains(s.nodes[id].Networks, subnet)
}

func (s *State) putNeighbor(id string, entry Neighbor) {
	old := s.nodes[id]
	if slices.Contains(old.Neighbors, entry) {
		return
	}
	others := slices.DeleteFunc(slices.Clone(old.Neighbors), func(n Neighbor) bool {
		return n.Subnet == entry.Subnet && n.OtherID == entry.OtherID && n.OtherSubnet == entry.OtherSubnet
	})
	s.setNeighbors(old, append(others, entry))
}

func (s *State) setNeighbors(old *Node, neighbors []Neighbor) {
	n := *old
	n.Neighbors = append([]Neighbor(nil), neighbors...) // nil if empty, as after a snapshot
	s.nodes[n.ID] = &n
	s.events = append(s.events, Event{Type: EventNode, ID: n.ID, Name: n.Name, Node: &n})
}

// keepSeparateNetworks lets the other nodes remember a removed node's copy of their subnet. Its machines are still
// there, and would otherwise seem to be at the remaining site.
func (s *State) keepSeparateNetworks(removed *Node) {
	for _, n := range removed.Neighbors {
		if s.level >= LevelVerified && n.Sharing == SharingSeparate && s.nodes[n.OtherID] != nil {
			s.putNeighbor(n.OtherID, Neighbor{Subnet: n.OtherSubnet, OtherID: removed.ID, OtherSubnet: n.Subnet,
				Sharing: SharingSeparate, RemovedFrom: removed.RegionID})
		}
	}
}

// pruneNeighbors drops what is known about removed nodes, and about subnets that a node no longer serves. A removed
// node's separate network is kept until another member shows that the subnet exists twice.
func (s *State) pruneNeighbors() {
	for _, node := range s.Nodes() {
		kept := slices.DeleteFunc(slices.Clone(node.Neighbors), func(n Neighbor) bool {
			if !s.nodeServes(node.ID, n.Subnet) {
				return true
			}
			if n.RemovedFrom == "" {
				return !s.nodeServes(n.OtherID, n.OtherSubnet)
			}
			return slices.ContainsFunc(node.Neighbors, func(next Neighbor) bool {
				return next.Subnet == n.Subnet && next.Sharing == SharingSeparate && s.nodeServes(next.OtherID, next.OtherSubnet)
			})
		})
		if len(kept) != len(node.Neighbors) {
			s.setNeighbors(node, kept)
		}
	}
}

// Sharing says whether the nodes with the ids a and b reach the same network under a subnet or an address.
// It is SharingUnknown if either does not serve it, or if they have not found out: below LevelHosts, behind
// DHCP relays, in mode direct, or because they have not yet been up together.
func (s *State) Sharing(a, b string, network netip.Prefix) Sharing {
	node := s.nodes[a]
	if node == nil {
		return SharingUnknown
	}
	overlaps := func(subnet string) bool {
		prefix, _ := netip.ParsePrefix(subnet) // an invalid one overlaps nothing
		return prefix.Overlaps(network)
	}
	if a == b && slices.ContainsFunc(node.Networks, overlaps) {
		return SharingSame
	}
	result := SharingUnknown
	for _, n := range node.Neighbors {
		if n.OtherID == b && result != SharingSame && overlaps(n.Subnet) && overlaps(n.OtherSubnet) {
			result = n.Sharing
		}
	}
	return result
}

// Overlap is a pair of separate networks whose subnets overlap.
type Overlap struct {
	Node, Other         *Node
	Subnet, OtherSubnet netip.Prefix
}

// Overlaps lists each pair once, in the same order on every node.
func (s *State) Overlaps() (all []Overlap) {
	for _, node := range s.Nodes() {
		for _, n := range node.Neighbors {
			other := s.nodes[n.OtherID]
			if n.Sharing != SharingSeparate || other == nil || other.ID < node.ID {
				continue
			}
			subnet, _ := netip.ParsePrefix(n.Subnet) // NoteSharing has checked both
			otherSubnet, _ := netip.ParsePrefix(n.OtherSubnet)
			all = append(all, Overlap{Node: node, Other: other, Subnet: subnet, OtherSubnet: otherSubnet})
		}
	}
	return all
}
