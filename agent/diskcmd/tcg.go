package diskcmd

import "encoding/binary"

// A disk that encrypts itself says in its "Level 0 Discovery" whether it is locked (TCG Opal 2.01, section 3.1.1).
// That needs no session and changes nothing.

// The opcodes by which the discovery is read.
const (
	NVMeSecurityReceive    = 0x82
	SCSISecurityProtocolIn = 0xa2
)

const (
	tcgProtocol    = 1
	discoveryComID = 1
	discoveryBytes = 2048
)

// NVMeLockedByTCG is false if the device does not tell.
func NVMeLockedByTCG(d NVMe) bool {
	data := make([]byte, discoveryBytes)
	_, err := d.Admin(NVMeCommand{Opcode: NVMeSecurityReceive, CDW10: tcgProtocol<<24 | discoveryComID<<8, CDW11: discoveryBytes, Data: data})
	return err == nil && discoversLock(data)
}

// SCSILockedByTCG is false if the disk does not tell. It is for SATA disks too: Linux translates this
// command for them, but bars their own.
func SCSILockedByTCG(d SCSI) bool {
	data := make([]byte, discoveryBytes)
	n, err := d.Send(SCSICommand{CDB: []byte{SCSISecurityProtocolIn, tcgProtocol, 0, discoveryComID, 0, 0, 0, 0, discoveryBytes >> 8, 0, 0, 0}, In: data})
	if err != nil { // many SAS disks take the length only in blocks of 512 bytes
		const inBlocks = 0x80
		n, err = d.Send(SCSICommand{CDB: []byte{SCSISecurityProtocolIn, tcgProtocol, 0, discoveryComID, inBlocks, 0, 0, 0, 0, discoveryBytes / 512, 0, 0}, In: data})
	}
	return err == nil && discoversLock(data[:n])
}

func discoversLock(data []byte) bool {
	const headerBytes, lockingFeature, enabledAndLocked = 48, 0x0002, 0x06
	if len(data) < headerBytes {
		return false
	}
	end := min(uint64(len(data)), 4+uint64(binary.BigEndian.Uint32(data)))
	for at := uint64(headerBytes); at+5 <= end; at += 4 + uint64(data[at+3]) {
		if binary.BigEndian.Uint16(data[at:]) == lockingFeature {
			return data[at+4]&enabledAndLocked == enabledAndLocked
		}
	}
	return false
}
