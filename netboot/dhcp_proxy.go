package netboot

import (
	"cmp"
	"context"
	"net/netip"
	"strings"

	"github.com/insomniacslk/dhcp/dhcpv4"

	"github.com/lpmos/lpmos/netboot/pxe"
)

// proxyOffer answers a netbooting client's DISCOVER with a boot file but no address (PXE 2.1, section
// 2.2).
func (r *responder) proxyOffer(ctx context.Context, req request) (reply, bool) {
	noteIPXE(r.loaders, req.machine)
	if r.rollCall != nil && req.kind == dhcpv4.MessageTypeRequest {
		r.rollCall.HearDHCP(req.machine.MAC, cmp.Or(req.requested, req.client))
	}
	r, known := r.forRequest(req)
	if known && req.kind == dhcpv4.MessageTypeRequest && req.machine.Firmware.Netboots() && r.link.subnet.Contains(req.requested) {
		// A broadcast REQUEST to the other server. Without a recent DISCOVER it is probably forged.
		if r.now().Sub(r.events.LastNetboot(req.machine.MAC)) <= netbootsRecent {
			if req.machine.Firmware.Stage != pxe.StagePXE { // PXE firmware gets no boot path
				r.bound.asks(req.machine.MAC, req.requested, r.now())
			}
			r.recordBeside(req)
		}
	}
	if !known || r.foreign(req) {
		r.stats.add("proxy.ignored")
		return r.explainForeign(req, known)
	}
	if req.kind != dhcpv4.MessageTypeDiscover || !req.machine.Firmware.Netboots() {
		r.stats.add("proxy.ignored")
		return r.explain(req, "not a netboot", "")
	}
	r.stats.add("proxy.discover")
	if !r.fleet.Decide(ctx, req.machine).Counted && !r.unknownClients.Allow(r.now()) {
		r.stats.add("proxy.too many strangers") // as in mode dhcp
		return r.explain(req, "too many strangers", "")
	}
	r.events.SetNetboot(req.machine.MAC, r.now())
	if r.leftToPeer(req) {
		r.stats.add("proxy.left to another node")
		return r.explain(req, "left to another node", "")
	}
	return r.proxyReply(ctx, req, dhcpv4.MessageTypeOffer, req.client)
}

// proxyBoot answers the REQUEST a client sends to port 4011 once it has its
// address.
func (r *responder) proxyBoot(ctx context.Context, req request) (reply, bool) {
	isRequest := req.kind == dhcpv4.MessageTypeRequest || req.kind == dhcpv4.MessageTypeInform
	if !isRequest || !req.machine.Firmware.Netboots() {
		r.stats.add("proxy.ignored")
		return r.explain(req, "not a netboot", "")
	}
	network, served := r.networkOf(req.from.Addr())
	if !served { // never reply outside the served networks
		r.stats.add("proxy.ignored")
		return r.explainSource(req)
	}
	r = r.at(network)
	noteIPXE(r.loaders, req.machine)
	from := req.from.Addr()
	if fixed, known := r.fixed(req.machine.MAC); known && fixed != from && req.machine.Firmware.Stage == pxe.StageIPXE {
		// The reply would reveal the machine's boot path to another host.
		r.stats.add("proxy.another address")
		return r.explainSource(req)
	}
	r.stats.add("proxy.request")
	out, ok := r.proxyReply(ctx, req, dhcpv4.MessageTypeAck, from)
	// It has an address now, so reply to the source.
	out.to = destination{addr: req.from}
	r.events.SetAddr(req.machine.MAC, from)
	if ok && looksTranslated(req.client, from) {
		r.drops.behindNAT(req.machine.MAC, req.client, from)
	}
	return out, ok
}

// proxyReply builds both. BIOS gets 43{6:8}, "take the file named here, look
// for no more servers". UEFI must not get it: EDK2 before 2017 drops such an
// offer, and without it every EDK2 asks port 4011. addr is where the machine asks from.
func (r *responder) proxyReply(ctx context.Context, req request, kind dhcpv4.MessageType, addr netip.Addr) (reply, bool) {
	if r.elsewhere(req) {
		r.stats.add("proxy.another server's")
		return r.explain(req, "next server", "")
	}
	file, note := r.bootFile(ctx, req, addr)
	if file == "" {
		r.recordStep(req, proxyStep(kind), "", req.machine.Firmware.String()+" sent a boot request and was ignored: "+strings.TrimPrefix(strings.TrimPrefix(note, " and "), " but "))
		if r.unlisted(req) {
			return r.explain(req, "not listed", "")
		}
		return r.explain(req, "no boot file", "")
	}
	p := newReply(req, kind, r.link.addr)
	bootFrom(p, req, r.link.addr, file)
	fw := req.machine.Firmware
	if fw.Stage != pxe.StageHTTP {
		p.Options[optVendorClass] = []byte("PXEClient")
	}
	if fw.Stage == pxe.StagePXE && fw.Platform == "bios" {
		p.Options[optVendorInfo] = []byte{6, 1, 8, 255}
	}
	if kind == dhcpv4.MessageTypeAck && req.client.IsValid() {
		p.ClientIPAddr = req.client.AsSlice()
	}
	if kind == dhcpv4.MessageTypeOffer {
		r.stats.add("proxy.offer")
	} else {
		r.stats.add("proxy.ack")
	}
	r.recordStep(req, proxyStep(kind), displayName(req, file), fw.String()+" sent a boot request and was offered "+describeFile(displayName(req, file)))
	return r.finish(req, p, kind, netip.Addr{}), true
}
