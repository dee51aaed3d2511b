package disk

import (
	"bytes"
	"encoding/binary"
	"io"
	"slices"
	"unicode/utf16"
)

// Identify names what a range of a disk holds ("ext4", "vfat", "lvm2"), its container first, and
// its label. The kind is empty if it is unknown.
func Identify(r io.ReaderAt, base, size int64) (kind, label string, err error) {
	v := Open(r, base, size)
	kind, label = v.Identify()
	return kind, label, v.Err()
}

// magic is a constant at a fixed place that marks a format. Offsets are from
// the formats' own descriptions, as the kernel's headers and libblkid give them.
type magic struct {
	kind  string
	off   int64
	want  string
	label func(v *Volume) string
}

// magics are in order of precedence: containers first, because their contents may match too.
var magics = []magic{
	{"luks", 0, "LUKS\xba\xbe", luksLabel},
	{"lvm2", 24, "LVM2 001", nil}, // its label is in one of the first four sectors
	{"lvm2", 512 + 24, "LVM2 001", nil},
	{"lvm2", 1024 + 24, "LVM2 001", nil},
	{"lvm2", 1536 + 24, "LVM2 001", nil},
	{"bcache", 4096 + 24, "\xc6\x85\x73\xf6\x4e\x1a\x45\xca\x82\x65\xf5\x7f\x48\xba\x6d\x81", nil},
	{"bcachefs", 4096 + 24, "\xc6\x85\x73\xf6\x66\xce\x90\xa9\xd9\x6a\x60\xcf\x80\x3d\xf7\xef", fixedLabel(4096+72, 32)},
	{"ceph", 0, "bluestore block device", nil},
	{"md", 0, "\xfc\x4e\x2b\xa9", nil},    // 1.1
	{"md", 4096, "\xfc\x4e\x2b\xa9", nil}, // 1.2
	{"vmfs", 0x200000, "\x5e\xf1\xab\x2f", nil},
	{"vmfs", 0x100000, "\x0d\xd0\x01\xc0", nil}, // the volume below VMFS 3 to 6
	{"xfs", 0, "XFSB", fixedLabel(108, 12)},
	{"btrfs", 65536 + 64, "_BHRfS_M", fixedLabel(65536+299, 256)},
	{"bitlocker", 3, "-FVE-FS-", nil},
	{"ntfs", 3, "NTFS    ", nil},
	{"refs", 0, "\x00\x00\x00ReFS\x00", nil},
	{"exfat", 3, "EXFAT   ", nil},
	{"apfs", 32, "NXSB", nil},
	{"hfsplus", 1024, "H+\x00\x04", nil},
	{"hfsplus", 1024, "HX\x00\x05", nil},
	{"f2fs", 1024, "\x10\x20\xf5\xf2", wideLabel(1024+124, 512)},
	{"jfs", 32768, "JFS1", fixedLabel(32768+152, 16)},
	{"squashfs", 0, "hsqs", nil},
	{"erofs", 1024, "\xe2\xe1\xf5\xe0", nil},
	{"iso9660", 32769, "CD001", fixedLabel(32808, 32)},
}

// Signatures lists everything that is found on a whole disk, sorted: what a wipe would
// have to know.
func (v *Volume) Signatures() []string {
	var list []string
	for _, m := range magics {
		if v.has(m.off, m.want) {
			list = append(list, m.kind)
		}
	}
	for _, found := range []string{v.swap(), v.ufs(), extKind(v), fatKind(v), v.md(), v.zfs()} {
		if found != "" {
			list = append(list, found)
		}
	}
	list = append(list, v.firmwareRAID()...)
	slices.Sort(list)
	return slices.Compact(list)
}

// Identify names what a partition holds, its container first, and its label.
func (v *Volume) Identify() (kind, label string) {
	for _, k := range []string{v.md(), v.zfs()} {
		if k != "" {
			return k, ""
		}
	}
	for _, m := range magics {
		if !v.has(m.off, m.want) {
			continue
		}
		if m.label != nil {
			label = m.label(v)
		}
		return m.kind, label
	}
	if k := v.swap(); k != "" {
		return k, fixedLabel(1024+28, 16)(v)
	}
	if k := v.ufs(); k != "" {
		return k, ""
	}
	if k := extKind(v); k != "" {
		return k, fixedLabel(1024+120, 16)(v)
	}
	if f, err := v.FAT(); err == nil {
		return "vfat", f.Label()
	}
	return "", ""
}

// fixedLabel reads a label of fixed width.
func fixedLabel(off int64, n int) func(*Volume) string {
	return func(v *Volume) string {
		b := v.at(off, n)
		if i := bytes.IndexByte(b, 0); i >= 0 {
			b = b[:i]
		}
		return Clean(string(b))
	}
}

// wideLabel reads one in UTF-16.
func wideLabel(off int64, n int) func(*Volume) string {
	return func(v *Volume) string {
		var u []uint16
		for b := v.at(off, 2*n); len(b) >= 2 && (b[0] != 0 || b[1] != 0); b = b[2:] {
			u = append(u, binary.LittleEndian.Uint16(b))
		}
		return Clean(string(utf16.Decode(u)))
	}
}

// luksLabel: only version 2 has one.
func luksLabel(v *Volume) string {
	if b := v.at(6, 2); b == nil || binary.BigEndian.Uint16(b) != 2 {
		return ""
	}
	return fixedLabel(24, 48)(v)
}

// swap checks the end of the first page, whose size depends on the machine that created it. A
// hibernation image is reported as such: it holds that system's open files.
func (v *Volume) swap() string {
	for page := int64(4096); page <= 65536; page *= 2 {
		switch b := string(v.at(page-10, 10)); b {
		case "":
		case "SWAPSPACE2", "SWAP-SPACE":
			return "swap"
		default:
			if slices.Contains([]string{"S1SUSPEND", "S2SUSPEND", "ULSUSPEND", "LINHIB000"}, b[:9]) {
				return "hibernated swap"
			}
		}
	}
	return ""
}

// ufs looks for the superblocks of UFS 1 and 2, in either byte order.
func (v *Volume) ufs() string {
	for _, at := range []int64{8 << 10, 64 << 10, 256 << 10, 0} {
		b := v.at(at+1372, 4)
		if b == nil {
			continue
		}
		for _, n := range []uint32{binary.LittleEndian.Uint32(b), binary.BigEndian.Uint32(b)} {
			if n == 0x00011954 || n == 0x19540119 {
				return "ufs"
			}
		}
	}
	return ""
}

// extKind tells ext2, ext3 and ext4 apart by their features.
func extKind(v *Volume) string {
	sb := v.at(1024, 1024)
	if sb == nil || binary.LittleEndian.Uint16(sb[56:]) != 0xef53 {
		return ""
	}
	const (
		journal = 0x4   // compatible
		extents = 0x40  // incompatible, as the two below
		wide    = 0x80  // 64bit
		flexBG  = 0x200 // flexible block groups
	)
	switch {
	case binary.LittleEndian.Uint32(sb[96:])&(extents|wide|flexBG) != 0:
		return "ext4"
	case binary.LittleEndian.Uint32(sb[92:])&journal != 0:
		return "ext3"
	}
	return "ext2"
}

// mdMagic begins the superblock of a Linux software RAID.
const mdMagic = "\xfc\x4e\x2b\xa9"

// md looks for the superblocks that lie at the end: that of version 0.90 in the last
// 64 KiB-aligned 64 KiB, that of 1.0 at least 8 KiB before the end.
func (v *Volume) md() string {
	if v.has(md090(v.size), mdMagic) || v.has(md10(v.size), mdMagic+"\x01\x00\x00\x00") {
		return "md"
	}
	return ""
}

func md090(size int64) int64 { return size&^(64<<10-1) - 64<<10 }
func md10(size int64) int64  { return (size/512 - 16) &^ 7 * 512 }

// zfs looks for an uberblock in the four labels, two at each end: 128 KiB into a label,
// one for each kilobyte or larger power of two, in either byte order.
func (v *Volume) zfs() string {
	for _, label := range zfsLabels(v.size) {
		ring := v.at(label+128<<10, 128<<10)
		for off := 0; off+8 <= len(ring); off += 1024 {
			const uberblock = 0x00bab10c
			if binary.LittleEndian.Uint64(ring[off:]) == uberblock || binary.BigEndian.Uint64(ring[off:]) == uberblock {
				return "zfs"
			}
		}
	}
	return ""
}

// zfsLabels are the places of the labels, 256 KiB each. The last two end with the last
// whole 256 KiB.
func zfsLabels(size int64) []int64 {
	const label = 256 << 10
	end := size &^ (label - 1)
	return []int64{0, label, end - 2*label, end - label}
}
