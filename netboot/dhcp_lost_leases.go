package netboot

import (
	"net/netip"
	"slices"

	"github.com/lpmos/lpmos/agent/plain/service"
	"github.com/lpmos/lpmos/netboot/lease"
)

// LeaseHealth reports on the lease file.
func (s *Server) LeaseHealth() service.Report { return s.leases.Health() }

// mayHaveLeased reports whether this node may have leased addr to a client, and lost the record with its lease file.
// No other node renews such a lease, even on a shared network.
func (r *responder) mayHaveLeased(s standing, mac string, addr netip.Addr) bool {
	if r.leases.HoldLeft() == 0 || s.starting || (s.stale && s.unsigned) {
		return false
	}
	return s.share.Contains(addr) && !lease.Within(s.claims, addr) && !r.leases.HeldElsewhere(mac, addr)
}

// mayBeLost reports whether a machine has to wait for an address of the network, because its lease may have been lost.
func (s *Server) mayBeLost(n link, addr netip.Addr, macs []string) bool {
	if !n.Range.Contains(addr) || !s.leases.MayBeLost(addr, macs) {
		return false
	}
	isServedTo := func(mac string) bool {
		own, ok := s.reserved.Address(mac)
		return ok && own == addr
	}
	return !slices.ContainsFunc(macs, isServedTo)
}
