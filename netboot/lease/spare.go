package lease

import (
	"encoding/binary"
	"hash/crc32"
	"net/netip"
	"slices"
)

// Relation is what the cluster knows about another member that leases addresses in the same subnet.
type Relation int

// The relations.
const (
	Unmet    Relation = iota // the two nodes have not been up together yet
	Sharing                  // it is on the same network, or that cannot be ruled out
	Separate                 // it is on another network with the same subnet
)

// spareParts is how many parts a range is cut into for SpareOf.
const spareParts = 16

// SpareOf returns the parts of a range that a node may lease beyond its share while no other node answers on the
// network: those of removed nodes, of nodes on separate networks, and of nobody. sole is false, and nothing is
// spare, if a member shares the network: that member may be alive behind a broken switch, or return with leases.
func SpareOf(self string, whole Range, pool []PoolBlock, relation func(node string) Relation) (spare []Range, sole bool) {
	spare = whole.parts(spareParts)
	for _, b := range pool {
		for _, node := range []string{b.Owner, b.Wanted} {
			if node != "" && node != self && relation(node) == Sharing {
				return nil, false
			}
		}
		other := b.Owner
		if other == self {
			other = b.Wanted
		}
		if b.Owner != "" && (other == "" || relation(other) != Separate) {
			spare = without(spare, b.Range)
		}
	}
	// A node fills its own share from the bottom. Starting near the top, at a place that depends on the node,
	// keeps away from the leases of a predecessor, whose clients may be powered off and miss the probe.
	slices.Reverse(spare)
	start := int(crc32.ChecksumIEEE([]byte(self)) % uint32(max(len(spare)/2, 1)))
	return slices.Concat(spare[start:], spare[:start]), true
}

// parts cuts a range into n parts of about the same size, or fewer if it is small.
func (r Range) parts(n uint64) (out []Range) {
	if !r.First.Is4() || !r.Last.Is4() {
		return nil
	}
	first := uint64(binary.BigEndian.Uint32(r.First.AsSlice()))
	size := uint64(binary.BigEndian.Uint32(r.Last.AsSlice())) - first + 1
	at := func(offset uint64) netip.Addr {
		return netip.AddrFrom4([4]byte(binary.BigEndian.AppendUint32(nil, uint32(first+offset))))
	}
	n = min(n, size)
	for i := range n {
		out = append(out, Range{First: at(i * size / n), Last: at((i+1)*size/n - 1)})
	}
	return out
}

// without removes the addresses of cut from the ranges.
func without(ranges []Range, cut Range) (out []Range) {
	for _, r := range ranges {
		if !r.Overlaps(cut) {
			out = append(out, r)
			continue
		}
		if r.First.Less(cut.First) {
			out = append(out, Range{First: r.First, Last: cut.First.Prev()})
		}
		if cut.Last.Less(r.Last) {
			out = append(out, Range{First: cut.Last.Next(), Last: r.Last})
		}
	}
	return out
}
