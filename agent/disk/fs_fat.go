package disk

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"unicode/utf16"
)

// FAT reads a FAT12, FAT16 or FAT32 file system. Names are case-insensitive.
type FAT struct {
	v        *Volume
	kind     int   // 12, 16 or 32
	cluster  int64 // bytes
	fat      int64 // offset of the first table
	root     int64 // offset of the fixed root directory (12, 16)
	rootLen  int64
	rootAt   uint32 // first cluster of the root directory (32)
	data     int64  // offset of cluster 2
	clusters uint32

	sector   []byte // of the table, as last read; so a FAT is not for concurrent use
	sectorAt int64
}

// fatKind recognises a FAT boot sector.
func fatKind(v *Volume) string {
	if _, err := v.FAT(); err != nil {
		return ""
	}
	return "vfat"
}

var errNotFAT = errors.New("not a FAT filesystem")

// FAT checks the boot sector.
func (v *Volume) FAT() (*FAT, error) {
	b := v.at(0, 512)
	if b == nil || b[510] != 0x55 || b[511] != 0xaa || (b[0] != 0xeb && b[0] != 0xe9) {
		return nil, errNotFAT
	}
	sector := int64(binary.LittleEndian.Uint16(b[11:]))
	per := int64(b[13])
	reserved := int64(binary.LittleEndian.Uint16(b[14:]))
	copies := int64(b[16])
	rootEntries := int64(binary.LittleEndian.Uint16(b[17:]))
	total := int64(binary.LittleEndian.Uint16(b[19:]))
	if total == 0 {
		total = int64(binary.LittleEndian.Uint32(b[32:]))
	}
	fatSectors := int64(binary.LittleEndian.Uint16(b[22:]))
	f := &FAT{v: v}
	if fatSectors == 0 {
		fatSectors = int64(binary.LittleEndian.Uint32(b[36:]))
		f.rootAt = binary.LittleEndian.Uint32(b[44:])
	}
	if sector < 512 || sector > 4096 || sector&(sector-1) != 0 || per == 0 || per&(per-1) != 0 ||
		reserved == 0 || copies == 0 || copies > 4 || fatSectors == 0 || total == 0 || b[21] < 0xf0 {
		return nil, errNotFAT
	}
	f.cluster = sector * per
	f.fat = reserved * sector
	f.root, f.rootLen = f.fat+copies*fatSectors*sector, rootEntries*32
	f.data = f.root + (f.rootLen+sector-1)/sector*sector
	if f.data >= total*sector {
		return nil, errNotFAT
	}
	n := (total*sector - f.data) / f.cluster
	switch {
	case n < fatClusters12:
		f.kind = 12
	case n < fatClusters16:
		f.kind = 16
	default:
		f.kind = 32
	}
	if rootEntries == 0 {
		f.kind = 32 // small FAT32 volumes exist: the cluster count is only a rule of thumb
	}
	if f.kind == 32 && rootEntries != 0 || n > 0x0fffffff {
		return nil, errNotFAT
	}
	f.clusters = uint32(n)
	return f, nil
}

// next follows the chain of clusters; 0 is its end.
func (f *FAT) next(c uint32) uint32 {
	switch f.kind {
	case 12:
		b := f.v.at(f.fat+int64(c)*3/2, 2)
		if b == nil {
			return 0
		}
		n := uint32(binary.LittleEndian.Uint16(b))
		if c%2 == 1 {
			n >>= 4
		}
		return f.valid(n & 0xfff)
	case 16:
		if b := f.tableAt(int64(c) * 2); b != nil {
			return f.valid(uint32(binary.LittleEndian.Uint16(b)))
		}
	case 32:
		if b := f.tableAt(int64(c) * 4); b != nil {
			return f.valid(binary.LittleEndian.Uint32(b) & 0x0fffffff)
		}
	}
	return 0
}

// tableAt returns the table from an offset to the end of that sector, or nil. It keeps the sector, because the
// chain of one bootloader has thousands of entries, mostly in a row.
func (f *FAT) tableAt(offset int64) []byte {
	const size = 512
	start := offset / size * size
	if f.sector == nil || f.sectorAt != start {
		f.sector, f.sectorAt = f.v.at(f.fat+start, size), start
	}
	if f.sector == nil {
		return nil
	}
	return f.sector[offset-start:]
}

// valid returns c when it is a cluster of the data area.
func (f *FAT) valid(c uint32) uint32 {
	if c < 2 || c-2 >= f.clusters {
		return 0
	}
	return c
}

// chain reads the clusters from c on, up to limit bytes. A chain that loops ends at the limit.
func (f *FAT) chain(c uint32, limit int64) []byte {
	var out []byte
	for c = f.valid(c); c != 0 && int64(len(out)) < limit; c = f.next(c) {
		b := f.v.at(f.data+int64(c-2)*f.cluster, int(f.cluster))
		if b == nil {
			break
		}
		out = append(out, b...)
	}
	return out[:min(int64(len(out)), limit)]
}

// maxFolder bounds how much of a directory is read.
const maxFolder = 64 << 10

// fatEntry is one name in a directory.
type fatEntry struct {
	name    string
	folder  bool
	volume  bool
	cluster uint32
	size    uint32
}

// folder reads the entries of the root (cluster 0) or another directory.
func (f *FAT) folder(cluster uint32) []fatEntry {
	var b []byte
	switch {
	case cluster != 0:
		b = f.chain(cluster, maxFolder)
	case f.kind == 32:
		b = f.chain(f.rootAt, maxFolder)
	default:
		b = f.v.at(f.root, int(min(f.rootLen, maxFolder)))
	}
	return fatEntries(b)
}

// fatEntries decodes a directory. Long names are stored in pieces before their entry, the last piece
// first.
func fatEntries(b []byte) []fatEntry {
	var list []fatEntry
	var long []uint16
	for ; len(b) >= 32 && b[0] != 0; b = b[32:] {
		e := b[:32]
		attr := e[11]
		if e[0] == 0xe5 {
			long = nil
			continue
		}
		if attr&0x3f == 0x0f {
			if len(long) < 255 {
				long = append(longPiece(e), long...)
			}
			continue
		}
		name := shortName(e)
		if long != nil {
			name = Clean(string(utf16.Decode(long)))
		}
		long = nil
		list = append(list, fatEntry{
			name: name, folder: attr&0x10 != 0, volume: attr&0x08 != 0,
			cluster: uint32(binary.LittleEndian.Uint16(e[20:]))<<16 | uint32(binary.LittleEndian.Uint16(e[26:])),
			size:    binary.LittleEndian.Uint32(e[28:]),
		})
	}
	return list
}

// longPiece is the up to 13 characters of one piece of a long name.
func longPiece(e []byte) []uint16 {
	var u []uint16
	for _, span := range [][2]int{{1, 11}, {14, 26}, {28, 32}} {
		for i := span[0]; i < span[1]; i += 2 {
			c := binary.LittleEndian.Uint16(e[i:])
			if c == 0 || c == 0xffff {
				return u
			}
			u = append(u, c)
		}
	}
	return u
}

// shortName is the name in 8.3 form.
func shortName(e []byte) string {
	if e[11]&0x08 != 0 {
		return Clean(string(bytes.TrimRight(e[:11], " ")))
	}
	name, ext := strings.TrimRight(string(e[:8]), " "), strings.TrimRight(string(e[8:11]), " ")
	// Windows NT and Linux say in these bits that a name was given in lower case.
	if e[12]&0x08 != 0 {
		name = strings.ToLower(name)
	}
	if e[12]&0x10 != 0 {
		ext = strings.ToLower(ext)
	}
	if ext != "" {
		name += "." + ext
	}
	return Clean(name)
}

// find walks a path from the root; the root itself is the empty path.
func (f *FAT) find(path string) (fatEntry, error) {
	at := fatEntry{folder: true}
	for part := range strings.SplitSeq(strings.Trim(path, "/"), "/") {
		if part == "" {
			continue
		}
		found := false
		if at.folder {
			for _, e := range f.folder(at.cluster) {
				if !e.volume && strings.EqualFold(e.name, part) && (!e.folder || f.valid(e.cluster) != 0) {
					at, found = e, true
					break
				}
			}
		}
		if !found {
			return at, fmt.Errorf("%s: %w", path, fs.ErrNotExist)
		}
	}
	return at, nil
}

// ReadFile reads a file by its path ("EFI/debian/BOOTX64.CSV"), up to limit bytes.
func (f *FAT) ReadFile(path string, limit int64) ([]byte, error) {
	e, err := f.find(path)
	if err != nil {
		return nil, err
	}
	if e.folder {
		return nil, fmt.Errorf("%s is a directory", path)
	}
	want := min(int64(e.size), limit)
	b := f.chain(e.cluster, want)
	if int64(len(b)) < want {
		return b, fmt.Errorf("%s: only %d of %d bytes are readable", path, len(b), want)
	}
	return b, nil
}

// Locate says where the bytes of a file lie.
func (f *FAT) Locate(path string) ([]Extent, error) {
	e, err := f.find(path)
	if err != nil {
		return nil, err
	}
	if e.folder {
		return nil, fmt.Errorf("%s is a directory", path)
	}
	// The table is read at once. A read for each cluster would be 100,000 for an initramfs.
	const maxTable = 8 << 20
	volume, table := *f.v, *f
	volume.head, table.v = f.v.at(0, int(min(f.fat+4*(int64(f.clusters)+2), f.data, maxTable))), &volume
	var found Extents
	size, c := int64(e.size), f.valid(e.cluster)
	for from := int64(0); from < size; from += f.cluster {
		if c == 0 {
			return nil, fmt.Errorf("%s: only %d of %d bytes are readable", path, from, size)
		}
		if err := found.Add(from, f.data+int64(c-2)*f.cluster, min(f.cluster, size-from)); err != nil {
			return nil, err
		}
		c = table.next(c)
	}
	return found.UpTo(size), nil
}

// Entry is a name in a directory.
type Entry struct {
	Name   string
	Folder bool
}

// List returns what is in a directory, "" being the root.
func (f *FAT) List(path string) ([]Entry, error) {
	e, err := f.find(path)
	if err != nil {
		return nil, err
	}
	if !e.folder {
		return nil, fmt.Errorf("%s is not a directory", path)
	}
	var list []Entry
	for _, e := range f.folder(e.cluster) {
		if !e.volume && e.name != "." && e.name != ".." {
			list = append(list, Entry{e.name, e.folder})
		}
	}
	return list, nil
}

// Label is the volume's name in the root directory.
func (f *FAT) Label() string {
	for _, e := range f.folder(0) {
		if e.volume {
			return e.name
		}
	}
	return ""
}
