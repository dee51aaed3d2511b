package bmc

import (
	"bytes"
	"fmt"
	"net"
	"net/netip"
)

// Wake sends a Wake-on-LAN packet from one of this host's addresses to a network's broadcast address.
// With the zero from, the routing table chooses. No answer comes: the only proof is that the machine boots.
func Wake(from, broadcast netip.Addr, mac net.HardwareAddr) error {
	const discardPort = 9
	return wake(from, netip.AddrPortFrom(broadcast, discardPort), mac)
}

func wake(from netip.Addr, to netip.AddrPort, mac net.HardwareAddr) error {
	if len(mac) != 6 {
		return fmt.Errorf("cannot wake %q: it is not an Ethernet address", mac)
	}
	conn, err := net.ListenUDP("udp4", &net.UDPAddr{IP: from.AsSlice()})
	if err != nil {
		return fmt.Errorf("cannot wake %s: %w", mac, err)
	}
	defer conn.Close()

	packet := append(bytes.Repeat([]byte{0xff}, 6), bytes.Repeat(mac, 16)...)
	for range 3 { // a lost packet would go unnoticed
		if _, err := conn.WriteToUDPAddrPort(packet, to); err != nil {
			return fmt.Errorf("cannot wake %s: %w", mac, err)
		}
	}
	return nil
}
