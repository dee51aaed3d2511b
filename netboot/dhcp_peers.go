package netboot

import (
	"net/netip"
	"sync"
	"time"

	"github.com/lpmos/lpmos/netboot/lease"
)

// Peers are the other nodes of the cluster, as far as they matter to the
// machines of one network. Its methods are called for every packet: they answer
// from memory and are safe for concurrent use.
type Peers interface {
	// Nodes are the base URLs of other nodes ("https://10.77.0.2:80") that a machine
	// can turn to which reached this one at the given address, best first.
	Nodes(own netip.AddrPort) []string

	// Addresses are all by which the other nodes serve machines, on whatever network: a
	// node may have several on one wire, and this one none of those networks.
	Addresses() []netip.Addr

	// Answering are the ids of the nodes that serve the network in that mode and are
	// known to be alive; self, the id of this node, is among them.
	Answering(network netip.Prefix, mode Mode) (self string, alive []string)

	// Share is what this node may lend to unknown clients on the network now.
	Share(network netip.Prefix) lease.Share

	// HearSoon asks for Share.Heard to become later soon: an address waits for it. It
	// returns at once.
	HearSoon()
}

// yields remembers which blocks this node has offered to yield, and when last.
type yields struct {
	mu   sync.Mutex
	last map[lease.Range]time.Time
}

// yieldRest is how long after an offer to yield it may still be accepted: one whose
// answer was lost can be on its way for as long as a command lives.
const yieldRest = time.Minute

// Yield says which blocks of a pool, by their places, this node is to yield now: those
// that another waits for and of which nobody holds an address any more. They
// are lent from no more, whatever comes of the offer, until it is certain that
// nobody else has got them.
func (s *Server) Yield(self string, pool []lease.PoolBlock) []int {
	s.yields.mu.Lock()
	defer s.yields.mu.Unlock()
	if s.yields.last == nil {
		s.yields.last = map[lease.Range]time.Time{}
	}
	now := s.cfg.Now()
	var places []int
	for i, b := range pool {
		if b.Owner != self {
			continue
		}
		last, offered := s.yields.last[b.Range]
		switch {
		case b.Wanted != "" && s.leases.Vacate(b.Range):
			s.yields.last[b.Range] = now
			places = append(places, i)
		case b.Wanted == "" && (!offered || now.Sub(last) >= yieldRest):
			// Who waited for it is gone. Who waits for it next has to find it closed again.
			delete(s.yields.last, b.Range)
			s.leases.Reopen(b.Range)
		}
	}
	return places
}
