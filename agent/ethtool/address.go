package ethtool

import "net"

// PermanentAddress returns a NIC's factory MAC, or nil if the driver does not report it.
func PermanentAddress(card string) net.HardwareAddr {
	const getPermanentAddress, header, longest = 0x20, 8, 32
	data := make([]byte, header+longest) // struct ethtool_perm_addr
	native.PutUint32(data[4:], longest)
	if ask(card, getPermanentAddress, data) != nil || native.Uint32(data[4:]) != 6 || [6]byte(data[header:]) == [6]byte{} {
		return nil
	}
	return data[header : header+6]
}
