package appliance

import (
	"net/netip"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/netboot/pxe"
	"github.com/lpmos/lpmos/ui/api/shared"
)

// asked reports whether any node has heard from firmware, or from an operating system, with a MAC since a time.
func (n *node) asked(mac string, since time.Time) (firmware, system bool) {
	now := n.member.Now()
	for _, e := range n.events.Of(mac) {
		switch {
		case e.At.Before(since) || e.Stage == "" || e.Stall != "":
		case fleet.IsFuture(e.At, now): // it is from before the clock went back
		case pxe.Stage(e.Stage) == pxe.StageSystem:
			system = true
		default:
			firmware = true
		}
	}
	return firmware, system
}

// leased lists the addresses that this node has given to clients which are no machines, as BMCs are.
func (s netbootAdapter) leased() (addrs []netip.Addr) {
	for _, l := range s.Leases() {
		addr, err := netip.ParseAddr(l.Address)
		if err == nil && (l.State == shared.LeaseLent || l.State == shared.LeaseReserved) {
			addrs = append(addrs, addr)
		}
	}
	return addrs
}
