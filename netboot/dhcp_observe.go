package netboot

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"

	"github.com/lpmos/lpmos/netboot/event"
	"github.com/lpmos/lpmos/netboot/internal/socket"
)

// observer implements mode observe. It sends nothing and binds no port, so it can share a host with
// any server. It records what it can see: broadcasts and this host's own traffic.
type observer struct {
	link   link
	events *event.Log
	stats  *counters
	log    *slog.Logger
	now    func() time.Time
}

// serve listens until ctx ends.
func (o *observer) serve(ctx context.Context, s *socket.Raw) error {
	return listenRaw(ctx, s, "DHCP on "+o.link.Name, o.stats, o.log, func(packet []byte, _ net.HardwareAddr) { o.asked(packet) })
}

// asked records a client's request.
func (o *observer) asked(packet []byte) {
	payload, from, ok := udpPayload(packet, dhcpServerPort)
	if !ok {
		return
	}
	req, drop := parseRequest(payload, from)
	if drop != "" {
		o.stats.add("observe.drop." + drop)
		return
	}
	text := ""
	switch req.kind {
	case dhcpv4.MessageTypeDiscover:
		text = "requested an address as " + req.machine.Firmware.String()
	case dhcpv4.MessageTypeRequest:
		want := cmp.Or(req.requested, req.client)
		text = fmt.Sprintf("requested %s as %s", want, req.machine.Firmware)
		if req.serverID.IsValid() {
			text += " (offered by " + req.serverID.String() + ")"
		}
	case dhcpv4.MessageTypeInform:
		text = "has " + from.Addr().String() + " and requested network settings only"
	case dhcpv4.MessageTypeDecline:
		text = "declined " + req.requested.String() + " because another host is using it"
	case dhcpv4.MessageTypeRelease:
		text = "released " + req.client.String()
	default:
		return
	}
	if req.relay.IsValid() {
		text += ", via relay " + req.relay.String()
	}
	o.stats.add("observe.asked")
	if req.machine.Firmware.Netboots() {
		o.events.SetNetboot(req.machine.MAC, o.now())
	}
	o.record(req.machine.MAC, text, req.client)
}

// answered records a server's reply.
func (o *observer) answered(reply *dhcpv4.DHCPv4, src netip.Addr, card string) {
	mac, ok := macOf(net.HardwareAddr(reply.ClientHWAddr))
	if !ok {
		return
	}
	server := cmp.Or(addrOption(reply, optServerID), src)
	yours := addrField(reply.YourIPAddr.To4())
	text := ""
	switch kind := reply.MessageType(); {
	case kind == dhcpv4.MessageTypeOffer && yours.IsValid():
		text = "was offered " + yours.String()
	case kind == dhcpv4.MessageTypeOffer:
		text = "was sent an offer without an address"
	case kind == dhcpv4.MessageTypeAck && yours.IsValid():
		text = "was assigned " + yours.String()
		o.events.SetAddr(mac, yours)
	case kind == dhcpv4.MessageTypeAck:
		text = "was sent a DHCPACK"
	case kind == dhcpv4.MessageTypeNak:
		text = "was denied its requested address"
	default:
		return
	}
	text += fmt.Sprintf(" by DHCP server %s (MAC %s)", server, card)
	file := reply.BootFileName
	if b := reply.Options[optBootFile]; len(b) > 0 {
		file = string(b)
	}
	if file != "" {
		text += " with boot file " + clip(hidePath(file))
	}
	o.stats.add("observe.answered")
	o.record(mac, text, yours)
}

func (o *observer) record(mac, text string, addr netip.Addr) {
	o.events.Add(event.Event{At: o.now(), MAC: mac, Kind: event.KindDHCP, Addr: addr, Text: text})
}
