package disk

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"unicode/utf16"
)

const gptMagic = "EFI PART"

// Field offsets in a GPT header (UEFI 2.10, table 5.5).
const (
	gptMinHeader   = 92
	gptHeaderSize  = 12
	gptHeaderCRC   = 16
	gptMyLBA       = 24
	gptAlternate   = 32
	gptFirstUsable = 40
	gptLastUsable  = 48
	gptDiskGUID    = 56
	gptEntryLBA    = 72
	gptEntryCount  = 80
	gptEntrySize   = 84
	gptEntriesCRC  = 88
)

// maxEntries bounds the partition array, in bytes: sixteen times the customary 16 KiB,
// and it fits behind an install's journal.
const maxEntries = 256 << 10

// gpt is one of the two copies of a GPT.
type gpt struct {
	sector  int
	header  []byte // one sector, kept whole: fields not named here stay
	entries []byte
	size    int // of one entry
}

// parseGPT reads the header in sector lba, and its entries, and checks both.
func parseGPT(r io.ReaderAt, lba, sectors uint64, sector int) (*gpt, error) {
	if lba == 0 || lba >= sectors {
		return nil, damaged("the GPT header location (sector %d) is outside the disk", lba)
	}
	h, err := readAt(r, int64(lba)*int64(sector), sector)
	if err != nil {
		return nil, err
	}
	if string(h[:8]) != gptMagic {
		return nil, damaged("no GPT header found in sector %d", lba)
	}
	le := binary.LittleEndian
	if n := le.Uint32(h[gptHeaderSize:]); n < gptMinHeader || n > uint32(sector) {
		return nil, damaged("the GPT header in sector %d has an invalid size of %d bytes", lba, n)
	}
	if headerCRC(h) != le.Uint32(h[gptHeaderCRC:]) {
		return nil, damaged("GPT header checksum mismatch in sector %d", lba)
	}
	if at := le.Uint64(h[gptMyLBA:]); at != lba {
		return nil, damaged("the GPT header in sector %d lists its own location as sector %d", lba, at)
	}
	count, size, first := le.Uint32(h[gptEntryCount:]), le.Uint32(h[gptEntrySize:]), le.Uint64(h[gptEntryLBA:])
	if size < 128 || size > 4096 || size&(size-1) != 0 || count == 0 || uint64(count)*uint64(size) > maxEntries {
		return nil, damaged("the GPT header in sector %d has an invalid entry array (%d entries of %d bytes)", lba, count, size)
	}
	length := int(count * size)
	if first < 2 || first >= sectors || (sectors-first)*uint64(sector) < uint64(length) {
		return nil, damaged("the GPT header in sector %d points to entries outside the disk (sector %d)", lba, first)
	}
	g := &gpt{sector: sector, header: h, size: int(size)}
	if g.entries, err = readAt(r, int64(first)*int64(sector), length); err != nil {
		return nil, err
	}
	if crc32.ChecksumIEEE(g.entries) != le.Uint32(h[gptEntriesCRC:]) {
		return nil, damaged("partition entry checksum mismatch for the GPT header in sector %d", lba)
	}
	return g, nil
}

// headerCRC is the checksum of a header with its checksum field as zero.
func headerCRC(h []byte) uint32 {
	c := bytes.Clone(h[:binary.LittleEndian.Uint32(h[gptHeaderSize:])])
	binary.LittleEndian.PutUint32(c[gptHeaderCRC:], 0)
	return crc32.ChecksumIEEE(c)
}

func (g *gpt) id() GUID { return GUID(g.header[gptDiskGUID : gptDiskGUID+16]) }

// lastSector is the last sector of the disk that the table was made for, which holds the backup
// header.
func (g *gpt) lastSector() uint64 {
	le := binary.LittleEndian
	return max(le.Uint64(g.header[gptMyLBA:]), le.Uint64(g.header[gptAlternate:]))
}

// gptEntry is one partition. First and last are sectors, both inclusive.
type gptEntry struct {
	kind, unique GUID
	first, last  uint64
	attrs        uint64
	name         string
}

func (g *gpt) count() int { return len(g.entries) / g.size }

// entry returns partition i, counted from 0; ok is false for an unused slot.
func (g *gpt) entry(i int) (e gptEntry, ok bool) {
	b := g.entries[i*g.size:][:128]
	e.kind, e.unique = GUID(b[:16]), GUID(b[16:32])
	le := binary.LittleEndian
	e.first, e.last, e.attrs = le.Uint64(b[32:]), le.Uint64(b[40:]), le.Uint64(b[48:])
	var name []uint16
	for j := 56; j < 128; j += 2 {
		c := le.Uint16(b[j:])
		if c == 0 {
			break
		}
		name = append(name, c)
	}
	e.name = string(utf16.Decode(name))
	return e, e.kind != GUID{}
}

// setEntry writes partition i, counted from 0. Names are cut at 36 characters.
func (g *gpt) setEntry(i int, e gptEntry) {
	b := g.entries[i*g.size:][:g.size]
	clear(b)
	copy(b, e.kind[:])
	copy(b[16:], e.unique[:])
	le := binary.LittleEndian
	le.PutUint64(b[32:], e.first)
	le.PutUint64(b[40:], e.last)
	le.PutUint64(b[48:], e.attrs)
	for j, c := range utf16.Encode([]rune(e.name)) {
		if j == 36 {
			break
		}
		le.PutUint16(b[56+2*j:], c)
	}
}

// setLast moves the end of partition i and leaves the rest of it alone.
func (g *gpt) setLast(i int, last uint64) {
	binary.LittleEndian.PutUint64(g.entries[i*g.size+40:], last)
}

// setKind gives partition i another type.
func (g *gpt) setKind(i int, kind GUID) { copy(g.entries[i*g.size:], kind[:]) }

// setUnique gives partition i another GUID.
func (g *gpt) setUnique(i int, id GUID) { copy(g.entries[i*g.size+16:], id[:]) }

// entrySectors is the length of the partition array in sectors.
func (g *gpt) entrySectors() uint64 {
	return uint64((len(g.entries) + g.sector - 1) / g.sector)
}

// entryOffset is where the array lies, in bytes.
func (g *gpt) entryOffset() int64 {
	return int64(binary.LittleEndian.Uint64(g.header[gptEntryLBA:])) * int64(g.sector)
}

func (g *gpt) clone() *gpt {
	return &gpt{sector: g.sector, header: bytes.Clone(g.header), entries: bytes.Clone(g.entries), size: g.size}
}

// primary turns the table into the primary copy. If it was not, its entries go right after the
// header, as is customary.
func (g *gpt) primary() {
	if le := binary.LittleEndian; le.Uint64(g.header[gptMyLBA:]) != 1 {
		le.PutUint64(g.header[gptMyLBA:], 1)
		le.PutUint64(g.header[gptEntryLBA:], 2)
	}
}

// fit resizes a primary table to a disk of the given number of sectors and updates its checksums.
func (g *gpt) fit(sectors uint64) {
	le := binary.LittleEndian
	le.PutUint64(g.header[gptAlternate:], sectors-1)
	le.PutUint64(g.header[gptLastUsable:], sectors-g.entrySectors()-2)
	le.PutUint32(g.header[gptEntriesCRC:], crc32.ChecksumIEEE(g.entries))
	le.PutUint32(g.header[gptHeaderCRC:], headerCRC(g.header))
}

// backup returns the bytes of the backup table, array first, and the byte at
// which they belong: they end with the disk's last sector.
func (g *gpt) backup(sectors uint64) (off int64, data []byte) {
	start := sectors - 1 - g.entrySectors()
	data = make([]byte, (g.entrySectors()+1)*uint64(g.sector))
	copy(data, g.entries)
	h := data[g.entrySectors()*uint64(g.sector):]
	copy(h, g.header)
	le := binary.LittleEndian
	le.PutUint64(h[gptMyLBA:], sectors-1)
	le.PutUint64(h[gptAlternate:], 1)
	le.PutUint64(h[gptEntryLBA:], start)
	le.PutUint32(h[gptHeaderCRC:], headerCRC(h))
	return int64(start) * int64(g.sector), data
}

// WriteGPT puts the table of NewGPT on a disk.
func WriteGPT(w io.WriterAt, size, sector int64, id GUID, bootCode []byte, parts []Partition) error {
	f, err := NewGPT(size, sector, id, bootCode, parts)
	if err != nil {
		return err
	}
	if _, err := w.WriteAt(f.Head, 0); err != nil {
		return err
	}
	_, err = w.WriteAt(f.Backup, f.BackupOff)
	return err
}

// NewGPT makes a protective MBR with boot code and a GPT for both ends of a new disk (UEFI
// 2.10, sections 5.2.3 and 5.3). It uses Kind, Unique, Label, Start and Size of each partition.
func NewGPT(size, sector int64, id GUID, bootCode []byte, parts []Partition) (*Fitted, error) {
	const count, entrySize = 128, 128
	g := &gpt{sector: int(sector), header: make([]byte, sector), entries: make([]byte, count*entrySize), size: entrySize}
	table := int64(1+g.entrySectors()) * sector
	for i, p := range parts {
		if p.Kind == (GUID{}) || p.Start%sector != 0 || p.Size%sector != 0 || p.Start < sector+table || p.End() > size-table {
			return nil, fmt.Errorf("partition %s must have a type, be sector-aligned and fit between the primary and backup GPT", p.Label)
		}
		g.setEntry(i, gptEntry{kind: p.Kind, unique: p.Unique, name: p.Label, first: uint64(p.Start / sector), last: uint64(p.End()/sector - 1)})
	}
	le := binary.LittleEndian
	copy(g.header, gptMagic+"\x00\x00\x01\x00") // revision 1.0
	copy(g.header[gptDiskGUID:], id[:])
	le.PutUint32(g.header[gptHeaderSize:], gptMinHeader)
	le.PutUint64(g.header[gptFirstUsable:], 2+g.entrySectors())
	le.PutUint32(g.header[gptEntryCount:], count)
	le.PutUint32(g.header[gptEntrySize:], entrySize)
	g.primary()

	f := &Fitted{Head: make([]byte, sector+table), gpt: g, sectors: uint64(size / sector)}
	f.put()
	copy(f.Head[:mbrDiskID], bootCode)
	setMBRPartition(f.Head, 0, mbrEntry{kind: mbrProtective, first: 1, count: uint32(min(f.sectors-1, 0xffffffff))})
	f.Head[mbrMagic], f.Head[mbrMagic+1] = 0x55, 0xaa
	return f, nil
}
