package netboot

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/netboot/lease"
)

// AddressConflict says why a machine with these MACs and ids cannot have an address, for reasons that
// only this node knows. The text follows the address in a sentence; empty means no conflict.
func (s *Server) AddressConflict(addr netip.Addr, macs, ids []string) string {
	return s.HandoverConflict(addr, macs, ids, nil)
}

// HandoverConflict is AddressConflict for an address that the cards in leaving give up. Their lease is no
// conflict, because the address is not served before that has run out.
func (s *Server) HandoverConflict(addr netip.Addr, macs, ids, leaving []string) string {
	mine := func(owner string) bool {
		mac, isMAC := ParseMAC(owner)
		return isMAC && slices.Contains(macs, mac) || slices.ContainsFunc(ids, func(id string) bool { return id != "" && strings.EqualFold(id, owner) })
	}
	list := s.reserved.list.Load()
	if owner, ok := list.configured[addr]; ok && !mine(owner) {
		return "is reserved for " + clip(owner) + " in the configuration"
	}
	for _, id := range slices.Concat(macs, ids) {
		if other := cmp.Or(list.byMAC[id], list.byID[strings.ToLower(id)]); other.IsValid() && other != addr {
			return fmt.Sprintf("conflicts with the configuration, which reserves %s for %s", other, clip(list.configured[other]))
		}
	}
	for _, n := range s.servedAt(addr) {
		if n.subnet.Contains(addr) && (!n.usable(addr) || n.names(addr)) {
			return fmt.Sprintf("is in use by a gateway, DNS server, DHCP relay or this node on %s", n.subnet)
		}
		if s.mayBeLost(n, addr, slices.Concat(macs, leaving)) {
			return "may still be leased, because this node lost its lease file (see lpmos status); use an address outside the DHCP range"
		}
	}
	switch h := s.leases.InUseAt(addr); {
	case h.State == lease.Resting:
		return "is temporarily blocked: " + h.Why
	case h.State == lease.Active && !slices.Contains(macs, h.MAC) && !slices.Contains(leaving, h.MAC):
		return fmt.Sprintf("is leased to %s until %s", h.MAC, h.Until.UTC().Format("15:04:05 MST"))
	}
	return ""
}
