package disk

import (
	"encoding/binary"
	"fmt"
	"strings"
)

// UUID returns what UUID= finds the volume by, in lower case. It is empty if there is none, or it is not
// known. kind is from Identify.
func (v *Volume) UUID(kind string) string {
	var b []byte
	switch kind {
	case "vfat":
		return v.fatSerial()
	case "luks":
		return strings.ToLower(fixedLabel(168, 40)(v))
	case "ext2", "ext3", "ext4":
		b = v.at(1024+104, 16)
	case "swap":
		b = v.at(1024+12, 16)
	case "xfs":
		b = v.at(32, 16)
	case "btrfs":
		b = v.at(64<<10+32, 16)
	}
	if zeros(b) {
		return ""
	}
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}

func (v *Volume) fatSerial() string {
	b := v.at(0, 512)
	if b == nil {
		return ""
	}
	serial := binary.LittleEndian.Uint32(b[39:])
	isFAT32 := binary.LittleEndian.Uint16(b[22:]) == 0
	if isFAT32 {
		serial = binary.LittleEndian.Uint32(b[67:])
	}
	return fmt.Sprintf("%04x-%04x", serial>>16, serial&0xffff)
}

// UUIDInArray is for a member of a Linux RAID. It returns the UUID of the array's file system if that begins on
// this member, as it does on each half of a mirror.
func (v *Volume) UUIDInArray() string {
	start, end := v.mdData()
	inner := Open(v.r, v.base+start, end-start)
	kind, _ := inner.Identify()
	return inner.UUID(kind)
}

// mdData returns where a member of a Linux RAID has its share of the array's data.
func (v *Volume) mdData() (start, end int64) {
	sb, isVersion1 := v.mdSuperblock()
	if isVersion1 {
		start = int64(min(binary.LittleEndian.Uint64(sb[mdDataOffset:]), uint64(v.size/512))) * 512
	}
	return start, md090(v.size) // before a superblock at the end, of either version
}

// PartUUID returns what PARTUUID= finds a partition of the table by. It is empty if there is none.
func (t *Table) PartUUID(p Partition) string {
	switch {
	case t.Kind == "mbr" && t.Signature != 0:
		return fmt.Sprintf("%08x-%02x", t.Signature, p.Number)
	case t.Kind == "gpt" && p.Unique != GUID{}:
		return p.Unique.String()
	}
	return ""
}
