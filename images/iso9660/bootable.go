package iso9660

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
)

// Member is a file of a new image. Its name is one of ECMA-119 7.5, such as GRUB.CFG.
type Member struct {
	Name string
	Piece
}

// The sectors of a new image, up to its files.
const (
	primaryAt = firstVolume + iota
	bootRecordAt
	terminatorAt
	catalogAt
	littlePathsAt
	bigPathsAt
	rootAt
	folderAt
	espAt
)

// Bootable returns an image that UEFI boots as a CD and as a disk, from the FAT volume esp. Its one folder holds a
// few files, which are sorted by name. Nothing is copied, and the bytes depend only on the arguments.
func Bootable(label string, esp Piece, folder string, files ...Member) (io.ReaderAt, int64, error) {
	if esp.Size/512 > math.MaxUint16 {
		return nil, 0, errors.New("iso9660: an El Torito boot image must be smaller than 32 MiB")
	}
	head := make([]byte, espAt*sectorBytes)
	sector := func(n int) []byte { return head[n*sectorBytes:][:sectorBytes] }
	pieces, next := []Piece{{bytes.NewReader(head), int64(len(head))}}, int64(espAt)
	place := func(p Piece) {
		pieces = append(pieces, p, Text(strings.Repeat("\x00", int(-p.Size&(sectorBytes-1)))))
		next += (p.Size + sectorBytes - 1) / sectorBytes
	}
	place(esp)
	listing := slices.Concat(folderRecord("\x00", folderAt), folderRecord("\x01", rootAt))
	for _, f := range files {
		listing = append(listing, fileRecord(f.Name+";1", next, f.Size)...)
		place(f.Piece)
	}
	if len(listing) > sectorBytes {
		return nil, 0, errors.New("iso9660: too many files")
	}
	place(Text(strings.Repeat("\x00", 32*sectorBytes))) // drives and GRUB read ahead
	copy(sector(folderAt), listing)
	copy(sector(rootAt), slices.Concat(folderRecord("\x00", rootAt), folderRecord("\x01", rootAt), folderRecord(folder, folderAt)))
	pathBytes := copy(sector(littlePathsAt), pathTable(binary.LittleEndian, folder))
	copy(sector(bigPathsAt), pathTable(binary.BigEndian, folder))
	writePrimary(sector(primaryAt), label, next, pathBytes)
	copy(sector(terminatorAt), "\xffCD001\x01")
	writeElTorito(sector(bootRecordAt), sector(catalogAt), esp.Size)
	writeMBR(head, esp.Size)
	return Join(pieces...)
}

// fileRecord follows ECMA-119 9.1.
func fileRecord(id string, sector, size int64) []byte {
	b := make([]byte, (34+len(id))&^1)
	b[0] = byte(len(b))
	setExtent(b, sector, size)
	b[18], b[19], b[20] = 80, 1, 1            // 1980-01-01
	b[28], b[31], b[32] = 1, 1, byte(len(id)) // the first volume of a set
	copy(b[33:], id)
	return b
}

func folderRecord(id string, sector int64) []byte {
	b := fileRecord(id, sector, sectorBytes)
	b[25] = 2
	return b
}

// pathTable follows ECMA-119 9.4.
func pathTable(order binary.AppendByteOrder, folder string) (table []byte) {
	for i, id := range []string{"\x00", folder} {
		table = order.AppendUint32(append(table, byte(len(id)), 0), uint32(rootAt+i))
		table = append(order.AppendUint16(table, 1), id...)
		table = append(table, make([]byte, len(id)%2)...)
	}
	return table
}

// writePrimary follows ECMA-119 8.4.
func writePrimary(b []byte, label string, sectors int64, pathBytes int) {
	copy(b, "\x01CD001\x01")
	copy(b[8:], fmt.Sprintf("%32s%-32.32s", "", label))
	both32(b[80:], uint32(sectors))
	copy(b[120:], []byte{1, 0, 0, 1, 1, 0, 0, 1, 0, 8, 8, 0}) // volume 1 of 1, in blocks of 2,048 bytes
	both32(b[132:], uint32(pathBytes))
	binary.LittleEndian.PutUint32(b[140:], littlePathsAt)
	binary.BigEndian.PutUint32(b[148:], bigPathsAt)
	copy(b[156:], folderRecord("\x00", rootAt))
	copy(b[190:], strings.Repeat(" ", 813-190))
	copy(b[813:], strings.Repeat("0000000000000000\x00", 4)) // no dates
	b[881] = 1
}

// efiPlatform marks the volume both in the boot catalogue and in the MBR (UEFI 2.10, 13.3.2.1 and 5.2.2).
const efiPlatform = 0xef

// writeElTorito follows El Torito 1.0, 2.0 to 2.2.
func writeElTorito(record, catalog []byte, espBytes int64) {
	le := binary.LittleEndian
	copy(record, "\x00CD001\x01EL TORITO SPECIFICATION")
	le.PutUint32(record[71:], catalogAt)
	catalog[0], catalog[1], catalog[30], catalog[31] = 1, efiPlatform, 0x55, 0xaa
	le.PutUint16(catalog[28:], -(le.Uint16(catalog) + le.Uint16(catalog[30:]))) // its words add up to zero
	catalog[32] = 0x88                                                          // bootable, without emulation
	le.PutUint16(catalog[38:], uint16(espBytes/512))
	le.PutUint32(catalog[40:], espAt)
}

func writeMBR(b []byte, espBytes int64) {
	copy(b, "\xcd\x18") // INT 18h has a BIOS go on to its next device
	copy(b[440:], "LPMO")
	copy(b[446:], []byte{0, 0xfe, 0xff, 0xff, efiPlatform, 0xfe, 0xff, 0xff})
	binary.LittleEndian.PutUint32(b[454:], espAt*sectorBytes/512)
	binary.LittleEndian.PutUint32(b[458:], uint32(espBytes/512))
	b[510], b[511] = 0x55, 0xaa
}
