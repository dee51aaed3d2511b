package netboot

import (
	"context"
	"encoding/binary"
	"fmt"
	"net"
	"net/netip"
	"slices"

	"github.com/insomniacslk/dhcp/dhcpv6"

	"github.com/lpmos/lpmos/netboot/internal/socket"
)

// serveAttached answers on the interface's own network. It uses a packet socket, because DHCPv6 does not carry the
// sender's MAC, and so that a response neither waits for neighbor discovery nor fills the kernel's neighbor table.
func (d *dhcp6) serveAttached(ctx context.Context, raw *socket.Raw) error {
	r := d.base
	own := netip.AddrPortFrom(linkLocal(r.link.mac), dhcpv6.DefaultServerPort)
	return listenRaw(ctx, raw, "DHCPv6 on "+r.link.Name, r.stats, r.log, func(packet []byte, mac net.HardwareAddr) {
		payload, from, ok := udpPayload6(packet)
		if !ok {
			return
		}
		if !from.IsLinkLocalUnicast() {
			// The firewall has not seen this packet. So it is answered only if it also arrives at the UDP port.
			if !d.hasRelays() {
				d.parse(payload, from, nil) // reports the relay's network as not served
			}
			return
		}
		reply, port := d.respond(ctx, payload, from, mac)
		if reply != nil {
			d.sent(raw.Send(socket.UDPPacket(own, netip.AddrPortFrom(from, port), reply), mac))
		}
	})
}

// serveRelays answers the machines behind relays.
func (d *dhcp6) serveRelays(ctx context.Context, conn *net.UDPConn) error {
	r := d.base
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	var from netip.Addr
	answer := recovering("DHCPv6 relays", r.stats, r.log, func(payload []byte, _ net.HardwareAddr) {
		if reply, port := d.respond(ctx, payload, from, nil); reply != nil {
			_, err := conn.WriteToUDPAddrPort(reply, netip.AddrPortFrom(from, port))
			d.sent(err)
		}
	})
	buf := make([]byte, 2048)
	for {
		n, sender, err := conn.ReadFromUDPAddrPort(buf)
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return fmt.Errorf("receive DHCPv6 on %s: %w", r.link.Name, err)
		}
		from = sender.Addr()
		if !from.IsLinkLocalUnicast() { // serveAttached has those
			answer(slices.Clone(buf[:n]), nil)
		}
	}
}

// sent reports a response that could not be sent.
func (d *dhcp6) sent(err error) {
	if err == nil {
		return
	}
	r := d.base
	r.stats.add("dhcp6.send failed")
	r.explain(request{}, "send failed", "")
	r.warn(request{}, "failed to send a DHCPv6 response", "err", err)
}

// udpPayload6 returns the payload and the sender of an IPv6 packet that the filter has found to be UDP.
func udpPayload6(b []byte) (payload []byte, from netip.Addr, ok bool) {
	const udpLen = 8
	if len(b) < ipv6HeaderLen+udpLen || b[0]>>4 != 6 {
		return nil, from, false
	}
	udp := b[ipv6HeaderLen:]
	length := int(binary.BigEndian.Uint16(udp[4:]))
	if length < udpLen || length > len(udp) {
		return nil, from, false
	}
	return slices.Clone(udp[udpLen:length]), netip.AddrFrom16([16]byte(b[8:24])), true
}
