package disk

import (
	"encoding/binary"
	"fmt"
	"strings"
	"unicode/utf16"
)

// File is a file of a new volume.
type File struct {
	Name string // any characters a long name may have, at most 255
	Data []byte
	// Folder is empty for the root, or a path such as EFI/BOOT. With one, all names are short ones in upper case.
	Folder string
}

const (
	fatRootEntries  = 128
	fatDirEntry     = 32
	fatLongName     = 0x0f
	fatVolumeLabel  = 0x08
	fatSubdirectory = 0x10
	fatArchive      = 0x20
	// fatClusters12 is the number of clusters at which a volume becomes FAT16 (Microsoft's FAT
	// specification 1.03, "FAT type determination").
	fatClusters12 = 4085
	fatClusters16 = 65525
)

// MakeFAT returns a FAT12 or FAT16 volume of size bytes in sectors of sector bytes, named label,
// holding files. hidden is the number of sectors before the volume on its
// disk, serial the volume's number. The bytes depend only on the arguments: files carry the first
// date FAT knows.
func MakeFAT(size, sector int, hidden uint32, label string, serial uint32, files []File) ([]byte, error) {
	total := size / sector
	cluster := max(1, 2048/sector) // sectors
	for total/cluster >= fatClusters16 {
		cluster *= 2
	}
	rootSectors := fatRootEntries * fatDirEntry / sector
	bits := 12
	if total/cluster >= fatClusters12 {
		bits = 16
	}
	// The table is sized for all sectors as if none were overhead: at most a
	// few entries too many, which the specification allows.
	fatSectors := ((total/cluster+2)*bits/8 + sector) / sector
	dataStart := 1 + 2*fatSectors + rootSectors
	clusters := (total - dataStart) / cluster
	if clusters < 1 || cluster > 128 || (bits == 16) != (clusters >= fatClusters12) {
		return nil, fmt.Errorf("cannot format a %d-byte volume with %d-byte sectors as FAT%d", size, sector, bits)
	}

	vol := make([]byte, size)
	le := binary.LittleEndian
	copy(vol, []byte{0xeb, 0x3c, 0x90})
	copy(vol[3:], "LPMOS   ")
	le.PutUint16(vol[11:], uint16(sector))
	vol[13] = byte(cluster)
	le.PutUint16(vol[14:], 1) // reserved sectors
	vol[16] = 2               // tables
	le.PutUint16(vol[17:], fatRootEntries)
	if total < 1<<16 {
		le.PutUint16(vol[19:], uint16(total))
	} else {
		le.PutUint32(vol[32:], uint32(total))
	}
	vol[21] = 0xf8 // a fixed disk
	le.PutUint16(vol[22:], uint16(fatSectors))
	le.PutUint16(vol[24:], 63)
	le.PutUint16(vol[26:], 255)
	le.PutUint32(vol[28:], hidden)
	vol[36] = 0x80
	vol[38] = 0x29 // the three fields after it are there
	le.PutUint32(vol[39:], serial)
	copy(vol[43:54], padName(label, 11))
	copy(vol[54:62], fmt.Sprintf("FAT%d   ", bits))
	vol[510], vol[511] = 0x55, 0xaa

	f := fatVolume{
		bits:    bits,
		fat:     vol[sector:][:fatSectors*sector],
		folders: map[string]*fatFolder{"": {free: vol[(1+2*fatSectors)*sector:][:rootSectors*sector]}},
		data:    vol[dataStart*sector:], cluster: cluster * sector, clusters: clusters,
	}
	f.set(0, 0xfff8)
	f.set(1, 0xffff)
	f.next = 2
	f.folders[""].dirEntry(padName(label, 11), fatVolumeLabel, 0, 0)
	for i, file := range files {
		if err := f.add(i, file); err != nil {
			return nil, err
		}
	}
	copy(vol[(1+fatSectors)*sector:], f.fat) // the second table
	return vol, nil
}

// fatVolume is a volume being filled.
type fatVolume struct {
	bits     int
	fat      []byte
	folders  map[string]*fatFolder // by their paths
	data     []byte                // of cluster 2 and on
	cluster  int                   // bytes
	clusters int
	next     int // the first free cluster
}

// fatFolder is a directory being filled.
type fatFolder struct {
	first uint16 // its cluster; 0 for the root
	free  []byte
}

func (d *fatFolder) nextEntry() []byte {
	e := d.free[:fatDirEntry]
	d.free = d.free[fatDirEntry:]
	return e
}

// folder finds a directory, or makes it of one cluster.
func (f *fatVolume) folder(name string) (*fatFolder, error) {
	if f.folders[name] != nil {
		return f.folders[name], nil
	}
	slash := strings.LastIndexByte(name, '/')
	parent, err := f.folder(name[:max(slash, 0)])
	if err != nil {
		return nil, err
	}
	if f.next >= f.clusters+2 || len(parent.free) == 0 {
		return nil, fmt.Errorf("%s does not fit on the volume", name)
	}
	d := &fatFolder{first: uint16(f.next), free: f.data[(f.next-2)*f.cluster:][:f.cluster]}
	f.set(f.next, 0xffff)
	f.next++
	d.dirEntry(padName(".", 11), fatSubdirectory, d.first, 0)
	d.dirEntry(padName("..", 11), fatSubdirectory, parent.first, 0)
	parent.dirEntry(padName(name[slash+1:], 11), fatSubdirectory, d.first, 0)
	f.folders[name] = d
	return d, nil
}

// set writes an entry of the table.
func (f *fatVolume) set(n int, v uint16) {
	if f.bits == 16 {
		binary.LittleEndian.PutUint16(f.fat[2*n:], v)
		return
	}
	v &= 0x0fff
	at := n + n/2
	if n%2 == 0 {
		f.fat[at] = byte(v)
		f.fat[at+1] = f.fat[at+1]&0xf0 | byte(v>>8)
	} else {
		f.fat[at] = f.fat[at]&0x0f | byte(v<<4)
		f.fat[at+1] = byte(v >> 4)
	}
}

// add stores a file. In the root, its short name is made from its number: everything that
// reads the seed knows long names, and so two never clash.
func (f *fatVolume) add(number int, file File) error {
	long := utf16.Encode([]rune(file.Name))
	if len(long) == 0 || len(long) > 255 || strings.ContainsAny(file.Name, "\"*/:<>?\\|\x00") {
		return fmt.Errorf("%.80q is not a valid file name", file.Name)
	}
	d, err := f.folder(file.Folder)
	if err != nil {
		return err
	}
	need := (len(file.Data) + f.cluster - 1) / f.cluster
	if f.next+need > f.clusters+2 {
		return fmt.Errorf("%s: not enough space on the volume for %d bytes", file.Name, len(file.Data))
	}
	first := 0
	if need > 0 {
		first = f.next
		copy(f.data[(first-2)*f.cluster:], file.Data)
		for c := first; c < first+need-1; c++ {
			f.set(c, uint16(c+1))
		}
		f.set(first+need-1, 0xffff)
		f.next += need
	}
	parts := (len(long) + 12) / 13
	if (parts+1)*fatDirEntry > len(d.free) {
		return fmt.Errorf("%s: the directory is full", file.Name)
	}
	short := padName(fmt.Sprintf("LPMOS~%d", number+1), 11)
	if file.Folder == "" {
		d.longName(long, parts, shortSum(short))
	} else {
		base, extension, _ := strings.Cut(file.Name, ".")
		short = append(padName(base, 8), padName(extension, 3)...)
	}
	d.dirEntry(short, fatArchive, uint16(first), uint32(len(file.Data)))
	return nil
}

// longName writes the parts of a long name, the last of them first.
func (d *fatFolder) longName(name []uint16, parts int, sum byte) {
	// The name ends in a zero when there is room for one, then all ones.
	padded := make([]uint16, parts*13)
	copy(padded, name)
	for i := len(name) + 1; i < len(padded); i++ {
		padded[i] = 0xffff
	}
	for p := parts; p >= 1; p-- {
		e := d.nextEntry()
		e[0] = byte(p)
		if p == parts {
			e[0] |= 0x40
		}
		e[11], e[13] = fatLongName, sum
		for i, c := range padded[(p-1)*13:][:13] {
			at := 1 + 2*i
			switch {
			case i >= 11:
				at = 28 + 2*(i-11)
			case i >= 5:
				at = 14 + 2*(i-5)
			}
			binary.LittleEndian.PutUint16(e[at:], c)
		}
	}
}

func (d *fatFolder) dirEntry(short []byte, attr byte, first uint16, size uint32) {
	const firstDay = 0<<9 | 1<<5 | 1 // 1980-01-01
	e := d.nextEntry()
	copy(e, short)
	e[11] = attr
	le := binary.LittleEndian
	le.PutUint16(e[16:], firstDay)
	le.PutUint16(e[18:], firstDay)
	le.PutUint16(e[24:], firstDay)
	le.PutUint16(e[26:], first)
	le.PutUint32(e[28:], size)
}

// shortSum ties the parts of a long name to the entry they belong to.
func shortSum(short []byte) byte {
	var s byte
	for _, c := range short {
		s = s>>1 | s<<7
		s += c
	}
	return s
}

// padName pads a name with spaces, or truncates it.
func padName(s string, n int) []byte {
	b := []byte(strings.Repeat(" ", n))
	copy(b, s)
	return b
}
