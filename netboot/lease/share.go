package lease

import (
	"net/netip"
	"slices"
	"time"
)

// Share is a node's part of the addresses that unknown clients draw from. The parts of
// all nodes are agreed on and never overlap, so that two nodes never lend one
// address, even when they do not hear of each other.
type Share struct {
	Blocks []Block // those of this node alone
	// Heard is up to when this node knows all that was agreed on. It should come
	// from the clock that also gives a Server its time, so that what has passed
	// since is what really has.
	Heard time.Time
}

// Block is a run of addresses.
type Block struct {
	Range
	// Wanted says that another node waits for it: what is lent is lent on, but
	// nothing new.
	Wanted bool
}

// MaxIsolation is how long a node goes on to lend to unknown clients without hearing what
// the others agree on. Others may take over what a removed node lent only when
// this time and the longest lease have passed.
const MaxIsolation = 24 * time.Hour

// Stale reports whether so much has happened unheard, perhaps, that nothing of
// the share may be lent: a node that has just started has heard nothing yet. A
// machine that slept has a clock that stood still and one that did not; the
// longer time counts.
func (s Share) Stale(now time.Time) bool {
	return s.Heard.IsZero() || now.Sub(s.Heard) > MaxIsolation || now.Round(0).Sub(s.Heard.Round(0)) > MaxIsolation
}

// Contains reports whether the address is this node's to lend, be it wanted or not.
func (s Share) Contains(a netip.Addr) bool {
	return slices.ContainsFunc(s.Blocks, func(b Block) bool { return b.Contains(a) })
}

// Open are the blocks that are lent from to new nodes.
func (s Share) Open() []Range {
	var out []Range
	for _, b := range s.Blocks {
		if !b.Wanted {
			out = append(out, b.Range)
		}
	}
	return out
}

// PoolBlock is a block of a network's range as the nodes have agreed on it.
type PoolBlock struct {
	Range
	Owner  string // id of the node that lends it; empty while nobody does
	Wanted string // id of the node that waits for it
}

// ShareOf is the share of one node, which knows all that was agreed on up to heard.
func ShareOf(self string, pool []PoolBlock, heard time.Time) Share {
	s := Share{Heard: heard}
	for _, b := range pool {
		if b.Owner == self {
			s.Blocks = append(s.Blocks, Block{Range: b.Range, Wanted: b.Wanted != ""})
		}
	}
	return s
}
