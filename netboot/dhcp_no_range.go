package netboot

import (
	"context"

	"github.com/insomniacslk/dhcp/dhcpv4"
)

// A network without a range serves only reservations and the addresses in machine records. All other clients may
// belong to another DHCP server, so they get no reply.

// lacksRangeFor reports whether the client would need a range, and its network has none.
func (r *responder) lacksRangeFor(req request) bool {
	if r.link.Range.IsValid() {
		return false
	}
	_, hasAddress := r.fixed(req.machine.MAC)
	return !hasAddress
}

// withoutRange handles such a client.
func (r *responder) withoutRange(ctx context.Context, req request) (reply, bool) {
	switch req.kind {
	case dhcpv4.MessageTypeDiscover:
		other := r.networks.attachedWithRange()
		if other != nil && !r.link.behind && !req.relay.IsValid() {
			return r.at(*other).discover(ctx, req) // another network on the same segment
		}
	case dhcpv4.MessageTypeRequest:
		// A lease from before the range was removed. Only a renewal that is sent to this node is refused, because
		// the client may have the same address from another server by now.
		if req.unicast && !req.relay.IsValid() && r.mustMove(req.machine.MAC, req.client) {
			return r.nak(req, outOfRange), true
		}
	case dhcpv4.MessageTypeRelease:
		if r.has(req.machine.MAC, req.client) {
			return r.release(req)
		}
	}
	return r.drop(req, "no range", "")
}
