package netboot

import (
	"fmt"
	"net/netip"

	"github.com/insomniacslk/dhcp/dhcpv4"
)

// Machines are identified by MAC address, so clients without one get no reply and no timeline, only an
// alarm. InfiniBand (RFC 4390) uses the client identifier instead, and the agent has no driver for it.
// A card that has lost its address sends all zeros or all ones.

const (
	hwEthernet   = 1
	hwInfiniBand = 32

	dropInfiniBand = "InfiniBand"
	dropCard       = "hardware address"
)

// noMACText describes such a client.
func noMACText(p *dhcpv4.DHCPv4, on netip.Prefix) string {
	how, advice := "over InfiniBand", "boot the machine from an Ethernet NIC"
	if p.HWType != hwInfiniBand {
		how = fmt.Sprintf("with hardware address %q (type %d)", p.ClientHWAddr, p.HWType)
		advice = "if the address is all zeros or all ones, the NIC lost its MAC address; restore it with the vendor's tool"
	}
	id := "none"
	if b := p.Options[optClientID]; len(b) > 0 {
		id = fmt.Sprintf("%x", b[:min(len(b), 32)])
	}
	return fmt.Sprintf("unsupported DHCP request %s on %s (client identifier %s): %s", how, on, id, advice)
}

// alarmNoMAC raises the alarm for a request without a usable MAC address.
func (r *responder) alarmNoMAC(req request) {
	if text := noMACText(req.pkt, r.link.subnet); r.noMAC.raise(text, r.now()) {
		r.log.Warn("DHCP request not answered", "interface", r.link.Name, "reason", text)
	}
}
