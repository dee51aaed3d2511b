package view

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/roster"
)

// imageSource is a node that machines can fetch images from.
type imageSource struct {
	roster.Member
	networks []netip.Prefix
}

func (s imageSource) serves(addr netip.Addr) bool {
	return slices.ContainsFunc(s.networks, func(p netip.Prefix) bool { return p.Contains(addr) })
}

func (f *CopyFinder) allSources() []imageSource {
	f.sourcesOnce.Do(func() {
		for _, m := range f.Status().Members {
			if !m.Described.NoNetwork {
				f.sources = append(f.sources, imageSource{Member: m})
			}
		}
		f.View(func(st *fleet.State) {
			f.overlaps = st.Overlaps()
			for i := range f.sources {
				source := &f.sources[i]
				node := cmp.Or(st.Node(source.ID), &fleet.Node{})
				for _, text := range slices.Concat(node.Networks, node.Networks6) {
					network, err := netip.ParsePrefix(text)
					if err == nil {
						source.networks = append(source.networks, network)
					}
				}
			}
		})
	})
	return f.sources
}

// areSeparate reports whether two nodes have an address on separate networks, and so are at different sites.
func (f *CopyFinder) areSeparate(a, b string, addr netip.Addr) bool {
	return slices.ContainsFunc(f.overlaps, func(o fleet.Overlap) bool {
		isPair := (o.Node.ID == a && o.Other.ID == b) || (o.Node.ID == b && o.Other.ID == a)
		return isPair && (o.Subnet.Contains(addr) || o.OtherSubnet.Contains(addr))
	})
}

// LocalNodes returns the nodes that a machine fetches its image from without crossing a WAN link. The network counts
// before the region, because many clusters leave every node in one region. The result is empty if no node is local.
func (f *CopyFinder) LocalNodes(m *fleet.Machine) []roster.Member {
	if m.UsesRelay() { // it fetches from whichever node the relay ends at
		return nil
	}
	addr, _ := netip.ParseAddr(cmp.Or(m.AgentIP, m.IP())) // no network contains the zero address
	var both, onNetwork, inRegion, unreachable []roster.Member
	for _, s := range f.allSources() {
		serves, sameRegion := s.serves(addr), s.Region == m.RegionID
		switch {
		case !serves && !sameRegion, f.areSeparate(m.ReportedTo, s.ID, addr):
		case !s.Reachable:
			unreachable = append(unreachable, s.Member)
		case serves && sameRegion:
			both = append(both, s.Member)
		case serves:
			onNetwork = append(onNetwork, s.Member)
		default:
			inRegion = append(inRegion, s.Member)
		}
	}
	for _, nodes := range [][]roster.Member{both, onNetwork, inRegion} {
		if len(nodes) > 0 {
			return nodes
		}
	}
	return unreachable
}

// LocalWait says what has to happen before a machine's site has all of an image or file, as in "image debian-13 is
// copied to n2 (2 of 6 chunks so far)". It is empty if the site has it, or has no node. m may be nil.
func (f *CopyFinder) LocalWait(m *fleet.Machine, of fleet.Content) string {
	if f == nil || m == nil {
		return ""
	}
	if isDamaged(f.Status(), of.Digest) {
		return "the damaged " + of.Title + " is repaired (" + of.Upload + ")"
	}
	nodes := f.LocalNodes(m)
	if len(nodes) == 0 {
		return ""
	}
	if !nodes[0].Reachable {
		return fmt.Sprintf("the local node %s is reachable again and has %s", nodes[0].Name, of.Title)
	}
	var each []string
	for _, node := range nodes {
		if Holds(node, of.Digest) {
			return ""
		}
		each = append(each, CopyProgress(node, of.Digest))
	}
	return of.Title + " is copied to " + strings.Join(each, " or ")
}

// Holds reports whether a node had all of an image or file at its last report.
func Holds(node roster.Member, digest string) bool {
	h, known := node.Described.Images[digest]
	return known && h.Have == h.Total
}

// CopyProgress names a node with how far its copy is.
func CopyProgress(node roster.Member, digest string) string {
	h := node.Described.Images[digest]
	if h.Total == 0 {
		return node.Name + " (not started yet)"
	}
	return fmt.Sprintf("%s (%d of %d chunks so far)", node.Name, h.Have, h.Total)
}

// ReviewWait is what a review says about a LocalWait. who names the machines.
func ReviewWait(who, wait string) string {
	return "Nothing will be erased on " + who + " until " + wait +
		". If the approval expires first, approve the plan again once lpmos image list shows that the copy is complete."
}
