package diskfile

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"regexp"
	"strings"
)

// vmdk is a hosted sparse extent, plain or stream-optimised, as VMware's "Virtual Disk
// Format 5.0" describes it.
type vmdk struct {
	file      file
	grain     int64 // bytes of a block
	entries   int64 // of a grain table
	directory int64 // where it is in the file
	packed    bool
	zeroFlag  bool // an entry of 1 means zeros
}

const (
	vmdkHasZeros  = 1 << 2
	vmdkHasMarker = 1 << 17
	vmdkAtEnd     = 1<<64 - 1 // the real offset is in the footer
)

func openVMDK(f file) (layout, int64, error) {
	h, err := f.part(0, sectorBytes)
	if err != nil {
		return nil, 0, err
	}
	if isDescriptor(h) {
		return nil, 0, vmdkElsewhere(f, 0)
	}
	if string(h[:4]) != "KDMV" || len(h) < sectorBytes {
		return nil, 0, refuse("a VMDK image in a format internal to ESX; export the machine as OVA, or convert it: qemu-img convert -O qcow2 IN OUT")
	}
	le := binary.LittleEndian
	if le.Uint64(h[12:]) == 0 { // the capacity: only a descriptor is in here
		return nil, 0, vmdkElsewhere(f, int64(le.Uint32(h[28:]))*sectorBytes)
	}
	if err := vmdkComplete(f, h); err != nil {
		return nil, 0, err
	}
	if le.Uint64(h[56:]) == vmdkAtEnd {
		// A footer and a marker of a sector each are the end of the file.
		h = make([]byte, sectorBytes)
		if err := f.read(h, f.size/sectorBytes*sectorBytes-2*sectorBytes); err != nil {
			return nil, 0, err
		}
		if string(h[:4]) != "KDMV" {
			return nil, 0, refuse("a truncated VMDK image: its footer is missing")
		}
	}
	version, flags, capacity, grain := le.Uint32(h[4:]), le.Uint32(h[8:]), le.Uint64(h[12:]), le.Uint64(h[20:])
	entries, directory, packing := le.Uint32(h[44:]), le.Uint64(h[56:]), le.Uint16(h[77:])
	switch {
	case version > 3 || packing > 1:
		return nil, 0, refuse("an unsupported VMDK image (version %d, compression %d); convert it: qemu-img convert -O qcow2 IN OUT", version, packing)
	case grain == 0 || grain > maxBlock/sectorBytes || entries == 0 || entries > 1<<16 || capacity > 1<<47 || directory > 1<<47,
		packing == 1 && flags&vmdkHasMarker == 0:
		return nil, 0, refuse("a damaged VMDK image: invalid header (%d sectors per grain, %d entries per table, capacity %d)", grain, entries, capacity)
	}
	return &vmdk{
		file: f, grain: int64(grain) * sectorBytes, entries: int64(entries), directory: int64(directory) * sectorBytes,
		packed: packing == 1, zeroFlag: flags&vmdkHasZeros != 0,
	}, int64(capacity) * sectorBytes, nil
}

// vmdkExtent is a line of a descriptor that names a file with data.
var vmdkExtent = regexp.MustCompile(`(?m)^\s*(?:RW|RDONLY)\s+\d+\s+(\w+)\s+"([^"\n]+)"`)

// vmdkElsewhere refuses a descriptor whose data are in other files, and names them.
func vmdkElsewhere(f file, at int64) error {
	text, err := f.part(at, 64<<10)
	if err != nil {
		return err
	}
	extents := vmdkExtent.FindAllStringSubmatch(string(text), 100)
	switch {
	case len(extents) == 0:
		return refuse("only a VMDK descriptor; import the data file instead")
	case len(extents) == 1 && (extents[0][1] == "FLAT" || extents[0][1] == "VMFS"):
		return refuse("only a VMDK descriptor; import the data file %q instead", clip(extents[0][2]))
	}
	return refuse("only a VMDK descriptor; its data is in other files (%d, starting with %q); merge them: qemu-img convert -O qcow2 IN OUT", len(extents), clip(extents[0][2]))
}

// vmdkComplete refuses a disk that holds only what differs from another.
func vmdkComplete(f file, h []byte) error {
	at, size := binary.LittleEndian.Uint64(h[28:]), binary.LittleEndian.Uint64(h[36:])
	if at == 0 || size == 0 || at > 1<<47 {
		return nil
	}
	text, err := f.part(int64(at)*sectorBytes, int64(min(size, 128))*sectorBytes)
	if err != nil {
		return err
	}
	for line := range bytes.Lines(text) {
		key, value, _ := strings.Cut(strings.ToLower(strings.TrimSpace(string(line))), "=")
		if strings.TrimSpace(key) == "parentcid" && strings.TrimSpace(value) != "ffffffff" {
			return refuse("a VMDK snapshot that depends on its parent; delete the virtual machine's snapshots and export it again")
		}
	}
	return nil
}

// clip shortens a name out of a file for a message.
func clip(s string) string { return fmt.Sprintf("%.100s", s) }

// entry reads one of the tables' entries, an offset in sectors.
func (v *vmdk) entry(at int64) (int64, error) {
	var b [4]byte
	err := v.file.read(b[:], at)
	return int64(binary.LittleEndian.Uint32(b[:])), err
}

func (v *vmdk) find(off int64) (extent, error) {
	grain, within := off/v.grain, off%v.grain
	table, err := v.entry(v.directory + grain/v.entries*4)
	if err != nil {
		return extent{}, err
	}
	if table == 0 {
		return hole((v.entries-grain%v.entries)*v.grain - within), nil
	}
	sector, err := v.entry(table*sectorBytes + grain%v.entries*4)
	rest, at := v.grain-within, sector*sectorBytes
	switch {
	case err != nil:
		return extent{}, err
	case sector == 0, sector == 1 && v.zeroFlag:
		return hole(rest), nil
	case v.packed:
		return extent{length: rest, at: at, block: v.grain, skip: within, unpack: func(block []byte) error {
			return v.unpack(at, block)
		}}, nil
	}
	return extent{length: rest, at: at + within}, nil
}

// unpack fills a block from a grain marker: disk offset, length and data.
func (v *vmdk) unpack(at int64, block []byte) error {
	const marker = 12
	var h [marker]byte
	if err := v.file.read(h[:], at); err != nil {
		return err
	}
	size := int64(binary.LittleEndian.Uint32(h[8:]))
	if size == 0 || size > 2*v.grain+1024 {
		return refuse("a damaged VMDK image: the compressed block at byte %d has an invalid size of %d bytes", at, size)
	}
	data := make([]byte, size)
	if err := v.file.read(data, at+marker); err != nil {
		return err
	}
	if err := unzlib(data, block); err != nil {
		return refuse("a damaged VMDK image: invalid compressed block at byte %d: %v", at, err)
	}
	return nil
}
