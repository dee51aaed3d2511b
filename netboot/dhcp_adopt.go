package netboot

import (
	"context"
	"net/netip"

	"github.com/lpmos/lpmos/netboot/lease"
)

// After a replacement or a restore, clients hold leases that this node has no record of. The only node on a network
// confirms them: no other server will, and a NAK would take a running BMC off the network. So does a node that has lost its
// lease file, for the addresses of its own share.

// mayAdopt reports whether a client that asks to keep addr has no active lease here, and may get one.
func (r *responder) mayAdopt(mac string, addr netip.Addr) bool {
	if r.neighbors == nil {
		return false
	}
	own, had := r.leases.Of(mac)
	if had && r.leases.Now().Before(own.Until) {
		return false
	}
	if _, known := r.fixed(mac); known || !r.available(addr) {
		return false
	}
	s := r.standing()
	return s.starting || s.isOnlyNode() || lease.Within(s.share.Spare, addr) || r.mayHaveLeased(s, mac, addr)
}

// mayConfirm reports whether no other node could have leased addr to the client.
func (r *responder) mayConfirm(s standing, mac string, addr netip.Addr) bool {
	return s.isOnlyNode() || r.mayHaveLeased(s, mac, addr)
}

// adopt answers such a client. While another server is around it sends no NAK, since that may pass before the lease ends.
func (r *responder) adopt(ctx context.Context, req request, addr netip.Addr) (reply, bool) {
	otherServer := r.pauseReason() != "" && !r.behindRelay(req)
	if otherServer || !r.mayConfirm(r.standing(), req.machine.MAC, addr) {
		if own, _ := r.leases.Of(req.machine.MAC); own.Addr == addr {
			return r.renew(ctx, req, addr)
		}
		return r.drop(req, "unknown client", "")
	}
	if !r.unknownClients.Allow(r.now()) {
		return r.drop(req, "too many strangers", "")
	}
	return reply{later: func(ready func(finish)) {
		go ready(func() (reply, bool) {
			out, ok := r.confirm(ctx, req, addr)
			return out.wait(ok)
		})
	}}, true
}

// confirm checks the wire, and leases addr to a client that says it has it.
func (r *responder) confirm(ctx context.Context, req request, addr netip.Addr) (reply, bool) {
	wait := r.neighbors.ask(r.link.subnet)
	// A client that reboots may come from another network with this subnet. One that renews already uses the address.
	if !req.client.IsValid() && !r.link.behind && r.probe != nil {
		switch card := r.probe(ctx, addr); card {
		case "", req.machine.MAC:
		case notProbed:
			return r.drop(req, "probes busy", "")
		default:
			return r.nak(req, "address is in use by another machine"), true
		}
	}
	wait(ctx)
	s := r.standing()
	if !r.mayConfirm(s, req.machine.MAC, addr) {
		return r.drop(req, "unknown client", "")
	}
	terms := r.terms()
	terms.Spare = s.share.Spare // also where probing is off
	if r.mayHaveLeased(s, req.machine.MAC, addr) {
		terms.Spare = []lease.Range{{First: addr, Last: addr}} // also in a block that a peer waits for
	}
	terms.Adopt = true
	return r.commit(ctx, req, addr, terms, r.refuseRenewal(req))
}
