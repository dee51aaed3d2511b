package netboot

import (
	"fmt"
	"net/netip"

	"github.com/insomniacslk/dhcp/dhcpv4"
)

// A machine is known here by the address of an Ethernet card, and one that tells none is not
// answered. Over InfiniBand (RFC 4390) its own address is too long for the packet, so that its
// client identifier stands for it, and the agent has no driver for that either. A card that has
// lost its address tells zeros or ones. Such a machine has no timeline; an alarm says that it
// is there.

const (
	hwEthernet   = 1
	hwInfiniBand = 32

	dropInfiniBand = "InfiniBand"
	dropCard       = "hardware address"
)

// noMACText says which machine asks.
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

// alarmNoMAC notes a request that is not answered because it tells no Ethernet card.
func (r *responder) alarmNoMAC(req request) {
	if text := noMACText(req.pkt, r.link.subnet); r.noMAC.raise(text, r.now()) {
		r.log.Warn("DHCP request not answered", "interface", r.link.Name, "reason", text)
	}
}
