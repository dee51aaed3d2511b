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
	how, advice := "over InfiniBand", "boot it from an Ethernet card"
	if p.HWType != hwInfiniBand {
		how = fmt.Sprintf("with the hardware address %q of type %d", p.ClientHWAddr, p.HWType)
		advice = "all zeros or all ones mean that the card has lost its MAC address; restore it with the vendor's tool"
	}
	id := "none"
	if b := p.Options[optClientID]; len(b) > 0 {
		id = fmt.Sprintf("%x", b[:min(len(b), 32)])
	}
	return fmt.Sprintf("a machine asks for an address %s on %s (client identifier %s), which LPMOS does not serve: %s", how, on, id, advice)
}

// alarmNoMAC raises the alarm for a request without a usable MAC address.
func (r *responder) alarmNoMAC(req request) {
	if text := noMACText(req.pkt, r.link.subnet); r.noMAC.raise(text, r.now()) {
		r.log.Warn("DHCP request not answered", "interface", r.link.Name, "reason", text)
	}
}
