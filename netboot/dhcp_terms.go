package netboot

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	"github.com/lpmos/lpmos/netboot/lease"
)

// standing is what decides which addresses this node may lease on a network: the log's word, and the wire's.
type standing struct {
	share         lease.Share
	synced, stale bool
	company
}

func (r *responder) standing() standing {
	now := r.leases.Now()
	s := standing{share: r.peers.Share(r.link.subnet)}
	s.synced = s.share.IsSynced(now)
	s.stale = s.share.Stale(now)
	s.company = r.neighbors.company(r.link.subnet, !s.stale, now)
	return s
}

// isOnlyNode reports whether neither the log nor the wire knows of another node on the network.
func (s standing) isOnlyNode() bool { return s.share.Sole && s.alone }

// terms says where this node may grant new leases now. An active lease is renewed wherever it lies.
func (r *responder) terms() lease.Terms {
	if r.peers == nil {
		return lease.Terms{From: []lease.Range{r.link.Range}, Usable: r.available, Heard: r.leases.Now()}
	}
	s := r.standing()
	t := lease.Terms{Usable: r.available, Keeps: r.keeps, Heard: s.share.Heard, Unsynced: !s.synced}
	// A stale share may have gone to another node meanwhile. A neighbor would say so, but an unsigned node does not.
	if s.starting || (s.stale && s.unsigned) {
		return t
	}
	t.From = s.share.Open()
	t.LastResort = r.leases.LastResort(s.share)
	if len(s.claims) > 0 {
		isClaimed := func(block lease.Range) bool { return slices.ContainsFunc(s.claims, block.Overlaps) }
		t.From = slices.DeleteFunc(t.From, isClaimed)
		t.LastResort = slices.DeleteFunc(t.LastResort, isClaimed)
	}
	if !s.isOnlyNode() {
		return t
	}
	if s.settled || !r.link.NoProbe {
		t.Spare = s.share.Spare
	}
	if !s.synced {
		t.Heard = r.leases.Now() // no other node can be serving an expired lease's address here
	}
	return t
}

// limitation says why this node leases less than its whole range, and what to do about it, or is empty.
func (r *responder) limitation() string {
	if r.peers == nil {
		return ""
	}
	s := r.standing()
	switch {
	case s.share.AwaitsUpgrade:
		return "this node gives out no new addresses until all nodes are upgraded; run lpmos status to see which are not"
	case s.stale && s.unsigned && s.other.IsValid():
		return fmt.Sprintf("this node has no quorum and cannot rule out a range overlap with the DHCP server or older LPMOS node at %s; "+
			"restore the connection to the other nodes, or stop that server", s.other)
	case slices.ContainsFunc(s.share.Open(), func(b lease.Range) bool { return slices.ContainsFunc(s.claims, b.Overlaps) }):
		return fmt.Sprintf("another LPMOS node (%s) claims the same addresses; stop the node that was removed or recovered", s.other)
	case !s.share.Sole:
		return "the rest of the DHCP range is assigned to other nodes on this network, or to a node removed in the last 26 hours; " +
			"if a node is permanently offline, remove it with lpmos node remove"
	case slices.Contains(r.peers.Addresses(), s.other) && len(s.share.Spare) > 0:
		return fmt.Sprintf("this node shares the network with the node at %s, so a removed node's addresses are not reused until "+
			"26 hours after its removal, or 2 hours after a restore or recovery; to reuse them now, stop one of the two nodes", s.other)
	case s.other.IsValid():
		return fmt.Sprintf("this node uses only its share of the DHCP range while another DHCP server or LPMOS node is running at %s; "+
			"if that is a removed node, stop it", s.other)
	case len(s.share.Spare) > 0 && r.link.NoProbe && !s.settled:
		return "with no_probe, this node uses the rest of the DHCP range only after 90 minutes as the only server on the network, " +
			"when all earlier leases have been renewed or have expired; remove no_probe to use the full range now"
	}
	return ""
}

// onlyNodeAt returns the responder of an address's network, if this is the only node there.
func (s *Server) onlyNodeAt(addr netip.Addr) (*responder, bool) {
	for _, r := range s.responders() {
		n, ok := r.networks.find(addr)
		if ok && n.Mode == ModeDHCP && r.neighbors != nil {
			r = r.at(*n)
			return r, r.standing().isOnlyNode()
		}
	}
	return nil, false
}

// Vouches reports whether a machine with these MACs can have an address of a removed node's share. It can if this
// is the only node on the network, and no other host uses the address. It may wait for a probe.
func (s *Server) Vouches(ctx context.Context, addr netip.Addr, macs []string) bool {
	r, ok := s.onlyNodeAt(addr)
	if !ok {
		return false
	}
	probe := r.probe
	if r.link.behind {
		probe = r.echo
	}
	if r.standing().settled {
		return true
	}
	if probe == nil {
		return false
	}
	card := probe(ctx, addr)
	if card == "" || slices.Contains(macs, card) {
		return true
	}
	if card != notProbed {
		r.leases.Block(addr, card) // so that it is not probed again at once
	}
	return false
}
