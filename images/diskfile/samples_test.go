package diskfile

import (
	"bytes"
	"compress/zlib"
	"encoding/binary"
	"hash/crc32"
	"testing"
)

// Small files of each format with a disk of a few sectors, the second of which says
// "hello". The corruption tests start from them.

var be, le = binary.BigEndian, binary.LittleEndian

const sampleDisk = 4 * sectorBytes

// sampleQcow2 has clusters of 512 bytes: header, first table, second table, data.
func sampleQcow2() []byte {
	b := make([]byte, 4*512)
	copy(b, "QFI\xfb")
	be.PutUint32(b[4:], 3)
	be.PutUint32(b[20:], 9)
	be.PutUint64(b[24:], sampleDisk)
	be.PutUint32(b[36:], 1)
	be.PutUint64(b[40:], 512)
	be.PutUint32(b[100:], 104)
	be.PutUint64(b[512:], 1024|1<<63)
	be.PutUint64(b[1024+8:], 1536|1<<63)
	copy(b[1536:], "hello")
	return b
}

// sampleVMDK has one-sector blocks: header, directory, table, data.
func sampleVMDK() []byte {
	b := make([]byte, 4*512)
	copy(b, "KDMV")
	le.PutUint32(b[4:], 1)
	le.PutUint64(b[12:], sampleDisk/sectorBytes)
	le.PutUint64(b[20:], 1)
	le.PutUint32(b[44:], 4)
	le.PutUint64(b[56:], 1)
	le.PutUint32(b[512:], 2)
	le.PutUint32(b[1024+4:], 3)
	copy(b[1536:], "hello")
	return b
}

// sampleStream is the same, packed and with its header once more at the end.
func sampleStream(t testing.TB) []byte {
	t.Helper()
	b := sampleVMDK()
	le.PutUint32(b[8:], vmdkHasMarker)
	le.PutUint16(b[77:], 1)
	footer := bytes.Clone(b[:512])
	le.PutUint64(b[56:], vmdkAtEnd)
	var packed bytes.Buffer
	w := zlib.NewWriter(&packed)
	sector := make([]byte, sectorBytes)
	copy(sector, "hello")
	if _, err := w.Write(sector); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	clear(b[1536:])
	le.PutUint64(b[1536:], 1)
	le.PutUint32(b[1536+8:], uint32(packed.Len()))
	copy(b[1536+12:], packed.Bytes())
	return append(append(b, footer...), make([]byte, 512)...)
}

// sampleVHD has one-sector blocks: footer, header, table, bitmap, data.
func sampleVHD() []byte {
	b := make([]byte, 6*512)
	copy(b, "conectix")
	be.PutUint64(b[16:], 512)
	be.PutUint64(b[48:], sampleDisk)
	be.PutUint32(b[60:], 3)
	copy(b[512:], "cxsparse")
	be.PutUint64(b[512+16:], 1536)
	be.PutUint32(b[512+28:], 4)
	be.PutUint32(b[512+32:], sectorBytes)
	copy(b[1536:], "\xff\xff\xff\xff\x00\x00\x00\x04\xff\xff\xff\xff\xff\xff\xff\xff")
	copy(b[5*512:], "hello")
	return b
}

// sampleVDI has one-sector blocks: header, table, data.
func sampleVDI() []byte {
	b := make([]byte, 3*512)
	copy(b[0x40:], "\x7f\x10\xda\xbe\x01\x00\x01\x00")
	le.PutUint32(b[0x4c:], 1)
	le.PutUint32(b[0x154:], 512)
	le.PutUint32(b[0x158:], 1024)
	le.PutUint64(b[0x170:], sampleDisk)
	le.PutUint32(b[0x178:], sectorBytes)
	le.PutUint32(b[0x180:], 4)
	copy(b[512:], "\xff\xff\xff\xff\x00\x00\x00\x00\xff\xff\xff\xff\xff\xff\xff\xff")
	copy(b[1024:], "hello")
	return b
}

// Parts of a VHDX that a test may change before checksumming.
type vhdxParts struct{ header, regions, metadata, table []byte }

func sampleVHDXParts() vhdxParts {
	p := vhdxParts{make([]byte, 80), make([]byte, 80), make([]byte, 32*4+32), make([]byte, 64)}
	copy(p.header, "head")
	le.PutUint64(p.header[8:], 7)
	copy(p.regions, "regi")
	le.PutUint32(p.regions[8:], 2)
	for i, region := range []struct {
		id []byte
		at uint64
	}{{vhdxTable, 384 << 10}, {vhdxMetadata, 256 << 10}} {
		e := p.regions[16+32*i:]
		copy(e, region.id)
		le.PutUint64(e[16:], region.at)
		le.PutUint32(e[24:], 64<<10)
	}
	copy(p.metadata, "metadata")
	le.PutUint16(p.metadata[10:], 3)
	for i, id := range [][]byte{vhdxParameters, vhdxSize, vhdxSectorSize} {
		copy(p.metadata[32+32*i:], id)
		le.PutUint32(p.metadata[32+32*i+16:], uint32(128+8*i))
	}
	le.PutUint32(p.metadata[128:], 1<<20)
	le.PutUint64(p.metadata[136:], sampleDisk)
	le.PutUint32(p.metadata[144:], 512)
	le.PutUint64(p.table, 1<<20|6)
	return p
}

// file puts the parts in their places.
func (p vhdxParts) file() []byte {
	b := make([]byte, 1<<20+sampleDisk)
	copy(b, "vhdxfile")
	for _, part := range []struct {
		at, length int
		data       []byte
	}{{64 << 10, 4 << 10, p.header}, {192 << 10, 64 << 10, p.regions}} {
		room := b[part.at:][:part.length]
		copy(room, part.data)
		clear(room[4:8])
		le.PutUint32(room[4:], crc32.Checksum(room, crc32.MakeTable(crc32.Castagnoli)))
	}
	copy(b[256<<10:320<<10], p.metadata)
	copy(b[384<<10:448<<10], p.table)
	copy(b[1<<20+sectorBytes:], "hello")
	return b
}

func samples(t testing.TB) map[string][]byte {
	return map[string][]byte{
		"qcow2": sampleQcow2(), "VMDK": sampleVMDK(), "VMDK stream": sampleStream(t),
		"VHD": sampleVHD(), "VHDX": sampleVHDXParts().file(), "VDI": sampleVDI(),
	}
}
