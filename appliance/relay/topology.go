package relay

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// Node is what the choice knows about a node.
type Node struct {
	ID, Name, Region string
	Served           []netip.Prefix // its boot networks
	Attached         []netip.Prefix // its host's own addresses, such as 10.0.9.1/24
	BootURLs         []string
	ClusterAddr      netip.Addr // invalid if it is a host name or loopback
	Reachable        bool
	UncleanStart     time.Time // as in roster.Described, but by this node's clock
}

// Link is what two nodes have found out about a subnet that both serve.
type Link struct {
	Subnet  netip.Prefix
	Sharing fleet.Sharing
}

// Topology is the cluster's networks at one moment, as one node sees them. Its methods do no I/O.
type Topology struct {
	Self, Leader string
	Nodes        []*Node // with Self
	// Links has an entry for each pair of nodes with overlapping boot networks. See pairOf.
	Links map[[2]string][]Link
	// Reached lists, by BMCRoute.Subnet, the IDs of the nodes through which BMCs have answered.
	Reached map[netip.Prefix][]string
	// Bound has a route for each entry of Reached that is bound to its site.
	Bound []*fleet.BMCRoute
	// Vacant lists the boot subnets that also exist at a site whose node has been removed.
	Vacant []VacantNetwork
	// LocalOnly makes every choice this node.
	LocalOnly bool
}

// Source makes snapshots. A nil Source stands for a single node.
type Source func() *Topology

// Get returns a snapshot. It must not be called inside the cluster's View.
func (s Source) Get() *Topology {
	if s == nil {
		return &Topology{Nodes: []*Node{{Reachable: true}}}
	}
	return s()
}

// relation says whether an address leads to the same device from two nodes. Greater values are further apart.
type relation int

const (
	sameNetwork relation = iota // they share a network, or nothing suggests two sites
	sameRegion                  // but they share no network, and many clusters leave all their sites in dc1
	otherRegion
	overlapping // they use one subnet for two networks, so their addresses say nothing about each other
)

func pairOf(a, b string) [2]string { return [2]string{min(a, b), max(a, b)} }

// relate compares two nodes. What is known about the subnet of addr counts first; addr may be invalid.
func (t *Topology) relate(a, b *Node, addr netip.Addr) relation {
	if a == b {
		return sameNetwork
	}
	if a.hasClusterAddrNear(addr) && b.hasClusterAddrNear(addr) {
		return sameNetwork
	}
	if haveSameAddress(a, b, addr) {
		return overlapping
	}
	links := t.Links[pairOf(a.ID, b.ID)]
	for _, link := range links {
		if link.Subnet.Contains(addr) {
			return relateOn(link, a, b)
		}
	}
	if len(links) > 0 {
		return relateOnAll(links, a, b)
	}
	if a.Region != b.Region {
		return otherRegion
	}
	bothServe := len(a.Served) > 0 && len(b.Served) > 0
	if bothServe || t.hasOverlap(a) || t.hasOverlap(b) {
		return sameRegion
	}
	return sameNetwork
}

func relateOnAll(links []Link, a, b *Node) relation {
	nearest := overlapping
	for _, link := range links {
		r := relateOn(link, a, b)
		if r == overlapping {
			return overlapping
		}
		nearest = min(nearest, r)
	}
	return nearest
}

func relateOn(link Link, a, b *Node) relation {
	addr := link.Subnet.Addr()
	switch {
	case link.Sharing == fleet.SharingSame:
		return sameNetwork
	case link.Sharing == fleet.SharingSeparate, haveSameAddress(a, b, addr):
		return overlapping
	case a.hasClusterAddrNear(addr) && b.hasClusterAddrNear(addr):
		return sameNetwork
	case a.Region != b.Region:
		return otherRegion
	case addr.Is4() && a.isAttached(addr) && b.isAttached(addr): // they will know in a few seconds
		return sameRegion
	}
	return sameNetwork
}

// hasOverlap reports whether another site uses one of the node's subnets.
func (t *Topology) hasOverlap(n *Node) bool {
	for _, other := range t.Nodes {
		links := t.Links[pairOf(n.ID, other.ID)]
		if len(links) > 0 && relateOnAll(links, n, other) == overlapping {
			return true
		}
	}
	return false
}

// haveSameAddress reports whether two hosts have the same address in the subnet of addr, which one network cannot hold.
func haveSameAddress(a, b *Node, addr netip.Addr) bool {
	own := a.subnetOf(addr)
	mayBeOneHost := a.ClusterAddr == b.ClusterAddr
	return !mayBeOneHost && own.Addr().Is4() && own.Addr() == b.subnetOf(addr).Addr()
}

func (n *Node) subnetOf(addr netip.Addr) netip.Prefix {
	for _, subnet := range n.Attached {
		if subnet.Contains(addr) {
			return subnet
		}
	}
	return netip.Prefix{}
}

func (n *Node) isAttached(addr netip.Addr) bool { return n.subnetOf(addr).IsValid() }

func (n *Node) serves(addr netip.Addr) bool {
	return slices.ContainsFunc(n.Served, func(network netip.Prefix) bool { return network.Contains(addr) })
}

// hasClusterAddrNear reports whether the other nodes reach this one in the subnet of addr. So that subnet is
// routed to here from every site.
func (n *Node) hasClusterAddrNear(addr netip.Addr) bool {
	return n.subnetOf(addr).Contains(n.ClusterAddr)
}

func (t *Topology) node(id string) *Node {
	for _, n := range t.Nodes {
		if n.ID == id {
			return n
		}
	}
	return nil
}

// Own returns this node.
func (t *Topology) Own() *Node { return t.node(t.Self) }

func filter(nodes []*Node, keep func(*Node) bool) (kept []*Node) {
	for _, n := range nodes {
		if keep(n) {
			kept = append(kept, n)
		}
	}
	return kept
}

func (t *Topology) inRegion(nodes []*Node, region string) []*Node {
	return filter(nodes, func(n *Node) bool { return n.Region == region })
}

// holders returns the nodes that serve the address's subnet or are attached to it.
func (t *Topology) holders(addr netip.Addr) []*Node {
	return filter(t.Nodes, func(n *Node) bool { return n.serves(addr) || n.isAttached(addr) })
}

// knownAt adds to the holders the nodes that have reached BMCs near the address.
func (t *Topology) knownAt(addr netip.Addr) []*Node {
	return filter(t.Nodes, func(n *Node) bool { return n.serves(addr) || t.isSureToReach(n, addr) })
}

// isSureToReach reports whether silence at the address means that the device is down, and not that a route is missing.
func (t *Topology) isSureToReach(n *Node, addr netip.Addr) bool {
	return n.isAttached(addr) || slices.Contains(t.Reached[vicinity(addr)], n.ID)
}

// vicinity is the smallest subnet that an address is likely to be in.
func vicinity(addr netip.Addr) netip.Prefix {
	bits := 64
	if addr.Is4() {
		bits = 24
	}
	return netip.PrefixFrom(addr, bits).Masked()
}

// isRouted reports whether the address is known to lead to the same device from every node.
func (t *Topology) isRouted(addr netip.Addr) bool {
	holders := t.holders(addr)
	return len(holders) > 0 && !slices.ContainsFunc(holders, func(n *Node) bool { return !n.hasClusterAddrNear(addr) })
}

// isDuplicate reports whether the address exists at two sites, as far as anything shows that.
func (t *Topology) isDuplicate(addr netip.Addr) bool {
	return !t.isRouted(addr) && t.spansSites(t.knownAt(addr), addr)
}

func (t *Topology) spansSites(nodes []*Node, addr netip.Addr) bool {
	for i, a := range nodes {
		for _, b := range nodes[:i] {
			if t.relate(a, b, addr) >= otherRegion {
				return true
			}
		}
	}
	return false
}

// distance is the relation of a node to the nearest node of a site. An empty site is near to all.
func (t *Topology) distance(n *Node, site []*Node, addr netip.Addr) relation {
	if len(site) == 0 {
		return sameNetwork
	}
	nearest := overlapping
	for _, other := range site {
		nearest = min(nearest, t.relate(n, other, addr))
	}
	return nearest
}

// within returns the nodes that are no further from a site than the limit.
func (t *Topology) within(nodes, site []*Node, addr netip.Addr, limit relation) []*Node {
	return filter(nodes, func(n *Node) bool { return t.distance(n, site, addr) <= limit })
}

// ranked orders the nodes of one site: those that answer, then those attached to the address, then this node,
// which saves the relay. preferred may be nil. It goes before all that are not attached, since it has a route.
func (t *Topology) ranked(nodes []*Node, addr netip.Addr, preferred *Node) []*Node {
	rank := func(n *Node) (rank int) {
		isSelf := n.ID == t.Self
		for _, good := range []bool{n.Reachable, isSelf && n.isAttached(addr), n == preferred, n.isAttached(addr), isSelf} {
			rank *= 2
			if !good {
				rank++
			}
		}
		return rank
	}
	return slices.SortedFunc(slices.Values(nodes), func(a, b *Node) int {
		return cmp.Or(cmp.Compare(rank(a), rank(b)), strings.Compare(a.Name, b.Name), strings.Compare(a.ID, b.ID))
	})
}

// isHostLocal reports whether an address means another device on every node. Such addresses are never relayed.
func isHostLocal(addr netip.Addr) bool { return addr.IsValid() && !addr.IsGlobalUnicast() }

func namesOf(nodes []*Node) string {
	var names []string
	for _, n := range nodes {
		names = append(names, n.Name)
	}
	slices.Sort(names)
	return strings.Join(names, ", ")
}
