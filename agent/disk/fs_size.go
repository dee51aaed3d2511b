package disk

import (
	"encoding/binary"
	"math"
	"math/bits"
)

// FilesystemBytes returns the size that an ext, XFS, Btrfs or FAT file system gives itself, and 0 for
// anything else. It reads only the volume's start.
func (v *Volume) FilesystemBytes() uint64 {
	le, be := binary.LittleEndian, binary.BigEndian
	const btrfs = 65536
	b := v.at(0, btrfs+4096)
	switch {
	case b == nil:
		return 0
	case v.has(0, "XFSB"):
		return product(be.Uint64(b[8:]), uint64(be.Uint32(b[4:])))
	case v.has(btrfs+64, "_BHRfS_M"):
		return le.Uint64(b[btrfs+209:]) // on this device
	case extKind(v) != "":
		const wide = 0x80
		sb := b[1024:]
		blocks := uint64(le.Uint32(sb[4:]))
		if le.Uint32(sb[96:])&wide != 0 {
			blocks |= uint64(le.Uint32(sb[336:])) << 32
		}
		return product(blocks, 1024<<min(le.Uint32(sb[24:]), 32))
	case fatKind(v) != "":
		sectors := uint64(le.Uint16(b[19:]))
		if sectors == 0 {
			sectors = uint64(le.Uint32(b[32:]))
		}
		return sectors * uint64(le.Uint16(b[11:]))
	}
	return 0
}

// product stops at the largest number.
func product(a, b uint64) uint64 {
	high, low := bits.Mul64(a, b)
	if high != 0 {
		return math.MaxUint64
	}
	return low
}
