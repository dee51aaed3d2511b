package netboot

import (
	"net/netip"
	"time"

	"github.com/lpmos/lpmos/netboot/lease"
)

// Peers are the other nodes of the cluster. The methods are called for every packet, so they must
// answer from memory and be safe for concurrent use.
type Peers interface {
	// Nodes returns fallback URLs ("https://10.77.0.2:80") for a machine that reached own, best first.
	Nodes(own netip.AddrPort) []string

	// Addresses returns all peers' serving addresses, even in networks that this node is not in.
	Addresses() []netip.Addr

	// Answering returns this node's id, and all live nodes that serve the network in that mode.
	Answering(network netip.Prefix, mode Mode) (self string, alive []string)

	// Share is what this node may lease to unknown clients on the network now.
	Share(network netip.Prefix) lease.Share

	// AtOtherSite reports whether the known machine that has an address is on a separate network with the same subnet.
	AtOtherSite(addr netip.Addr) bool

	// HearSoon asks for Share.Heard to advance soon, because an address depends on it. It does not block.
	HearSoon()
}

// yieldRest is how long an offer to yield may still be committed after its reply was lost.
const yieldRest = time.Minute

// Yield returns the indexes of the blocks to hand over now: those that a peer wants and no client
// uses. They stay closed until it is certain that no peer got them.
func (s *Server) Yield(self string, pool []lease.PoolBlock) []int {
	var places []int
	for i, b := range pool {
		if b.Owner != self {
			continue
		}
		switch {
		case b.Wanted == "":
			// The peer that wanted it is gone. The next one closes it again.
			s.leases.ReopenAfter(b.Range, yieldRest)
		case s.leases.Vacate(b.Range):
			places = append(places, i)
		}
	}
	return places
}
