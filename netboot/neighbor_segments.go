package netboot

import (
	"net/netip"
	"time"

	"github.com/lpmos/lpmos/netboot/internal/subnetindex"
	"github.com/lpmos/lpmos/netboot/lease"
)

// maxUnsignedOverlaps limits the relayed networks that one unsigned hello affects, since anyone can send one for 0.0.0.0/0.
const maxUnsignedOverlaps = 16

// segmentTable indexes the segments of an interface. It is immutable, but its segments are not.
type segmentTable struct {
	all      []*segment // the primary network first
	attached []*segment
	subnets  subnetindex.Index[*segment]
}

// setNetworks follows a change of the settings. A subnet that stays keeps what is known about it.
func (n *neighbors) setNetworks(networks *networkTable) {
	now := n.leases.Now()
	n.mu.Lock()
	defer n.mu.Unlock()
	table := &segmentTable{}
	for _, network := range networks.all {
		seg := n.segment(network.subnet)
		if seg == nil {
			seg = &segment{
				subnet: network.subnet, addr: network.addr, behind: network.behind, shared: now,
				signed: map[neighborKey]*neighbor{}, unsigned: map[netip.Addr]*unsignedNode{},
			}
		}
		if network.Mode == ModeDHCP {
			seg.pool = network.Range
		}
		table.all = append(table.all, seg)
		if !seg.behind {
			table.attached = append(table.attached, seg)
		}
	}
	table.subnets = subnetindex.New(table.all, func(seg *segment) netip.Prefix { return seg.subnet })
	n.segments.Store(table)
}

// segment returns nil if the subnet is not served. That can happen to a request while its network is removed.
func (n *neighbors) segment(subnet netip.Prefix) *segment {
	table := n.segments.Load()
	if len(table.all) > 0 && table.all[0].subnet == subnet { // most packets
		return table.all[0]
	}
	seg, ok := table.subnets.Find(subnet.Addr())
	if !ok || seg.subnet != subnet {
		return nil
	}
	return seg
}

// concernedBy returns the segments that record a hello about a subnet. Attached segments record every sender. Relayed
// segments do not, because the sender may lease addresses there undetected, through another interface.
func (t *segmentTable) concernedBy(subnet netip.Prefix, signed bool) []*segment {
	concerned := append([]*segment(nil), t.attached...)
	overlapping := t.subnets.Overlapping(subnet)
	if !signed {
		overlapping = overlapping[:min(len(overlapping), maxUnsignedOverlaps)]
	}
	for _, entry := range overlapping {
		if entry.Value.behind {
			concerned = append(concerned, entry.Value)
		}
	}
	return concerned
}

// unsignedSources returns the segments whose unsigned nodes count for seg. A relayed network cannot be queried, so a
// node on the primary network is assumed to serve it too.
func (n *neighbors) unsignedSources(seg *segment) []*segment {
	if seg.behind {
		return []*segment{seg, n.segments.Load().all[0]}
	}
	return []*segment{seg}
}

// isStarting reports whether neighbors may still be listing their leases. neighbors.mu is held.
func (seg *segment) isStarting(now time.Time) bool {
	return seg.started.IsZero() || now.Sub(seg.started) < listenFirst
}

func (n *neighbors) poolOf(seg *segment) lease.Range {
	n.mu.Lock()
	defer n.mu.Unlock()
	return seg.pool
}
