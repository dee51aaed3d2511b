package disk

import (
	"encoding/binary"
	"fmt"
	"io"
)

// Offsets in a master boot record, and the partition types used here.
const (
	mbrDiskID    = 440
	mbrTable     = 446
	mbrEntrySize = 16
	mbrMagic     = 510

	mbrProtective = 0xee
	mbrESP        = 0xef
	mbrRAID       = 0xfd
	mbrFAT16LBA   = 0x0e

	maxLogical = 60
)

// mbrEntry is one partition, in sectors.
type mbrEntry struct {
	status byte
	kind   byte
	first  uint32
	count  uint32
}

// used checks only the length, as Linux does: the first entry of a hybrid ISO has type 0.
func (e mbrEntry) used() bool { return e.count != 0 }

// end is the first sector after the partition.
func (e mbrEntry) end() uint64 { return uint64(e.first) + uint64(e.count) }

func (e mbrEntry) extended() bool { return Partition{ID: e.kind}.Extended() }

// mbrEntries reads the table of a boot sector. A boot sector that is a file
// system's has other bytes there, which show in the active flags.
func mbrEntries(b []byte) (list [4]mbrEntry, ok bool) {
	if len(b) < 512 || b[mbrMagic] != 0x55 || b[mbrMagic+1] != 0xaa {
		return list, false
	}
	for i := range list {
		if list[i] = mbrPartition(b, i); list[i].status&0x7f != 0 {
			return [4]mbrEntry{}, false
		}
	}
	return list, true
}

func mbrPartition(head []byte, i int) mbrEntry {
	b := head[mbrTable+i*mbrEntrySize:][:mbrEntrySize]
	return mbrEntry{
		status: b[0], kind: b[4],
		first: binary.LittleEndian.Uint32(b[8:]),
		count: binary.LittleEndian.Uint32(b[12:]),
	}
}

// setMBRPartition writes partition i. Cylinders, heads and sectors are set to
// the value that means "look at the LBA".
func setMBRPartition(head []byte, i int, e mbrEntry) {
	b := head[mbrTable+i*mbrEntrySize:][:mbrEntrySize]
	first := [3]byte{0xfe, 0xff, 0xff}
	if e.kind == mbrProtective && e.first == 1 {
		first = [3]byte{0x00, 0x02, 0x00} // UEFI 2.10, table 5.4
	}
	b[0], b[4] = e.status, e.kind
	copy(b[1:], first[:])
	copy(b[5:], []byte{0xfe, 0xff, 0xff})
	binary.LittleEndian.PutUint32(b[8:], e.first)
	binary.LittleEndian.PutUint32(b[12:], e.count)
}

// setMBRCount changes the length of partition i and leaves the rest alone.
func setMBRCount(head []byte, i int, count uint32) {
	b := head[mbrTable+i*mbrEntrySize:][:mbrEntrySize]
	copy(b[5:], []byte{0xfe, 0xff, 0xff})
	binary.LittleEndian.PutUint32(b[12:], count)
}

// readMBR takes the four primary entries and follows the chains of logical ones.
func (t *Table) readMBR(r io.ReaderAt, first []byte, entries [4]mbrEntry, size int64) error {
	t.Kind, t.Signature = "mbr", binary.LittleEndian.Uint32(first[mbrDiskID:])
	number := 5
	for i, e := range entries {
		if !e.used() {
			t.Free++
			continue
		}
		t.add(e, i+1, 0)
		if e.extended() {
			var err error
			if number, err = t.logical(r, uint64(e.first), size, number); err != nil {
				return err
			}
		}
	}
	return nil
}

// add takes an entry whose first sector counts from base.
func (t *Table) add(e mbrEntry, number int, base uint64) {
	p := Partition{
		Number: number, Type: mbrTypeName(e.kind), ID: e.kind, Active: e.status == 0x80,
		Start: int64(base+uint64(e.first)) * int64(t.Sector), Size: int64(e.count) * int64(t.Sector),
	}
	t.End = max(t.End, p.End())
	t.Partitions = append(t.Partitions, p)
}

// logical follows the chain inside an extended partition and returns the number of the
// next logical one. The links are relative to the extended partition; each must lead
// onwards, and only so many are followed, partition or not, so that no chain is endless.
func (t *Table) logical(r io.ReaderAt, base uint64, size int64, number int) (int, error) {
	at := base
	for links := 0; links < 2*maxLogical && number < 5+maxLogical && at < uint64(size)/uint64(t.Sector); links++ {
		b, err := readAt(r, int64(at)*int64(t.Sector), 512)
		if err != nil {
			return number, fmt.Errorf("read the logical partition in sector %d: %w", at, err)
		}
		entries, ok := mbrEntries(b)
		if !ok {
			break
		}
		// One of the first two entries is the partition, the other leads on.
		next := at
		for _, e := range entries[:2] {
			switch {
			case !e.used():
			case e.extended():
				next = base + uint64(e.first)
			default:
				t.add(e, number, at)
				number++
			}
		}
		if next <= at {
			break
		}
		at = next
	}
	return number, nil
}
