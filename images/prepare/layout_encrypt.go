package prepare

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"os"
	"slices"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/images/examine"
)

const (
	// bootBytes holds several kernels whose initramfs includes firmware.
	bootBytes = gib
	// lastEntry is that of a GPT of the usual size.
	lastEntry = 128
)

// addBoot plans a /boot partition, because GRUB cannot read an encrypted root. It gets the root's number, by which
// an installed GRUB finds its files.
func (l *layout) addBoot(sys *examine.System) error {
	if sys.MountedAt("/boot") != nil {
		return nil
	}
	err := l.checkNewPartition(sys, Split{Path: "/boot"})
	if err != nil {
		return err
	}
	boot := l.newPartition("/boot")
	boot.Label = "boot"
	boot.Start = l.root.Start
	boot.enlarge(bootBytes)
	boot.Number, l.root.Number = l.root.Number, boot.Number
	l.parts = slices.Insert(l.parts, slices.Index(l.parts, l.root), boot)
	l.newBoot = boot
	return nil
}

// addHeaders plans a placeholder for the LUKS2 header of each partition to encrypt. The agent removes their entries,
// so they take the last numbers.
func (l *layout) addHeaders() {
	for _, p := range l.parts {
		if p.header != nil || p.Mount == "" || p.Mount == "/boot" || p.ESP() {
			continue
		}
		number := lastEntry
		for l.usesNumber(number) {
			number--
		}
		p.header = &disk.Partition{Number: number, Size: wire.HeaderBytes, Kind: disk.TypeHeaderPlaceholder,
			Label: wire.HeaderLabel, Unique: disk.MakeGUID("LUKS2 header of " + p.Mount + " beside " + l.root.FS.UUID)}
	}
}

// entryNumber is the number under which the partition is first written. An entry of the original table keeps its
// type and GUID, so the root and a new /boot trade places only afterwards.
func (l *layout) entryNumber(p *placed) int {
	switch {
	case p == l.newBoot:
		return l.root.Number
	case p.isNew():
		return p.Number
	}
	return p.old.Number
}

// swapEntries exchanges two entries in both copies of a valid GPT (UEFI 2.10, section 5.3.2).
func (l *layout) swapEntries(f *os.File, a, b int) error {
	const sizeAt, checksumAt, entriesAt, countAt, entrySizeAt, entriesChecksumAt = 12, 16, 72, 80, 84, 88
	le, sector := binary.LittleEndian, int64(l.table.Sector)
	for _, headerOffset := range []int64{sector, l.size - sector} {
		header, err := examine.ReadAt(f, headerOffset, l.table.Sector)
		if err != nil {
			return err
		}
		offset := int64(le.Uint64(header[entriesAt:])) * sector
		entrySize := int(le.Uint32(header[entrySizeAt:]))
		entries, err := examine.ReadAt(f, offset, int(le.Uint32(header[countAt:]))*entrySize)
		if err != nil {
			return err
		}
		first, second := entries[(a-1)*entrySize:], entries[(b-1)*entrySize:]
		for i := range entrySize {
			first[i], second[i] = second[i], first[i]
		}
		le.PutUint32(header[entriesChecksumAt:], crc32.ChecksumIEEE(entries))
		le.PutUint32(header[checksumAt:], 0)
		le.PutUint32(header[checksumAt:], crc32.ChecksumIEEE(header[:le.Uint32(header[sizeAt:])]))
		_, entriesErr := f.WriteAt(entries, offset)
		_, headerErr := f.WriteAt(header, headerOffset)
		if entriesErr != nil || headerErr != nil {
			return errors.Join(entriesErr, headerErr)
		}
	}
	return nil
}
