package diskfile

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"hash/crc32"
)

// vhdx is a disk as [MS-VHDX] describes it.
type vhdx struct {
	file  file
	table int64 // where the block allocation table is
	room  int64 // bytes of it
	block int64 // bytes of a payload block
	ratio int64 // payload blocks between two entries for sector bitmaps (§2.5)
}

// GUIDs as stored in the file, §2.2.3.2 and §2.6.2.
var (
	vhdxTable      = guid("6677c22d23f600429d64115e9bfd4a08")
	vhdxMetadata   = guid("06a27c8b90479a4bb8fe575f050f886e")
	vhdxParameters = guid("3767a1ca36fa434db3b633f0aa44e76b")
	vhdxSize       = guid("2442a52f1bcd7648b2115dbed83bf4b8")
	vhdxSectorSize = guid("1dbf41816fa90947ba47f233a8faab5f")
)

func guid(s string) []byte {
	b, err := hex.DecodeString(s)
	if err != nil {
		panic(err)
	}
	return b
}

func openVHDX(f file) (layout, int64, error) {
	if err := vhdxLog(f); err != nil {
		return nil, 0, err
	}
	regions, err := vhdxNewest(f, 64<<10, "regi", 192<<10, 256<<10)
	if err != nil {
		return nil, 0, err
	}
	le := binary.LittleEndian
	v := &vhdx{file: f}
	metadata := int64(0)
	for i := range min(le.Uint32(regions[8:]), 2047) { // a 64 KiB table has no more
		e := regions[16+32*i:][:32]
		switch at := int64(le.Uint64(e[16:])); {
		case bytes.Equal(e[:16], vhdxTable):
			v.table, v.room = at, int64(le.Uint32(e[24:]))
		case bytes.Equal(e[:16], vhdxMetadata):
			metadata = at
		case e[28]&1 != 0:
			return nil, 0, refuse("a VHDX image with an unsupported region; convert it: qemu-img convert -O qcow2 IN OUT")
		}
	}
	if v.table == 0 || metadata == 0 {
		return nil, 0, refuse("a damaged VHDX image: its region table is incomplete")
	}
	size, err := v.readMetadata(metadata)
	return v, size, err
}

// vhdxNewest returns the valid one of two copies of a structure, or the newer if both are: its first
// field after signature and checksum is a sequence number.
func vhdxNewest(f file, length int64, signature string, places ...int64) ([]byte, error) {
	var best []byte
	for _, at := range places {
		b, err := f.part(at, length)
		if err != nil {
			return nil, err
		}
		if int64(len(b)) < length || string(b[:4]) != signature {
			continue
		}
		sum := binary.LittleEndian.Uint32(b[4:])
		clear(b[4:8])
		if crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)) != sum {
			continue
		}
		if best == nil || signature == "head" && binary.LittleEndian.Uint64(b[8:]) > binary.LittleEndian.Uint64(best[8:]) {
			best = b
		}
	}
	if best == nil {
		return nil, refuse("a damaged VHDX image: neither copy of its header is intact")
	}
	return best, nil
}

// vhdxLog refuses a file that was not closed: its log has not been replayed (§2.3).
func vhdxLog(f file) error {
	h, err := vhdxNewest(f, 4<<10, "head", 64<<10, 128<<10)
	if err != nil {
		return err
	}
	id := h[48:64]
	if bytes.Equal(id, make([]byte, 16)) {
		return nil
	}
	at, length := int64(binary.LittleEndian.Uint64(h[72:])), int64(binary.LittleEndian.Uint32(h[68:]))
	const entryBytes = 4 << 10
	entry := make([]byte, 64)
	for end := at + min(length, 256<<20); at < end; at += entryBytes {
		if err := f.read(entry, at); err != nil {
			return err
		}
		if string(entry[:4]) == "loge" && bytes.Equal(entry[32:48], id) {
			return refuse("a VHDX image that was not closed properly and has unapplied log entries; boot and shut down its virtual machine, or repair it: qemu-img check -r all FILE")
		}
	}
	return nil
}

// readMetadata reads what the disk is like: §2.6.
func (v *vhdx) readMetadata(at int64) (size int64, err error) {
	table, err := v.file.part(at, 64<<10)
	if err != nil {
		return 0, err
	}
	if len(table) < 64<<10 || string(table[:8]) != "metadata" {
		return 0, refuse("a damaged VHDX image: its metadata is missing")
	}
	le := binary.LittleEndian
	var flags uint32
	var diskSize, sector uint64
	for i := range min(int(le.Uint16(table[10:])), 2047) {
		e := table[32+32*i:][:32]
		item := make([]byte, 8)
		known := bytes.Equal(e[:16], vhdxParameters) || bytes.Equal(e[:16], vhdxSize) || bytes.Equal(e[:16], vhdxSectorSize)
		if !known {
			continue
		}
		if err := v.file.read(item, at+int64(le.Uint32(e[16:]))); err != nil {
			return 0, err
		}
		switch {
		case bytes.Equal(e[:16], vhdxParameters):
			v.block, flags = int64(le.Uint32(item)), le.Uint32(item[4:])
		case bytes.Equal(e[:16], vhdxSize):
			diskSize = le.Uint64(item)
		default:
			sector = uint64(le.Uint32(item))
		}
	}
	const hasParent = 1 << 1
	if flags&hasParent != 0 {
		return 0, refuse("a differencing VHDX; merge it into its parent in Hyper-V or with Merge-VHD, and import the result")
	}
	if v.block < 1<<20 || v.block > 256<<20 || v.block&(v.block-1) != 0 || sector != 512 && sector != 4096 || diskSize > 64<<40 {
		return 0, refuse("a damaged VHDX image: invalid header (block size %d, sector size %d, disk size %d)", v.block, sector, diskSize)
	}
	v.ratio = int64(sector) << 23 / v.block
	if blocks := (int64(diskSize) + v.block - 1) / v.block; (blocks+blocks/v.ratio)*8 > v.room {
		return 0, refuse("a damaged VHDX image: its block table (%d bytes) is too small for a disk of %d bytes", v.room, diskSize)
	}
	return int64(diskSize), nil
}

func (v *vhdx) find(off int64) (extent, error) {
	index, within := off/v.block, off%v.block
	var b [8]byte
	if err := v.file.read(b[:], v.table+(index+index/v.ratio)*8); err != nil {
		return extent{}, err
	}
	entry := binary.LittleEndian.Uint64(b[:])
	const state, place = 7, ^uint64(1<<20 - 1) // §2.5.1
	switch entry & state {
	case 0, 1, 2, 3: // not present, undefined, zero, unmapped
		return hole(v.block - within), nil
	case 6:
		return extent{length: v.block - within, at: int64(entry&place) + within}, nil
	}
	return extent{}, refuse("a damaged VHDX image: the entry for block %d is invalid", index)
}
