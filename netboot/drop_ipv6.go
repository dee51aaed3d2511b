package netboot

import (
	"net"
	"net/netip"

	"github.com/insomniacslk/dhcp/dhcpv4"

	"github.com/lpmos/lpmos/netboot/event"
)

// explainUnserved records a request from a network that is not in the interface's ipv6 setting.
func (d *dhcp6) explainUnserved(mac string, from netip.Addr, network netip.Prefix) {
	origin := d.base.origin()
	origin.Source = from
	d.base.drops.add("unserved IPv6 network", dropped{origin: origin, mac: mac, suggest: func(out *event.Drop) string {
		out.SuggestedNetwork = network
		return ""
	}})
}

// acceptsTFTP accepts the clients of the interface's IPv6 networks.
func (d *dhcp6) acceptsTFTP(from netip.Addr) bool {
	_, served := d.base.link.network6(from)
	if !served {
		d.base.stats.add("tftp.refused.another network")
	}
	return served
}

// explainIPv4 records firmware that tries to boot over IPv4 on an interface that serves only IPv6.
func (d *dhcp6) explainIPv4(packet []byte, _ net.HardwareAddr) {
	payload, from, ok := udpPayload(packet, dhcpServerPort)
	if !ok {
		return
	}
	req, drop := parseRequest(payload, from)
	switch {
	case drop != "", req.kind != dhcpv4.MessageTypeDiscover, !req.machine.Firmware.Netboots():
	case req.machine.Firmware.Platform == "bios":
		d.base.explain(req, "BIOS without IPv4", "")
	default:
		d.base.explain(req, "UEFI without IPv4", "")
	}
}
