package netboot

import (
	"cmp"
	"net/netip"
	"slices"
	"time"
)

// hearSoon asks for a sync with the cluster, which frees recently ended leases (Terms.Heard).
func (r *responder) hearSoon() {
	if r.peers != nil {
		r.peers.HearSoon()
	}
}

// poolName describes the addresses that unknown clients draw from.
func (r *responder) poolName() string {
	if r.peers == nil || r.standing().isOnlyNode() {
		return r.link.Range.String()
	}
	return "this node's share of " + r.link.Range.String()
}

// authoritative reports whether this node may deny addr to a machine, which could be a peer's client.
// It may for its own share, and for known machines, on which all nodes agree.
func (r *responder) authoritative(mac string, addr netip.Addr) bool {
	if r.peers == nil {
		return true
	}
	_, known := r.fixed(mac)
	return known || (r.peers.Share(r.link.subnet).Contains(addr) && !r.leases.HeldElsewhere(mac, addr))
}

// binding is the address that the machine may believe it has: its fixed one, or its lease.
func (r *responder) binding(mac string) (netip.Addr, bool) {
	if fixed, ok := r.fixed(mac); ok {
		return fixed, true
	}
	held, ok := r.leases.Of(mac)
	if ok && (r.available(held.Addr) || r.keeps(held.Addr)) {
		return held.Addr, true
	}
	return netip.Addr{}, false
}

// keeps reports whether a client may keep an address that a known machine has taken since, at another site.
func (r *responder) keeps(a netip.Addr) bool {
	return r.peers != nil && r.inRange(a) && r.peers.AtOtherSite(a)
}

// has reports whether this node knows the machine to have addr now.
func (r *responder) has(mac string, addr netip.Addr) bool {
	if fixed, ok := r.fixed(mac); ok {
		return fixed == addr
	}
	held, ok := r.leases.Of(mac)
	return ok && held.Addr == addr && r.leases.Now().Before(held.Until)
}

// fixed is a known machine's permanent address, if it is in this network. It waits while another client has it.
func (r *responder) fixed(mac string) (netip.Addr, bool) {
	a, ok := r.fleet.Address(mac)
	if !ok || !r.link.usable(a) {
		return a, false
	}
	if r.link.Range.Contains(a) {
		return a, !r.heldByAnother(a, mac)
	}
	// A lease from an earlier range may still be running.
	isFreeFor := func(nic string) bool { return !r.leases.HeldByAnother(a, nic) }
	return a, isFreeFor(mac) || slices.ContainsFunc(r.reserved.recordOf(mac).sameClient(), isFreeFor)
}

// available reports whether an unknown client may have addr.
func (r *responder) available(a netip.Addr) bool {
	return r.inRange(a) && !r.fleet.Taken(a)
}

// inRange reports whether the settings allow leasing an address. The store calls it under its lock, so a request
// that began before a change of the range cannot get a lease outside the new range.
func (r *responder) inRange(a netip.Addr) bool {
	if !r.link.Range.Contains(a) {
		return false
	}
	n := &r.link
	latest := r.current().networks
	if latest != r.networks {
		n, _ = latest.find(a)
		if n == nil || !n.Range.Contains(a) {
			return false
		}
	}
	return n.usable(a) && !latest.servers[a.As4()]
}

// outOfRange is the message of a NAK after a change of the range.
const outOfRange = "address is no longer in the DHCP range"

// mustMove reports whether the client has an active lease of addr from this node that the settings no longer allow.
// The lease stays in the store until it expires or the client takes another address.
func (r *responder) mustMove(mac string, addr netip.Addr) bool {
	if r.inRange(addr) {
		return false
	}
	_, isFixed := r.fixed(mac)
	return !isFixed && r.has(mac, addr)
}

// mayBePeersClient reports whether a relayed renewal may be meant for another node. A relay forwards it to all nodes.
func (r *responder) mayBePeersClient(req request) bool {
	return req.relay.IsValid() && r.link.Range.Contains(req.client) && !r.authoritative(req.machine.MAC, req.client)
}

// leaseFor is the lease time for this client.
func (r *responder) leaseFor(req request) time.Duration {
	if req.machine.Firmware.Netboots() {
		return req.leaseTime(leaseBooting)
	}
	return req.leaseTime(cmp.Or(r.options(req).LeaseTime, LeaseUsual))
}
