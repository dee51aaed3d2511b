package disk

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
)

// Target describes the layout that an image should get on a disk.
type Target struct {
	Size  int64 // of the disk, bytes
	Image int64 // of the image, bytes

	// Seed is the byte at which the partition with the first-boot data begins. With NoSeed the table
	// gets none; the space is still kept free.
	Seed   int64
	NoSeed bool
	SeedID GUID
	// SeedLast gives it the last free entry of a GPT, and not the first.
	SeedLast bool

	// Fence, if it is not empty, names an empty partition that a GPT gets right behind its last one.
	Fence   string
	FenceID GUID

	// Grow is the number of the partition that gets GrowTo bytes; 0 for none. GrowLast
	// is the older way: the last partition, up to the seed, if its type is Linux's.
	Grow     int
	GrowTo   int64
	GrowLast bool

	// DiskID takes the place of the image's: each disk has its own (UEFI 2.10, section
	// 5.3). If it is zero the image's stays.
	DiskID GUID
}

// SeedBytes is the size of the partition with the first-boot data.
const SeedBytes = 4 << 20

// Range is a part of the disk that was changed on purpose, in bytes.
type Range struct {
	Offset, Length int64
	Reason         string
}

// ESP is where UEFI firmware finds a loader, as a boot entry names it (UEFI 2.10,
// section 10.3.5.1).
type ESP struct {
	Number       uint32 // from 1
	First, Count uint64 // sectors
	Unique       GUID   // for an MBR, its signature in the first four bytes
	Format       byte   // 1: MBR, 2: GPT; of the table and of Unique
}

// Fitted is an image's table as the disk gets it.
type Fitted struct {
	Head      []byte // the image's first bytes with the table in them
	BackupOff int64
	Backup    []byte // nil for an MBR
	Changed   []Range
	ESP       *ESP     // nil when there is none
	Notes     []string // for the log

	gpt     *gpt
	sectors uint64
	windows bool // it finds its system and its loader by the GUIDs of disk and partition
}

// firstBootIDs are the GUIDs by which Flatcar and Fedora CoreOS know that a disk has not been
// booted from yet. They replace them on first boot.
var firstBootIDs = []GUID{
	mustGUID("00000000-0000-0000-0000-000000000001"),
	mustGUID("00000000-0000-4000-a000-000000000001"),
}

// ErrFull says that the table has no entry left for the first-boot data. The image is valid and
// can be written without it.
var ErrFull = errors.New("no free partition entry for the first-boot data")

// Fit makes the table that an image gets on a disk: fitted to the disk's size, with the partition
// that grows and the one for the first-boot data. head is the start of the image and t its table.
// Nothing is written, and import can ask for a disk just large enough to learn what would keep the
// image from being installed.
func Fit(head []byte, t *Table, w Target) (*Fitted, error) {
	f := &Fitted{Head: bytes.Clone(head)}
	switch {
	case t.Kind == "gpt" && !t.NoHead:
		return f, f.fitGPT(t, w)
	case t.Kind == "mbr":
		return f, f.fitMBR(t, w)
	}
	return f, errors.New("not a disk image: no GPT or MBR partition table found")
}

// room checks that the partition can become GrowTo bytes long where it is.
func (t *Table) room(w Target) error {
	at := slices.IndexFunc(t.Partitions, func(p Partition) bool { return p.Number == w.Grow })
	if at < 0 {
		return fmt.Errorf("the image has no partition %d to grow", w.Grow)
	}
	p := t.Partitions[at]
	end := p.Start + w.GrowTo
	switch {
	case t.Kind == "mbr" && (p.Number > 4 || p.Extended()):
		return fmt.Errorf("cannot grow partition %d: it is an extended or logical partition", p.Number)
	case w.GrowTo < p.Size || w.GrowTo%int64(t.Sector) != 0 || end > w.Seed:
		return fmt.Errorf("cannot grow partition %d from %d to %d bytes on this disk", p.Number, p.Size, w.GrowTo)
	}
	for _, other := range t.Partitions {
		if other.Number != p.Number && other.Label != SeedName && other.Start >= p.Start && other.Start < end {
			return fmt.Errorf("cannot grow partition %d: it is followed by partition %d", p.Number, other.Number)
		}
	}
	return nil
}

func (f *Fitted) fitGPT(t *Table, w Target) error {
	g := t.gpt.clone()
	sector := uint64(t.Sector)
	sectors := uint64(w.Size) / sector
	seed := gptEntry{kind: typeBasicData, unique: w.SeedID, name: SeedName, first: uint64(w.Seed) / sector}
	seed.last = seed.first + SeedBytes/sector - 1
	if t.Primary != nil {
		f.Notes = append(f.Notes, fmt.Sprintf("using the image's backup partition table: %v", t.Primary))
	}
	g.primary()
	table := g.entryOffset() + int64(len(g.entries))
	if table > int64(len(f.Head)) {
		return fmt.Errorf("the GPT entries end at byte %d, beyond the first %d bytes of the image", table, len(f.Head))
	}

	slot, esp, root, lastStart := -1, -1, -1, uint64(0)
	for i := range g.count() {
		e, used := g.entry(i)
		if !used || e.name == SeedName { // an image taken from a disk of ours
			if slot < 0 || w.SeedLast {
				slot = i
			}
			if used {
				g.setEntry(i, gptEntry{})
			}
			continue
		}
		if e.first > e.last || e.last >= uint64(w.Image)/sector {
			return fmt.Errorf("partition %d spans sectors %d to %d, outside the image", i+1, e.first, e.last)
		}
		if e.first*sector < uint64(table) {
			return fmt.Errorf("partition %d starts at sector %d and overlaps the partition table", i+1, e.first)
		}
		f.windows = f.windows || e.kind == typeReserved || e.kind == typeBasicData // some Windows images have no reserved partition
		if e.kind == TypeESP && esp < 0 {
			esp = i
		}
		if e.first >= lastStart {
			lastStart, root = e.first, -1
			if slices.Contains(linuxTypes, e.kind) {
				root = i
			}
		}
	}
	switch {
	case w.Grow != 0:
		if err := t.room(w); err != nil {
			return err
		}
		e, _ := g.entry(w.Grow - 1)
		g.setLast(w.Grow-1, e.first+uint64(w.GrowTo)/sector-1)
	case w.GrowLast && root >= 0:
		g.setLast(root, seed.first-1)
	case w.GrowLast:
		f.Notes = append(f.Notes, "not growing the image's last partition: it is not a Linux partition")
	}
	if !w.NoSeed {
		if slot < 0 {
			return fmt.Errorf("the image's GPT is full: %w", ErrFull)
		}
		g.setEntry(slot, seed)
	}
	if w.Fence != "" {
		if err := g.addFence(w, seed.first); err != nil {
			return err
		}
	}
	if w.DiskID != (GUID{}) && !f.windows && !slices.Contains(firstBootIDs, g.id()) {
		copy(g.header[gptDiskGUID:], w.DiskID[:])
	}
	if esp >= 0 {
		e, _ := g.entry(esp)
		f.ESP = &ESP{Number: uint32(esp + 1), First: e.first, Count: e.last - e.first + 1, Unique: e.unique, Format: 2}
	}

	f.gpt, f.sectors = g, sectors
	f.put()
	f.Changed = []Range{
		{int64(sector), int64(sector), "primary GPT header"},
		{g.entryOffset(), int64(len(g.entries)), "primary GPT entries"},
		{f.BackupOff, int64(len(f.Backup)), "backup GPT"},
	}
	f.fixProtective(sectors)
	return nil
}

// typeLinuxReserved is a type that no system mounts or formats by itself.
var typeLinuxReserved = mustGUID("8da63339-0007-60c0-c436-083ac8230908")

// addFence takes the last free entry, so that partitions which the owner adds get their usual numbers. The fence
// ends at a whole MiB. seed is the seed's first sector.
func (g *gpt) addFence(w Target, seed uint64) error {
	fence, slot := gptEntry{kind: typeLinuxReserved, unique: w.FenceID, name: w.Fence}, -1
	for i := range g.count() {
		e, used := g.entry(i)
		if !used {
			slot = i
		} else if e.name != SeedName {
			fence.first = max(fence.first, e.last+1)
		}
	}
	perMiB := 1 << 20 / uint64(g.sector)
	fence.last = (fence.first/perMiB+1)*perMiB - 1
	if slot < 0 || fence.last >= seed {
		return errors.New("the image's GPT has no room for the placeholder partition that limits the root partition size")
	}
	g.setEntry(slot, fence)
	return nil
}

// put writes the GPT into the head and the backup.
func (f *Fitted) put() {
	f.gpt.fit(f.sectors)
	copy(f.Head[f.gpt.sector:], f.gpt.header)
	copy(f.Head[f.gpt.entryOffset():], f.gpt.entries)
	f.BackupOff, f.Backup = f.gpt.backup(f.sectors)
}

// RenewESP gives the EFI system partition of a GPT another GUID. Firmware identifies a boot disk
// only by this GUID, so two disks with the same image would match the same entry. Windows keeps
// its GUID.
func (f *Fitted) RenewESP(id GUID) {
	if f.gpt != nil && f.ESP != nil && !f.windows {
		f.ESP.Unique = id
		f.gpt.setUnique(int(f.ESP.Number-1), id)
		f.put()
	}
}

// fixProtective makes the protective entry span the disk. A hybrid record,
// with partitions beside it, is left as the image's maker wanted it.
func (f *Fitted) fixProtective(sectors uint64) {
	at := -1
	for i := range 4 {
		switch e := mbrPartition(f.Head, i); {
		case e.kind == mbrProtective && at < 0:
			at = i
		case e.kind != 0:
			f.Notes = append(f.Notes, "leaving the image's hybrid MBR unchanged")
			return
		}
	}
	e := mbrPartition(f.Head, at)
	e.first, e.count = 1, uint32(min(sectors-1, 0xffffffff))
	setMBRPartition(f.Head, at, e)
	f.Changed = append(f.Changed, Range{mbrTable, 4 * mbrEntrySize, "protective MBR"})
}

func (f *Fitted) fitMBR(t *Table, w Target) error {
	if len(f.Head) < 512 {
		return errors.New("the image's first sector is missing")
	}
	sector := int64(t.Sector)
	seed := mbrEntry{kind: mbrFAT16LBA, first: uint32(w.Seed / sector), count: uint32(SeedBytes / sector)}
	if w.Seed < w.Image {
		return errors.New("the image is too large for an MBR partition table; GPT is required")
	}
	slot, root, lastStart := -1, -1, uint32(0)
	for i := range 4 {
		e := mbrPartition(f.Head, i)
		switch {
		case e.kind == mbrProtective:
			return errors.New("the image has a protective MBR but no GPT")
		case !e.used():
			if slot < 0 {
				slot = i
			}
			continue
		case e.first == 0:
			return fmt.Errorf("partition %d starts at sector 0 and overlaps the MBR: this is an ISO or filesystem image, not a disk image", i+1)
		case e.end() > uint64(w.Image/sector):
			return fmt.Errorf("partition %d ends at sector %d, outside the image", i+1, e.end())
		}
		if e.kind == mbrESP && f.ESP == nil {
			f.ESP = &ESP{Number: uint32(i + 1), First: uint64(e.first), Count: uint64(e.count), Format: 1}
			binary.LittleEndian.PutUint32(f.ESP.Unique[:], t.Signature)
		}
		if e.first >= lastStart {
			lastStart, root = e.first, -1
			if e.kind == 0x83 || e.kind == 0x8e {
				root = i
			}
		}
	}
	if lastStart == 0 {
		return errors.New("not a disk image: no partitions found")
	}
	switch {
	case w.Grow != 0:
		if err := t.room(w); err != nil {
			return err
		}
		setMBRCount(f.Head, w.Grow-1, uint32(w.GrowTo/sector))
	case w.GrowLast && root >= 0:
		setMBRCount(f.Head, root, seed.first-mbrPartition(f.Head, root).first)
	case w.GrowLast:
		f.Notes = append(f.Notes, "not growing the image's last partition: it is not a primary Linux partition")
	}
	if !w.NoSeed {
		if slot < 0 {
			return fmt.Errorf("all four primary partitions in the image's MBR are in use: %w", ErrFull)
		}
		setMBRPartition(f.Head, slot, seed)
	}
	f.Changed = []Range{{mbrTable, 4 * mbrEntrySize, "MBR partitions"}}
	return nil
}
