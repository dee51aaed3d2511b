package sim

import (
	"encoding/binary"
	"net"
	"net/netip"
	"slices"

	"golang.org/x/sys/unix"
)

const ipv6Len = 40

// linkLocal returns the EUI-64 link-local address of a MAC (RFC 4291 appendix A).
func linkLocal(mac net.HardwareAddr) netip.Addr {
	return netip.AddrFrom16([16]byte{0xfe, 0x80, 8: mac[0] ^ 2, mac[1], mac[2], 0xff, 0xfe, mac[3], mac[4], mac[5]})
}

// answerIn6 extracts the DHCPv6 message from a frame, and the client's MAC from its link-local destination.
func answerIn6(frame []byte) (payload []byte, mac [6]byte, ok bool) {
	if len(frame) < etherLen+ipv6Len+udpLen {
		return nil, mac, false
	}
	id := frame[etherLen+ipv6Len-8:]
	return slices.Clone(frame[etherLen+ipv6Len+udpLen:]), [6]byte{id[0] ^ 2, id[1], id[2], id[5], id[6], id[7]}, true
}

// etherFrame6 wraps a datagram in a multicast frame (RFC 2464 section 7).
func etherFrame6(mac net.HardwareAddr, from, to netip.AddrPort, payload []byte) []byte {
	be := binary.BigEndian
	length := be.AppendUint16(nil, uint16(udpLen+len(payload)))
	addresses := slices.Concat(from.Addr().AsSlice(), to.Addr().AsSlice())
	udp := slices.Concat(be.AppendUint16(nil, from.Port()), be.AppendUint16(nil, to.Port()), length, []byte{0, 0}, payload)
	be.PutUint16(udp[6:], checksum(slices.Concat(addresses, length, []byte{0, unix.IPPROTO_UDP}, udp)))
	return slices.Concat[[]byte]([]byte{0x33, 0x33}, addresses[28:], mac, be.AppendUint16(nil, unix.ETH_P_IPV6),
		[]byte{0x60, 0, 0, 0}, length, []byte{unix.IPPROTO_UDP, 1}, addresses, udp)
}
