package rootfs

import (
	"encoding/binary"
	"fmt"
	"io"
	"math/bits"
)

// Header is what a file system says of itself. What is not known is zero.
type Header struct {
	UUID  string // as blkid prints it, in lower case
	Bytes uint64 // its size; of ext, xfs and FAT only
}

// ReadHeader reads the superblock of a volume whose kind is known from disk.Identify.
func ReadHeader(kind string, r io.ReaderAt) Header {
	le := binary.LittleEndian
	var at uint64
	switch kind {
	case "ext2", "ext3", "ext4", "swap":
		at = 1024
	case "btrfs":
		at = 64 << 10
	}
	b, err := readAt(r, at, 512)
	if err != nil {
		return Header{}
	}
	switch kind {
	case "ext2", "ext3", "ext4":
		const wide = 0x80
		blocks := uint64(le.Uint32(b[4:]))
		if le.Uint32(b[96:])&wide != 0 {
			blocks |= uint64(le.Uint32(b[336:])) << 32
		}
		return Header{uuidText(b[104:]), product(blocks, 1024<<le.Uint32(b[24:]))}
	case "xfs":
		return Header{uuidText(b[32:]), product(be.Uint64(b[8:]), uint64(be.Uint32(b[4:])))}
	case "vfat":
		sectors := uint64(le.Uint16(b[19:]))
		if sectors == 0 {
			sectors = uint64(le.Uint32(b[32:]))
		}
		serial := le.Uint32(b[39:])
		if le.Uint16(b[22:]) == 0 { // FAT32
			serial = le.Uint32(b[67:])
		}
		return Header{fmt.Sprintf("%04x-%04x", serial>>16, serial&0xffff), sectors * uint64(le.Uint16(b[11:]))}
	case "btrfs":
		return Header{UUID: uuidText(b[32:])}
	case "swap":
		return Header{UUID: uuidText(b[12:])}
	}
	return Header{}
}

func uuidText(b []byte) string {
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:16])
}

// product is 0 where it would overflow.
func product(a, b uint64) uint64 {
	high, low := bits.Mul64(a, b)
	if high != 0 {
		return 0
	}
	return low
}
