package netboot

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"github.com/insomniacslk/dhcp/dhcpv6"
	"github.com/insomniacslk/dhcp/iana"

	"github.com/lpmos/lpmos/netboot/event"
	"github.com/lpmos/lpmos/netboot/pxe"
)

// lifetime6 is how long firmware may use its address. It needs it for minutes at most.
const lifetime6 = time.Hour

// dhcp6 answers UEFI firmware on one interface, and nobody else. It keeps no state, and has no socket.
type dhcp6 struct {
	base       *responder // of the attached network, with the settings that it was opened with
	interfaces func() []Interface
	id         dhcpv6.DUID
}

func (s *Server) dhcp6(l link) *dhcp6 {
	id := &dhcpv6.DUIDLL{HWType: iana.HWTypeEthernet, LinkLayerAddr: l.mac}
	return &dhcp6{base: s.responder(l), interfaces: s.interfaces, id: id}
}

func (d *dhcp6) hasRelays() bool { return len(d.base.link.IPv6) > 1 }

// responderFor returns a responder with the latest settings of a network.
func (d *dhcp6) responderFor(network netip.Prefix) *responder {
	l, all := d.base.link, d.interfaces()
	latest := all[slices.IndexFunc(all, func(in Interface) bool { return in.Name == l.Name })]
	l.Interface, l.behind, l.subnet = latest.settingsOf6(network), network != l.subnet, network
	return d.base.at(l)
}

// respond returns the response to a packet, or nil, and the UDP port that it goes to.
func (d *dhcp6) respond(ctx context.Context, payload []byte, from netip.Addr, frameMAC net.HardwareAddr) ([]byte, uint16) {
	req, ok := d.parse(payload, from, frameMAC)
	if !ok {
		return nil, 0
	}
	reply := d.answer(ctx, req)
	switch {
	case reply == nil:
		return nil, 0
	case req.relayed == nil:
		return reply.ToBytes(), dhcpv6.DefaultClientPort
	}
	wrapped, err := dhcpv6.NewRelayReplFromRelayForw(req.relayed, reply)
	if err != nil {
		return nil, 0
	}
	return wrapped.ToBytes(), dhcpv6.DefaultServerPort
}

// answer returns nil for a message that is not to be answered (RFC 8415, section 16).
func (d *dhcp6) answer(ctx context.Context, req request6) *dhcpv6.Message {
	reply := &dhcpv6.Message{MessageType: dhcpv6.MessageTypeReply, TransactionID: req.msg.TransactionID}
	reply.AddOption(dhcpv6.OptClientID(req.msg.Options.ClientID()))
	reply.AddOption(dhcpv6.OptServerID(d.id))
	server, kind := req.msg.Options.ServerID(), req.msg.MessageType
	switch {
	case kind == dhcpv6.MessageTypeSolicit && server == nil:
		reply.MessageType = dhcpv6.MessageTypeAdvertise
		return d.offer(ctx, req, reply)
	case server == nil || !d.id.Equal(server):
		return nil
	case kind == dhcpv6.MessageTypeRequest:
		return d.offer(ctx, req, reply)
	case kind == dhcpv6.MessageTypeDecline:
		if mac, ok := macOf(req.mac); ok {
			text := "declined " + addressIn(req.network, req.mac).String() + " because another host is using it"
			d.base.record(request{machine: Machine{MAC: mac}}, text)
		}
	case kind != dhcpv6.MessageTypeRelease:
		return nil
	}
	// There is nothing to release, but firmware waits for this.
	reply.AddOption(&dhcpv6.OptStatusCode{StatusCode: iana.StatusSuccess})
	return reply
}

// offer completes a reply with the machine's address and boot file, or returns nil if it has nothing to boot here.
func (d *dhcp6) offer(ctx context.Context, req6 request6, reply *dhcpv6.Message) *dhcpv6.Message {
	fw, ia := req6.firmware, req6.msg.Options.OneIANA()
	if !fw.Netboots() || ia == nil {
		return nil
	}
	r := d.responderFor(req6.network)
	mac, _ := macOf(req6.mac)
	req := request{machine: Machine{MAC: mac, Firmware: fw}}
	if reply.MessageType == dhcpv6.MessageTypeAdvertise {
		req.kind = dhcpv4.MessageTypeDiscover
	}
	if r.ignores6(req) {
		return nil
	}
	addr := addressIn(req6.network, req6.mac)
	file, note := r.bootFile(ctx, req, addr)
	if file == "" {
		r.recordStep(req, event.StepDiscover, "", fmt.Sprintf("%s sent a request over IPv6%s", fw, note))
		return nil
	}
	url := file
	if fw.Stage == pxe.StageHTTP {
		reply.AddOption(&dhcpv6.OptVendorClass{EnterpriseNumber: uefiEnterprise, Data: [][]byte{[]byte("HTTPClient")}})
	} else {
		url = "tftp://" + urlHost(r.link.addr) + "/" + file
	}
	reply.AddOption(dhcpv6.OptBootFileURL(url))
	address := &dhcpv6.OptIAAddress{IPv6Addr: addr.AsSlice(), PreferredLifetime: lifetime6, ValidLifetime: lifetime6}
	reply.AddOption(&dhcpv6.OptIANA{IaId: ia.IaId, Options: dhcpv6.IdentityOptions{Options: dhcpv6.Options{address}}})
	r.recordOffer6(req, addr, file, note)
	return reply
}

// ignores6 reports whether firmware is left to other servers, and records why.
func (r *responder) ignores6(req request) bool {
	isIPXE := req.machine.Firmware.Stage == pxe.StageIPXE // it would take any server's offer, and needs a router
	switch {
	case req.machine.MAC == "":
		r.explain(req, "no MAC over IPv6", "")
	case isIPXE && r.link.Mode == ModeOff:
		r.explain(req, "iPXE without IPv4", "")
	case isIPXE:
		r.explain(req, "iPXE over IPv6", "")
	case r.elsewhere(req), r.unlisted(req):
		r.explain(req, "not booted over IPv6", "")
	default:
		return false
	}
	return true
}

// recordOffer6 puts a response on the timeline. refusal, if not empty, is why the machine does not get what it is to boot.
func (r *responder) recordOffer6(req request, addr netip.Addr, file, refusal string) {
	fw := req.machine.Firmware
	e := event.Event{At: r.now(), MAC: req.machine.MAC, Kind: event.KindDHCP, Stage: fw.Stage, Platform: fw.Platform}
	e.File = displayName(req, file)
	if refusal != "" {
		e.File, e.End, e.Hint = pxe.LoaderNone, event.EndNotOverIPv6, hintNotOverIPv6
	}
	what := cmp.Or(refusal, " and "+describeFile(e.File))
	r.netboots(req)
	if req.kind == dhcpv4.MessageTypeDiscover {
		r.stats.add("dhcp6.advertise")
		e.Step, e.Text = event.StepOffer, fmt.Sprintf("%s requested an address and was offered %s%s", fw, addr, what)
	} else {
		r.stats.add("dhcp6.reply")
		r.events.SetAddr(e.MAC, addr)
		e.Step, e.Addr, e.Text = event.StepAck, addr, fmt.Sprintf("%s received address %s%s", fw, addr, what)
	}
	r.events.Add(e)
}
