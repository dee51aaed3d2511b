package netboot

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/netboot/lease"
)

// AddressConflict says why an address cannot be given to a machine with these cards and other
// ids, as far as this node knows and the fleet does not: a sentence that goes on after
// the address. Empty if there is nothing against it.
func (s *Server) AddressConflict(addr netip.Addr, macs, ids []string) string {
	mine := func(word string) bool {
		mac, isMAC := ParseMAC(word)
		return isMAC && slices.Contains(macs, mac) || slices.ContainsFunc(ids, func(id string) bool { return id != "" && strings.EqualFold(id, word) })
	}
	if word, ok := s.reserved.configured[addr]; ok && !mine(word) {
		return "is reserved for " + clip(word) + " in the configuration"
	}
	for _, other := range s.reserved.addrs {
		if word := s.reserved.configured[other]; other != addr && mine(word) {
			return fmt.Sprintf("conflicts with the configuration, which reserves %s for %s", other, clip(word))
		}
	}
	for _, n := range s.served() {
		if n.subnet.Contains(addr) && (!n.usable(addr) || n.names(addr)) {
			return fmt.Sprintf("belongs to a router, a name server, a relay or this node on %s", n.subnet)
		}
	}
	for _, h := range s.leases.Table() {
		switch {
		case h.Addr != addr:
		case h.State == lease.Resting:
			return "is blocked for now: " + h.Why
		case h.State == lease.Active && !slices.Contains(macs, h.MAC):
			return fmt.Sprintf("is leased to %s until %s", h.MAC, h.Until.UTC().Format("15:04:05 MST"))
		}
	}
	return ""
}

// served are the networks of all links that are open.
func (s *Server) served() (out []link) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, o := range s.others {
		out = append(out, o.link.all()...)
	}
	return out
}
