package relay

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// reachedLife limits how often all machines are gone through. Every poll of a BMC takes a snapshot.
const reachedLife = time.Second

// snapshots caches what a Topology takes from the state. None of it is changed once it is made.
type snapshots struct {
	mu      sync.Mutex
	records []*fleet.Node // they are immutable, so the pointers identify the version
	nodes   []Node
	links   map[[2]string][]Link

	reached   map[netip.Prefix][]string
	bound     []*fleet.BMCRoute
	reachedAt time.Time
}

// Topology returns a snapshot. It needs no quorum, and must not be called inside the cluster's View.
func (r *Router) Topology() *Topology {
	t := &Topology{Self: r.state.ID(), LocalOnly: r.localOnly}
	r.state.View(func(s *fleet.State) { r.snapshots.fill(t, s) })
	if t.Own() == nil { // it has yet to register
		t.Nodes = append(t.Nodes, &Node{ID: t.Self, Name: t.Self})
	}
	if r.cfg.Cluster != nil {
		status := r.cfg.Cluster.Status()
		t.Leader = status.Leader
		for _, member := range status.Members {
			if n := t.node(member.ID); n != nil {
				n.Reachable = member.Reachable
				n.UncleanStart = member.Described.UncleanStart.Add(-time.Duration(member.ClockOff * float64(time.Second)))
			}
		}
	}
	t.Own().Reachable = true
	return t
}

func (c *snapshots) fill(t *Topology, s *fleet.State) {
	c.mu.Lock()
	defer c.mu.Unlock()
	records := s.Nodes()
	if !slices.Equal(records, c.records) {
		c.records = records
		c.nodes = nil
		for _, record := range records {
			c.nodes = append(c.nodes, nodeOf(record))
		}
		c.links = linksOf(s, c.nodes)
	}
	if time.Since(c.reachedAt) >= reachedLife {
		c.reached, c.bound = reachedSubnets(s)
		c.reachedAt = time.Now()
	}
	for _, n := range c.nodes {
		t.Nodes = append(t.Nodes, &n)
	}
	t.Links = c.links
	t.Reached = c.reached
	t.Bound = c.bound
	t.Vacant = vacantNetworks(records)
}

func nodeOf(record *fleet.Node) Node {
	n := Node{ID: record.ID, Name: cmp.Or(record.Name, record.ID), Region: record.RegionID, BootURLs: record.BootURLs,
		Served: parsePrefixes(slices.Concat(record.Networks, record.Networks6)), Attached: parsePrefixes(record.Subnets)}
	cluster, _ := netip.ParseAddrPort(record.ClusterAddress) // a host name says nothing about subnets
	if cluster.Addr().IsGlobalUnicast() {
		n.ClusterAddr = cluster.Addr()
	}
	// The boot ports show some of the subnets of a node that has yet to report them.
	for _, url := range record.BootURLs {
		port, _ := netip.ParseAddrPort(strings.TrimPrefix(url, "http://"))
		for _, network := range n.Served {
			if network.Contains(port.Addr()) && !n.isAttached(port.Addr()) {
				n.Attached = append(n.Attached, netip.PrefixFrom(port.Addr(), network.Bits()))
			}
		}
	}
	return n
}

func parsePrefixes(texts []string) (prefixes []netip.Prefix) {
	for _, text := range texts {
		prefix, err := netip.ParsePrefix(text)
		if err == nil {
			prefixes = append(prefixes, prefix)
		}
	}
	return prefixes
}

func linksOf(s *fleet.State, nodes []Node) map[[2]string][]Link {
	links := map[[2]string][]Link{}
	for i, a := range nodes {
		for _, b := range nodes[:i] {
			pair := pairOf(a.ID, b.ID)
			for _, subnet := range overlapOf(a.Served, b.Served) {
				links[pair] = append(links[pair], Link{subnet, s.Sharing(a.ID, b.ID, subnet)})
			}
		}
	}
	return links
}

// overlapOf returns the smaller of each two subnets that overlap.
func overlapOf(some, others []netip.Prefix) []netip.Prefix {
	common := slices.Concat(subnetsInside(some, others), subnetsInside(others, some))
	slices.SortFunc(common, netip.Prefix.Compare)
	return slices.Compact(common)
}

// subnetsInside returns those of inner that lie within one of outer, in linear time.
func subnetsInside(inner, outer []netip.Prefix) (inside []netip.Prefix) {
	isOuter := make(map[netip.Prefix]bool, len(outer))
	for _, subnet := range outer {
		isOuter[subnet.Masked()] = true
	}
	for _, subnet := range inner {
		for bits := subnet.Bits(); bits >= 0; bits-- {
			if isOuter[netip.PrefixFrom(subnet.Addr(), bits).Masked()] {
				inside = append(inside, subnet)
				break
			}
		}
	}
	return inside
}

func reachedSubnets(s *fleet.State) (reached map[netip.Prefix][]string, bound []*fleet.BMCRoute) {
	reached = map[netip.Prefix][]string{}
	for _, m := range s.SwitchedMachines() {
		route := m.Power.Route
		if route == nil || slices.Contains(reached[route.Subnet], route.NodeID) {
			continue
		}
		reached[route.Subnet] = append(reached[route.Subnet], route.NodeID)
		if route.Bound {
			bound = append(bound, route)
		}
	}
	return reached, bound
}
