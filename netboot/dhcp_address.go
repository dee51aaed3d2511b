package netboot

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"github.com/lpmos/lpmos/netboot/lease"
)

// What a link's responder may lend, and to whom.

// choose finds the address to offer.
func (r *responder) choose(req request) (netip.Addr, bool) {
	if fixed, ok := r.fixed(req.machine.MAC); ok {
		return fixed, true
	}
	return r.leases.Offer(req.machine.MAC, r.terms(), req.requested)
}

// terms are what this node may lend to unknown clients now: the whole range when it is
// alone, else its share.
func (r *responder) terms() lease.Terms {
	now := r.now()
	t := lease.Terms{From: []lease.Range{r.link.Range}, Keeps: r.link.Range.Contains, Usable: r.available, Heard: now}
	if r.peers == nil {
		return t
	}
	share := r.peers.Share(r.link.subnet)
	if share.Stale(now) {
		return lease.Terms{Keeps: func(netip.Addr) bool { return false }, Usable: r.available}
	}
	return lease.Terms{From: share.Open(), Keeps: share.Contains, Usable: r.available, Heard: share.Heard}
}

// hearSoon is for an address that others get only once this node has heard what was
// agreed on while a machine had it (Terms.Heard).
func (r *responder) hearSoon() {
	if r.peers != nil {
		r.peers.HearSoon()
	}
}

// poolName is where unknown clients' addresses come from, for people.
func (r *responder) poolName() string {
	if r.peers == nil {
		return r.link.Range.String()
	}
	return "this node's share of " + r.link.Range.String()
}

// authoritative says whether this node may tell a machine that it has no right to addr:
// it may be another node's client. It may of its own addresses, and of what a
// known machine has, which every node knows.
func (r *responder) authoritative(mac string, addr netip.Addr) bool {
	if r.peers == nil {
		return true
	}
	_, known := r.fixed(mac)
	return known || r.peers.Share(r.link.subnet).Contains(addr)
}

// binding is the address the machine may believe it has: the fleet's, or the
// one in the book.
func (r *responder) binding(mac string) (netip.Addr, bool) {
	if fixed, ok := r.fixed(mac); ok {
		return fixed, true
	}
	held, ok := r.leases.Of(mac)
	if !ok || !r.available(held.Addr) {
		return netip.Addr{}, false
	}
	return held.Addr, true
}

// has reports whether this node knows the machine to have addr now.
func (r *responder) has(mac string, addr netip.Addr) bool {
	if fixed, ok := r.fixed(mac); ok {
		return fixed == addr
	}
	held, ok := r.leases.Of(mac)
	return ok && held.Addr == addr && r.now().Before(held.Until)
}

// fixed is the address a known machine keeps for ever, if it is of this network.
func (r *responder) fixed(mac string) (netip.Addr, bool) {
	a, ok := r.fleet.Address(mac)
	return a, ok && r.link.usable(a)
}

// available says whether an unknown client may have addr.
func (r *responder) available(a netip.Addr) bool {
	named := func(n link) bool { return n.names(a) } // a relay may be of another network than its machines
	return r.link.Range.Contains(a) && r.link.usable(a) && !slices.ContainsFunc(r.networks, named) && !r.fleet.Taken(a)
}

// leaseFor is how long the machine is lent an address.
func (r *responder) leaseFor(req request) time.Duration {
	if req.machine.Firmware.Netboots() {
		return req.leaseTime(leaseBooting)
	}
	return req.leaseTime(cmp.Or(r.options(req).LeaseTime, LeaseUsual))
}
