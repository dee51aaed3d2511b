package netboot

import (
	"context"
	"errors"

	"github.com/insomniacslk/dhcp/dhcpv4"

	"github.com/lpmos/lpmos/netboot/lease"
)

// Burst size and rate per second for DISCOVERs of unknown clients. After a power cut all machines ask
// at once, and unanswered firmware waits four seconds, then eight.
const (
	unknownClientsAtOnce = 2000
	unknownClientsEach   = 200
)

// isUnknown reports whether the machine has neither a fixed address nor a lease here. A lease that
// cannot be renewed does not count, or a client that declined its own would escape the rate limit.
func (r *responder) isUnknown(mac string) bool {
	_, known := r.fixed(mac)
	return !known && !r.holds(mac)
}

// discover offers an address. Nothing is written: if the offer is lost, the client asks again.
func (r *responder) discover(ctx context.Context, req request) (reply, bool) {
	r.stats.add("dhcp.discover")
	_, known := r.fixed(req.machine.MAC)
	unknown := r.isUnknown(req.machine.MAC)
	if unknown && !r.unknownClients.Allow(r.now()) {
		// Forged clients are cheap. Known machines are always answered.
		return r.drop(req, "too many strangers", "")
	}
	r.netboots(req) // after the limit, so that a flood does not evict real machines
	if r.leftToPeer(req) {
		return r.drop(req, "left to another node", "")
	}
	if why := r.pauseReason(); why != "" && unknown && !r.behindRelay(req) {
		return r.dropPaused(req, why)
	}
	if known || !r.mayWait(req) {
		return r.offer(ctx, req, unknown)
	}
	return reply{later: func(ready func(finish)) {
		go ready(func() (reply, bool) { return r.offer(ctx, req, unknown) })
	}}, true
}

// mayWait reports whether an offer may have to wait for a probe, or for other nodes to show themselves.
func (r *responder) mayWait(req request) bool {
	if r.prober(req) != nil {
		return true
	}
	if r.neighbors == nil {
		return false
	}
	share := r.peers.Share(r.link.subnet)
	return len(r.networks.attached) > 1 || len(share.Spare) > 0 || !share.IsSynced(r.leases.Now())
}

// offer finds an address for a DISCOVER, which may need a probe.
func (r *responder) offer(ctx context.Context, req request, unknown bool) (reply, bool) {
	_, known := r.fixed(req.machine.MAC)
	if unknown && r.prober(req) != nil {
		first, room := r.waiting.enter(req.machine.MAC)
		if !first {
			return r.drop(req, "asks again while it waits", "")
		}
		defer r.waiting.leave(req.machine.MAC)
		if !room {
			r.stats.add("arp.not asked")
			r = r.at(r.link)
			r.probe, r.echo = nil, nil
		}
	}
	addr, err := r.unused(ctx, req)
	if errors.Is(err, errProbesBusy) {
		return r.drop(req, "probes busy", "")
	}
	if err != nil && !req.relay.IsValid() && !r.link.behind {
		// Any other network on the same segment will do.
		for _, n := range r.networks.attached {
			if other := r.at(*n); n.subnet != r.link.subnet && !known {
				if addr, err = other.unused(ctx, req); err == nil {
					r = other
					break
				}
			}
		}
	}
	if !known && r.isOutdated() && !r.inRange(addr) {
		return r.drop(req, "settings changed", "") // the client's next try is answered
	}
	if err != nil && r.neighbors.isStarting(r.link.subnet) {
		return r.drop(req, "listening for other nodes", "") // no shortage: the client's next try is answered
	}
	if err != nil {
		r.hearSoon()
		if r.awaitsShare() {
			return r.drop(req, "settings changed", "")
		}
		return r.noAddress(req, r.shortages.note(r.link.subnet, r.now(), r.shortage))
	}
	if !known {
		r.shortages.over(r.link.subnet)
	}
	return r.lease(ctx, req, dhcpv4.MessageTypeOffer, addr), true
}

// pauseReason says why new machines get no address now, if so.
func (r *responder) pauseReason() string {
	if r.quiet == nil {
		return ""
	}
	return r.quiet()
}

// holds reports whether the machine has an active lease here that can be offered again.
func (r *responder) holds(mac string) bool {
	// An active lease does not depend on the share, which is costly to work out.
	return r.leases.Holds(mac, lease.Terms{Usable: r.available, Keeps: r.keeps})
}

// dropPaused leaves a new machine without an answer and says so on its timeline.
func (r *responder) dropPaused(req request, why string) (reply, bool) {
	r.record(req, "requested an address as "+req.machine.Firmware.String()+" and was ignored: "+why)
	return r.drop(req, "beside another server", "")
}
