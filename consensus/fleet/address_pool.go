package fleet

import (
	"encoding/binary"
	"net/netip"
	"time"
)

// Pool is the range of addresses that unknown clients get on one network, split into blocks that
// each belong to one node. Two nodes never lease the same address, even when they cannot reach each
// other; without blocks, a node that is cut off could not boot new machines.
type Pool struct {
	Network string `json:"network"` // "10.0.0.0/24"
	First   string `json:"first"`   // of the most recently claimed range
	Last    string `json:"last"`
	// Blocks never overlap. A block is identified by its index, which never changes, and may end up
	// outside the range when the range changes.
	Blocks []PoolBlock `json:"blocks"`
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

// Lends reports whether the node may lease the block's addresses.
func (b PoolBlock) Lends(node string) bool { return b.Owner == node && b.FreedAt.IsZero() }

// Free reports whether a node may take the block at that time.
func (b PoolBlock) Free(at time.Time) bool {
	return !b.FreedAt.IsZero() && !at.Before(b.FreedAt.Add(blockGrace))
}

// span is an inclusive range of IPv4 addresses, as numbers.
type span struct{ first, last uint32 }

func (b PoolBlock) span() span {
	first, err := netip.ParseAddr(b.First)
	last, err2 := netip.ParseAddr(b.Last)
	if err != nil || err2 != nil || !first.Is4() || !last.Is4() {
		return span{1, 0} // empty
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
