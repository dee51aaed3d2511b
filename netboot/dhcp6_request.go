package netboot

import (
	"net"
	"net/netip"

	"github.com/insomniacslk/dhcp/dhcpv6"
	"github.com/insomniacslk/dhcp/iana"

	"github.com/lpmos/lpmos/netboot/pxe"
)

// uefiEnterprise is the enterprise number in the vendor class of UEFI firmware.
const uefiEnterprise = 343

// request6 is a client's DHCPv6 message, with where it comes from.
type request6 struct {
	msg      *dhcpv6.Message
	relayed  *dhcpv6.RelayMessage // the outermost envelope; nil on the attached network
	firmware pxe.Firmware
	network  netip.Prefix
	// mac is nil if it is unknown. It never comes from the DUID, which names the whole machine and may contain the MAC
	// of another NIC.
	mac net.HardwareAddr
}

// parse reads a message from a served network. frameMAC is nil unless the sender is on the attached network.
func (d *dhcp6) parse(payload []byte, from netip.Addr, frameMAC net.HardwareAddr) (req request6, ok bool) {
	attached := d.base.link
	packet, err := dhcpv6.FromBytes(payload)
	if err != nil {
		d.base.explain(request{}, "malformed", "")
		return req, false
	}
	if frameMAC != nil {
		req.network, req.mac = attached.subnet, frameMAC
	}
	req.relayed, _ = packet.(*dhcpv6.RelayMessage)
	var reported net.HardwareAddr
	// The relay nearest to the client is innermost. A switch that relays leaves the link address empty (RFC 6221).
	for packet != nil && packet.Type() == dhcpv6.MessageTypeRelayForward {
		relay := packet.(*dhcpv6.RelayMessage)
		if at, _ := netip.AddrFromSlice(relay.LinkAddr); at.IsGlobalUnicast() {
			req.network, _ = attached.network6(at)
			reported = nil // an outer relay has seen the MAC of this one
		}
		if kind, mac := relay.Options.ClientLinkLayerAddress(); kind == iana.HWTypeEthernet {
			reported = mac
		}
		peer, _ := netip.AddrFromSlice(relay.PeerAddr)
		req.mac = macIn(peer)
		packet = relay.Options.RelayMessage()
	}
	if reported != nil {
		req.mac = reported
	}
	req.msg, ok = packet.(*dhcpv6.Message)
	if !ok || !req.network.IsValid() || req.msg.Options.ClientID() == nil {
		return req, false
	}
	if frameMAC == nil && req.network == attached.subnet {
		return req, false // a relay's copy of what the node has heard itself
	}
	req.firmware = firmware6(req.msg)
	if _, served := attached.network6(req.network.Addr()); !served {
		if req.firmware.Netboots() { // an OS has another server
			mac, _ := macOf(req.mac)
			d.explainUnserved(mac, from, req.network)
		}
		return req, false
	}
	return req, true
}

// firmware6 reads options 16, 61 and 15, which have the values of DHCPv4's 60, 93 and 77.
func firmware6(msg *dhcpv6.Message) pxe.Firmware {
	h := pxe.Hints{Arch: msg.Options.ArchTypes().ToBytes()}
	if class := msg.Options.VendorClass(uefiEnterprise); len(class) > 0 {
		h.VendorClass = string(class[0])
	}
	if class := msg.Options.UserClasses(); len(class) > 0 {
		h.UserClass = class[0]
	}
	return pxe.Classify(h)
}
