package disk

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

// Table is the partition table of a disk.
type Table struct {
	Kind       string // "gpt", "mbr", or "" where there is none
	Sector     int    // bytes of a logical sector
	Partitions []Partition
	// Free is the number of unused entries, counting the seed partition of an earlier install.
	Free int
	// End is the disk size that the table needs, in bytes. A smaller disk or image is truncated.
	End int64
	// ID is the GUID of a disk with a GPT.
	ID GUID
	// Signature is the number by which a disk with an MBR is known (byte 440).
	Signature uint32

	// NoHead says that the first sector is all zeros: neither firmware nor kernel sees
	// the table then. An LPMOS install wipes that sector before anything else, and
	// until the rest is gone people have to see what is there.
	NoHead bool
	// Primary is why the primary GPT is unusable and its backup was read.
	Primary error

	gpt *gpt
}

// Partition is one entry of a partition table. Start and Size are bytes; what a table
// says may lie outside the disk.
type Partition struct {
	Number      int // from 1; logical partitions of an MBR from 5
	Start, Size int64
	Type        string // "EFI system", "Linux", ...; "0x83" or a GUID where there is no name
	Kind        GUID   // of a GPT
	ID          byte   // of an MBR
	Label       string // GPT name
	Unique      GUID   // what PARTUUID= names
	Active      bool   // MBR: where a BIOS starts
}

// End is the first byte after the partition.
func (p Partition) End() int64 { return p.Start + p.Size }

// ESP reports whether UEFI firmware looks for loaders on it.
func (p Partition) ESP() bool { return p.Kind == TypeESP || p.ID == mbrESP }

// Extended reports whether it holds logical partitions.
func (p Partition) Extended() bool { return p.ID == 0x05 || p.ID == 0x0f || p.ID == 0x85 }

// SeedName is the GPT name of the partition that holds the first-boot data, and the
// marker, of an LPMOS install.
const SeedName = "LPMOS-SEED"

// ErrDamaged means that a partition table is present but invalid. Other errors are read errors.
var ErrDamaged = errors.New("the partition table is damaged")

func damaged(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrDamaged, fmt.Sprintf(format, args...))
}

// maxBytes is the largest disk supported, chosen so that adding two offsets cannot overflow.
const maxBytes = 1 << 60

// ReadTable reads the partition table of a disk of size bytes. With sector 0 it finds
// out whether the table is one for sectors of 512 or of 4096 bytes.
//
// A GPT counts only under a protective MBR (UEFI 2.10, section 5.2.3, and Linux,
// block/partitions/efi.c), so that one left over from an earlier use never hides the partitions of
// the MBR that was written over it. Where the primary GPT is damaged the backup counts, as the
// specification asks (section 5.3.2). The table is never nil; on error it holds whatever could be
// read.
func ReadTable(r io.ReaderAt, size int64, sector int) (*Table, error) {
	if sector == 0 {
		t, err := ReadTable(r, size, 512)
		if errors.Is(err, ErrDamaged) || t.Kind == "" {
			if large, err := ReadTable(r, size, 4096); err == nil && large.Kind == "gpt" {
				return large, nil
			}
		}
		return t, err
	}
	t := &Table{Sector: sector}
	if sector < 512 || sector > 65536 || sector&(sector-1) != 0 {
		return t, fmt.Errorf("invalid sector size %d", sector)
	}
	if size < 2*int64(sector) || size > maxBytes {
		return t, nil
	}
	first, err := readAt(r, 0, sector)
	if err != nil {
		return t, fmt.Errorf("read the first sector: %w", err)
	}
	if zeros(first) {
		t.NoHead = true
		if err := t.readGPT(r, size); err != nil {
			*t = Table{Sector: sector}
			if !errors.Is(err, ErrDamaged) {
				return t, err
			}
		}
		return t, nil
	}
	entries, ok := mbrEntries(first)
	if !ok {
		return t, nil
	}
	for _, e := range entries {
		if e.kind != mbrProtective {
			continue
		}
		if e.first == 1 {
			err = t.readGPT(r, size)
		} else {
			err = damaged("the protective MBR entry starts at sector %d instead of 1", e.first)
		}
		if err == nil {
			return t, nil
		}
		break
	}
	return t, errors.Join(err, t.readMBR(r, first, entries, size))
}

// readGPT reads the primary table, or else the backup.
func (t *Table) readGPT(r io.ReaderAt, size int64) error {
	sectors := uint64(size) / uint64(t.Sector)
	g, err := parseGPT(r, 1, sectors, t.Sector)
	if err != nil {
		// The backup is in the last sector or, in an image that was enlarged, where the primary header
		// says, if that field is intact.
		primary := err
		places := []uint64{sectors - 1}
		if h, herr := readAt(r, int64(t.Sector), t.Sector); herr == nil && string(h[:8]) == gptMagic {
			places = append(places, binary.LittleEndian.Uint64(h[gptAlternate:]))
		}
		for _, lba := range places {
			var berr error
			if g, berr = parseGPT(r, lba, sectors, t.Sector); berr == nil {
				break
			}
			if !errors.Is(berr, ErrDamaged) && errors.Is(err, ErrDamaged) {
				err = berr // it might have been whole
			}
		}
		if g == nil {
			return err
		}
		t.Primary = primary
	}
	t.Kind, t.gpt, t.ID = "gpt", g, g.id()
	t.End = int64(min(g.lastSector()+1, maxBytes/uint64(t.Sector))) * int64(t.Sector)
	for i := range g.count() {
		e, used := g.entry(i)
		if !used || e.name == SeedName {
			t.Free++
		}
		if !used {
			continue
		}
		p := Partition{Number: i + 1, Type: gptTypeName(e.kind), Kind: e.kind, Label: e.name, Unique: e.unique}
		limit := maxBytes / uint64(t.Sector)
		if e.first <= e.last && e.last < limit {
			p.Start, p.Size = int64(e.first)*int64(t.Sector), int64(e.last-e.first+1)*int64(t.Sector)
		}
		t.End = max(t.End, p.End())
		t.Partitions = append(t.Partitions, p)
	}
	return nil
}

// Lost reports whether the entry is impossible: it ends before it starts, or beyond any disk.
func (p Partition) Lost() bool { return p.Size == 0 }

// readAt returns n bytes of a disk, all of them or an error.
func readAt(r io.ReaderAt, off int64, n int) ([]byte, error) {
	b := make([]byte, n)
	if _, err := io.ReadFull(io.NewSectionReader(r, off, int64(n)), b); err != nil {
		return nil, err
	}
	return b, nil
}

func zeros(b []byte) bool {
	for _, x := range b {
		if x != 0 {
			return false
		}
	}
	return true
}
