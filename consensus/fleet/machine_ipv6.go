package fleet

import (
	"bytes"
	"net"
	"net/netip"
)

// NetbootedOverIPv6 reports whether the machine's last agent came from a network boot over IPv6. Such an agent has the
// EUI-64 of its MAC in its address.
func (m *Machine) NetbootedOverIPv6() bool {
	addr, err := netip.ParseAddr(m.AgentIP)
	if err != nil || !addr.Is6() || m.Inventory == nil || m.Inventory.Uplink != nil {
		return false
	}
	mac, err := net.ParseMAC(m.AgentMAC)
	if err != nil {
		return false
	}
	return bytes.HasSuffix(addr.AsSlice(), []byte{mac[0] ^ 2, mac[1], mac[2], 0xff, 0xfe, mac[3], mac[4], mac[5]})
}
