package lease

import (
	"net/netip"
	"slices"
	"time"
)

// Share is a node's part of the address pool. Shares are agreed on and never overlap. Without them, a
// node that is cut off from the majority could not boot new machines without risking duplicate
// addresses.
type Share struct {
	Blocks []Block // owned by this node
	// Heard is when this node was last known to be up to date, by the store's clock.
	Heard time.Time
	// Spare and Sole are the results of SpareOf.
	Spare []Range
	Sole  bool
	// AwaitsUpgrade says that the share is empty until all nodes are upgraded. Active leases are still renewed.
	AwaitsUpgrade bool
}

// Block is a run of addresses.
type Block struct {
	Range
	// Wanted means that a peer waits for it: leases are renewed, and new ones granted only as a last resort.
	Wanted bool
}

// MaxIsolation is how long a disconnected node can be sure of its share. Peers may take over a removed node's
// share only after this time plus the longest lease.
const MaxIsolation = 24 * time.Hour

// syncedWithin allows for a few missed syncs.
const syncedWithin = time.Minute

// IsSynced reports whether the node is in touch with the cluster.
func (s Share) IsSynced(now time.Time) bool { return now.Sub(s.Heard) < syncedWithin }

// Stale reports whether the share may have gone to another node, as it may right after a start. Both clocks are
// checked, because the monotonic one stops during suspend.
func (s Share) Stale(now time.Time) bool {
	return s.Heard.IsZero() || now.Sub(s.Heard) > MaxIsolation || now.Round(0).Sub(s.Heard.Round(0)) > MaxIsolation
}

// Contains reports whether the address is in the share, in a wanted block or not.
func (s Share) Contains(a netip.Addr) bool {
	return slices.ContainsFunc(s.Blocks, func(b Block) bool { return b.Contains(a) })
}

// Open returns the blocks that new leases may come from.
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
	Owner  string // id of the node that leases it; empty while nobody does
	Wanted string // id of the node that waits for it
}

// ShareOf returns the share of a node that was up to date at heard.
func ShareOf(self string, pool []PoolBlock, heard time.Time) Share {
	s := Share{Heard: heard}
	for _, b := range pool {
		if b.Owner == self {
			s.Blocks = append(s.Blocks, Block{Range: b.Range, Wanted: b.Wanted != ""})
		}
	}
	return s
}
