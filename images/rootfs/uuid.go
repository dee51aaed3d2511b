package rootfs

import (
	"encoding/binary"
	"fmt"
	"io"
)

// UUID returns what UUID= finds a volume by, in lower case; empty if that is not known. kind is from disk.Identify.
func UUID(kind string, r io.ReaderAt) string {
	var at uint64
	switch kind {
	case "vfat":
		return fatSerial(r)
	case "ext2", "ext3", "ext4":
		at = 1024 + 104
	case "swap":
		at = 1024 + 12
	case "xfs":
		at = 32
	case "btrfs":
		at = 64<<10 + 32
	default:
		return ""
	}
	b, err := readAt(r, at, 16)
	if err != nil {
		return ""
	}
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}

func fatSerial(r io.ReaderAt) string {
	b, err := readAt(r, 0, 512)
	if err != nil {
		return ""
	}
	serial := binary.LittleEndian.Uint32(b[39:])
	isFAT32 := binary.LittleEndian.Uint16(b[22:]) == 0
	if isFAT32 {
		serial = binary.LittleEndian.Uint32(b[67:])
	}
	return fmt.Sprintf("%04x-%04x", serial>>16, serial&0xffff)
}
