package fleet

import (
	"cmp"
	"encoding/binary"
	"net/netip"
	"slices"
	"time"
)

// Pool is the range of addresses that unknown clients get on one network, split into blocks that
// each belong to one node. Two nodes never lease the same address, even when they cannot reach each
// other; without blocks, a node that is cut off could not boot new machines.
type Pool struct {
	Network string `json:"network"` // "10.0.0.0/24"
	First   string `json:"first"`   // of the most recently claimed range; empty if the network has none
	Last    string `json:"last"`
	// Blocks never overlap. A block is identified by its index, which never changes, and may end up
	// outside the range when the range changes.
	Blocks []PoolBlock `json:"blocks"`
	// Retired marks the pool of a relayed network that an admin has removed.
	Retired bool `json:"retired,omitempty"`
}

// PoolBlock is a run of addresses that one node leases.
type PoolBlock struct {
	First  string `json:"first"`
	Last   string `json:"last"`
	Owner  string `json:"owner"`            // id of a node
	Wanted string `json:"wanted,omitempty"` // id of the node that should get it
	// FreedAt is set when the owner was removed or dropped the block from its range. Another node may
	// take the block once the owner's last lease must have expired.
	FreedAt time.Time `json:"freed_at,omitzero"`
}

// Pool of a network in CIDR form, or nil.
func (s *State) Pool(network string) *Pool { return s.pools[network] }

// Pools sorted by network.
func (s *State) Pools() []*Pool { return sorted(s.pools) }

func (p *Pool) subnet() netip.Prefix {
	subnet, _ := netip.ParsePrefix(p.Network) // an invalid one contains nothing
	return subnet
}

// PoolsAt returns the pools whose networks contain an address, in the order of Pools. Its cost does not grow with
// the number of networks.
func (s *State) PoolsAt(addr netip.Addr) (found []*Pool) {
	if len(s.pools) <= addr.BitLen() {
		for _, p := range s.pools {
			if p.subnet().Contains(addr) {
				found = append(found, p)
			}
		}
	} else {
		for bits := range addr.BitLen() + 1 {
			if p := s.pools[netip.PrefixFrom(addr, bits).Masked().String()]; p != nil {
				found = append(found, p)
			}
		}
	}
	slices.SortFunc(found, func(a, b *Pool) int { return cmp.Compare(a.Network, b.Network) })
	return found
}

// Covers reports whether each address from first to last is in a block.
func (p *Pool) Covers(first, last netip.Addr) bool {
	return len(p.gaps(span{number(first), number(last)}, LevelRacks)) == 0
}

// Lends reports whether the node may lease the block's addresses.
func (b PoolBlock) Lends(node string) bool { return b.Owner == node && b.FreedAt.IsZero() }

// Free reports whether a node may take the block at that time.
func (b PoolBlock) Free(at time.Time) bool {
	return !b.FreedAt.IsZero() && !at.Before(b.FreedAt.Add(blockGrace))
}

// span is an inclusive range of IPv4 addresses, as numbers.
type span struct{ first, last uint32 }

func emptySpan() span { return span{1, 0} }

func (sp span) isEmpty() bool { return sp.first > sp.last }

// cut splits a span into the part inside r, which may be empty, and the parts outside it.
func (sp span) cut(r span) (inside span, outside []span) {
	inside = span{max(sp.first, r.first), min(sp.last, r.last)}
	if inside.isEmpty() {
		return emptySpan(), []span{sp}
	}
	if sp.first < inside.first {
		outside = append(outside, span{sp.first, inside.first - 1})
	}
	if sp.last > inside.last {
		outside = append(outside, span{inside.last + 1, sp.last})
	}
	return inside, outside
}

func (b PoolBlock) span() span {
	first, err := netip.ParseAddr(b.First)
	last, err2 := netip.ParseAddr(b.Last)
	if err != nil || err2 != nil || !first.Is4() || !last.Is4() {
		return emptySpan()
	}
	return span{number(first), number(last)}
}

func number(a netip.Addr) uint32 {
	b := a.As4()
	return binary.BigEndian.Uint32(b[:])
}

func address(n uint32) string {
	var b [4]byte
	binary.BigEndian.PutUint32(b[:], n)
	return netip.AddrFrom4(b).String()
}
