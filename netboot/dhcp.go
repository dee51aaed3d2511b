package netboot

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"

	"github.com/lpmos/lpmos/netboot/bootfile"
	"github.com/lpmos/lpmos/netboot/bootloader"
	"github.com/lpmos/lpmos/netboot/event"
	"github.com/lpmos/lpmos/netboot/internal/limits"
	"github.com/lpmos/lpmos/netboot/lease"
	"github.com/lpmos/lpmos/netboot/pxe"
	"github.com/lpmos/lpmos/netboot/rollcall"
)

// responder answers the DHCP packets of one link. It has no socket, so the same tests can run it with
// and without a network.
type responder struct {
	link           link                       // the network being answered
	networks       *networkTable              // all networks of the interface
	latest         *atomic.Pointer[responder] // see current
	rangeChanged   map[netip.Prefix]time.Time // when each range last changed, by the lease clock; immutable
	bootPort       int
	paths          paths
	bound          *pathBindings
	leases         *lease.Store
	fleet          Fleet
	reserved       *reservations
	peers          Peers      // nil: this node is alone
	neighbors      *neighbors // nil: other nodes are not looked for on the wire
	long           LongLeases // may be nil
	files          *bootfile.Files
	profiles       Profiles // nil: there are none
	loaders        *bootloader.Loaders
	uefiLoader     bootloader.UEFILoader
	httpsHost      func(netip.Addr) string // nil: HTTP boot without TLS
	tries          *retries
	unknownClients *limits.TokenBucket // limits their DISCOVERs
	warnings       *limits.RateLimit
	shortages      *shortages
	noMAC          *alarm
	drops          *dropLog
	quiet          func() string                                            // why new machines get no address, if so; may be nil
	probe          func(ctx context.Context, addr netip.Addr) (card string) // finds who uses an address; nil: no probing
	echo           func(ctx context.Context, addr netip.Addr) (who string)  // the same behind relays
	waiting        *arpWaiting                                              // DISCOVERs that wait for a probe
	rollCall       *rollcall.RollCall                                       // may be nil
	events         *event.Log
	stats          *counters
	log            *slog.Logger
	now            func() time.Time
}

// decide is the server side of RFC 2131: it picks the reply to req, if any. Only a RELEASE blocks.
func (r *responder) decide(ctx context.Context, req request) (reply, bool) {
	r.reserved.saw(req.machine)
	noteIPXE(r.loaders, req.machine)
	r, known := r.forRequest(req)
	if known {
		r.neighbors.hearProbe(req, r.link.subnet)
	}
	if !known || r.foreign(req) {
		return r.dropForeign(req, known)
	}
	if r.lacksRangeFor(req) {
		return r.withoutRange(ctx, req)
	}
	if req.kind != dhcpv4.MessageTypeDiscover {
		r.netboots(req)
	}
	switch req.kind {
	case dhcpv4.MessageTypeDiscover:
		return r.discover(ctx, req)
	case dhcpv4.MessageTypeRequest:
		return r.request(ctx, req)
	case dhcpv4.MessageTypeInform:
		return r.inform(ctx, req)
	case dhcpv4.MessageTypeDecline:
		return r.decline(req)
	case dhcpv4.MessageTypeRelease:
		return r.release(req)
	}
	return r.drop(req, "message type", "")
}

// netboots notes a machine that boots from the network.
func (r *responder) netboots(req request) {
	if req.machine.Firmware.Netboots() {
		r.events.SetNetboot(req.machine.MAC, r.now())
	}
}

// foreign reports whether a packet is from a network that is not served here: a reply could be aimed
// at any victim. A peer's probe counts too, as does our own when a relay brings it back.
func (r *responder) foreign(req request) bool {
	if req.client.IsValid() && !r.link.subnet.Contains(req.client) {
		// A client that renews an address of another network gets a broadcast NAK.
		return req.kind != dhcpv4.MessageTypeRequest || req.serverID.IsValid()
	}
	if req.kind != dhcpv4.MessageTypeDiscover && req.kind != dhcpv4.MessageTypeInform {
		return false
	}
	from := sender(req)
	if req.relay.IsValid() && r.networks.isOwn(from) {
		return true
	}
	if !from.IsValid() || from.IsUnspecified() {
		return false
	}
	if slices.Contains(r.neighbors.addresses(), from) {
		return true
	}
	// A member whose hellos do not arrive needs the answer to its query.
	return !req.isQuery() && slices.Contains(nodeAddrs(r.peers), from)
}

// request tells the four states of a REQUEST apart by which fields are set
// (RFC 2131 section 4.3.2) and answers them.
func (r *responder) request(ctx context.Context, req request) (reply, bool) {
	r.stats.add("dhcp.request")
	mac := req.machine.MAC
	switch {
	case req.serverID.IsValid() && !r.ours(req, req.serverID):
		// It took another server's offer, which a NAK would spoil. That also goes for a dead peer, although
		// RFC 2131 lets a client start over after a NAK (section 3.1, step 4): EDK2 aborts its boot, when it
		// would have retried for a minute while the peer restarts; our iPXE ignores NAKs; and the agent starts
		// over after 6 s anyway. An ACK is unsafe too: the peer may be alive and lease the address to another
		// client.
		r.tries.forget(req.who())
		r.recordElsewhere(req)
		r.neighbors.overhear(req, r.link.subnet)
		return r.drop(req, "other server", "")

	case req.serverID.IsValid(): // selecting
		want := cmp.Or(req.requested, req.client)
		return r.grant(ctx, req, want)

	case req.requested.IsValid() && !req.client.IsValid(): // init-reboot
		if !r.link.subnet.Contains(req.requested) {
			if r.pauseReason() != "" && !r.behindRelay(req) {
				return r.drop(req, "unknown client", "") // the other server's, which may well serve that network here
			}
			return r.nak(req, "address is on a different network"), true
		}
		if r.mustMove(mac, req.requested) {
			return r.nak(req, outOfRange), true
		}
		if r.mayAdopt(mac, req.requested) {
			return r.adopt(ctx, req, req.requested)
		}
		have, known := r.binding(mac)
		if !known || have != req.requested && !r.authoritative(mac, req.requested) {
			// Possibly another server's client: RFC 2131 requires silence.
			return r.drop(req, "unknown client", "")
		}
		if have != req.requested {
			return r.nak(req, "address is not leased to this client"), true
		}
		return r.renew(ctx, req, have)

	case req.client.IsValid(): // renewing (unicast) or rebinding (broadcast)
		if !r.neighbors.isStarting(r.link.subnet) { // by then, the neighbors have listed their leases
			r.leases.Revive(mac, req.client)
		}
		if r.mustMove(mac, req.client) {
			return r.nak(req, outOfRange), true
		}
		if r.mayAdopt(mac, req.client) {
			return r.adopt(ctx, req, req.client)
		}
		have, known := r.binding(mac)
		if have != req.client && r.mayBePeersClient(req) {
			return r.drop(req, "unknown client", "")
		}
		if !req.unicast && (!known || have != req.client && !r.authoritative(mac, req.client)) {
			return r.drop(req, "unknown client", "")
		}
		if !known || have != req.client {
			return r.nak(req, "address is not leased to this client"), true
		}
		return r.renew(ctx, req, have)
	}
	return r.drop(req, "request without address", "")
}

// grant leases addr. The ACK waits for the disk, or a power cut could get the address assigned twice.
func (r *responder) grant(ctx context.Context, req request, addr netip.Addr) (reply, bool) {
	mac := req.machine.MAC
	if fixed, ok := r.fixed(mac); ok {
		if fixed != addr {
			return r.nak(req, "a different address is reserved for this client"), true
		}
		return r.ackFixed(ctx, req, addr)
	}
	if !addr.IsValid() {
		return r.nak(req, "address is not available"), true
	}
	return r.commit(ctx, req, addr, r.terms(), func(err error) (reply, bool) {
		switch {
		case !r.networks.isOwn(req.serverID) && !r.authoritative(mac, addr):
			// The relay stands in for all nodes (RFC 5107), and another has offered this.
			return r.drop(req, "other server", "")
		case errors.Is(err, lease.ErrHeld):
			return r.nak(req, "address is in use by another machine"), true
		}
		return r.nak(req, "address is not available"), true
	})
}

// renew is grant for a machine that has the address.
func (r *responder) renew(ctx context.Context, req request, addr netip.Addr) (reply, bool) {
	if _, ok := r.fixed(req.machine.MAC); ok {
		return r.ackFixed(ctx, req, addr)
	}
	return r.commit(ctx, req, addr, r.terms(), r.refuseRenewal(req))
}

// refuseRenewal stays silent unless another machine has the address: a peer may still answer, and a NAK would end
// the lease early.
func (r *responder) refuseRenewal(req request) func(error) (reply, bool) {
	return func(err error) (reply, bool) {
		if errors.Is(err, lease.ErrHeld) {
			return r.nak(req, "address is in use by another machine"), true
		}
		return r.drop(req, "not this node's to lend", "")
	}
}

// commit leases addr and acknowledges it once it is on disk, or refuses it.
func (r *responder) commit(ctx context.Context, req request, addr netip.Addr, terms lease.Terms, refuse func(error) (reply, bool)) (reply, bool) {
	until := r.leases.Now().Add(r.leaseFor(req))
	return reply{later: func(ready func(finish)) {
		r.leases.Grant(req.machine.MAC, addr, until, terms, func(new lease.Granted, err error) {
			ready(func() (reply, bool) {
				if err != nil {
					return r.notGranted(req, addr, err, refuse)
				}
				if new.Offered {
					r.unknownClients.GiveBack() // a real client, not a forged packet
				}
				return r.lease(ctx, req, dhcpv4.MessageTypeAck, addr), true
			})
		})
	}}, true
}

// notGranted refuses an unavailable address. A failed write gets no reply.
func (r *responder) notGranted(req request, addr netip.Addr, err error, refuse func(error) (reply, bool)) (reply, bool) {
	r.warn(req, "failed to lease an address", "addr", addr, "err", err)
	if errors.Is(err, lease.ErrHeld) || errors.Is(err, lease.ErrUnavailable) {
		return refuse(err)
	}
	return r.drop(req, "lease not stored", "")
}

// inform answers a client that already has an address and only wants the network settings.
func (r *responder) inform(ctx context.Context, req request) (reply, bool) {
	r.stats.add("dhcp.inform")
	if !req.client.IsValid() {
		return r.drop(req, "inform without address", "")
	}
	p := newReply(req, dhcpv4.MessageTypeAck, r.link.addr)
	p.ClientIPAddr = req.client.AsSlice()
	// The sender chooses where the reply goes. Loaders are public, but a boot path is not.
	if r.elsewhere(req) {
		r.bootElsewhere(p, &req)
	} else if req.machine.Firmware.Stage != pxe.StageIPXE || r.has(req.machine.MAC, req.client) {
		if file, _ := r.bootFile(ctx, req, req.client); file != "" {
			bootFrom(p, req, r.link.addr, file)
		}
	}
	r.describe(p, req)
	r.stats.add("dhcp.ack")
	return r.finish(req, p, dhcpv4.MessageTypeAck, netip.Addr{}), true
}

// decline: the client found the address in use. Never answered.
func (r *responder) decline(req request) (reply, bool) {
	r.stats.add("dhcp.decline")
	if fixed, ok := r.fixed(req.machine.MAC); ok && fixed == req.requested && r.ours(req, req.serverID) {
		return r.drop(req, "decline of a kept address", "declined its reserved address "+fixed.String()+" because it is in use. Find the conflicting host (ip neigh or the switch's MAC table), or assign another address with lpmos machine set --address")
	}
	if !r.ours(req, req.serverID) || !r.leases.Decline(req.machine.MAC, req.requested) {
		return r.drop(req, "decline not ours", "")
	}
	r.warn(req, "a machine declined its address because another host is using it", "addr", req.requested)
	r.record(req, "declined "+req.requested.String()+" because another host is using it")
	return reply{}, false
}

// release: the client gives the address back. Never answered.
func (r *responder) release(req request) (reply, bool) {
	r.stats.add("dhcp.release")
	if !r.ours(req, req.serverID) {
		return r.drop(req, "release not ours", "")
	}
	ok, err := r.leases.Release(req.machine.MAC, req.client)
	if err != nil {
		r.warn(req, "failed to save a lease release", "err", err)
	}
	if !ok {
		return r.drop(req, "release not ours", "")
	}
	r.record(req, "released "+req.client.String())
	r.hearSoon()
	return reply{}, false
}

// lease builds an offer or acknowledgement of addr, with what to boot.
func (r *responder) lease(ctx context.Context, req request, kind dhcpv4.MessageType, addr netip.Addr) reply {
	fw := req.machine.Firmware
	p := newReply(req, kind, r.link.addr)
	setLease(p, addr, r.leaseFor(req), r.longLease(req, addr))
	if kind == dhcpv4.MessageTypeAck && r.long != nil && req.fromSystem() {
		r.long.Took(req.machine.MAC, netip.PrefixFrom(addr, r.link.subnet.Bits()))
	}
	if kind == dhcpv4.MessageTypeAck && req.client.IsValid() {
		p.ClientIPAddr = req.client.AsSlice()
	}
	var file, note string
	if r.elsewhere(req) {
		note = r.bootElsewhere(p, &req)
	} else if file, note = r.bootFile(ctx, req, addr); file != "" {
		bootFrom(p, req, r.link.addr, file)
		file = displayName(req, file)
		note = " and " + describeFile(file)
	}
	r.describe(p, req)
	if fw.Stage == pxe.StageIPXE {
		// 176 = no-pxedhcp: iPXE need not wait for proxyDHCP offers, which saves
		// every machine three seconds.
		p.Options[optIPXE] = []byte{176, 1, 1}
	}
	if kind == dhcpv4.MessageTypeOffer {
		r.stats.add("dhcp.offer")
		r.recordStep(req, event.StepOffer, file, fmt.Sprintf("%s requested an address and was offered %s%s", fw, addr, note))
	} else {
		r.stats.add("dhcp.ack")
		r.events.SetAddr(req.machine.MAC, addr)
		leased := req
		leased.client = addr
		r.recordStep(leased, event.StepAck, file, fmt.Sprintf("%s received address %s%s", fw, addr, note))
	}
	return r.finish(req, p, kind, addr)
}

// nak refuses the address that the client asked for.
func (r *responder) nak(req request, why string) reply {
	r.stats.add("dhcp.nak")
	r.recordStep(req, event.StepRefused, "", "was denied its requested address: "+why)
	p := newReply(req, dhcpv4.MessageTypeNak, r.link.addr)
	p.Options[optMessageText] = []byte(why)
	if req.relay.IsValid() {
		p.SetBroadcast() // the relay must not send it to the address in doubt
	}
	out := r.finish(req, p, dhcpv4.MessageTypeNak, netip.Addr{})
	renewsAcrossRouter := r.link.behind && req.unicast && !req.relay.IsValid()
	if renewsAcrossRouter && r.link.usable(req.client) {
		out.to = destination{addr: netip.AddrPortFrom(req.client, dhcpClientPort)} // a broadcast would not reach it
	}
	return out
}

func (r *responder) finish(req request, p *dhcpv4.DHCPv4, kind dhcpv4.MessageType, addr netip.Addr) reply {
	return reply{packet: marshal(p, req.maxSize()), from: r.link.addr, to: addressReply(req, kind, addr)}
}

func (r *responder) record(req request, text string) {
	r.events.Add(event.Event{At: r.now(), MAC: req.machine.MAC, Kind: event.KindDHCP, Addr: req.client, Text: text})
}

func (r *responder) warn(req request, msg string, args ...any) {
	r.warnings.Warn(r.log, r.now(), msg, append([]any{"interface", r.link.Name, "mac", req.machine.MAC}, args...)...)
}
