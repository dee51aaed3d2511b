package diskfile

import (
	"bytes"
	"encoding/binary"
	"strings"
)

// Format is a kind of file that holds a disk.
type Format string

// The formats that Open reads.
const (
	Qcow2 Format = "qcow2"
	VMDK  Format = "VMDK"
	VHD   Format = "VHD"
	VHDX  Format = "VHDX"
	VDI   Format = "VDI"
)

// headBytes is as much of a file as Detect looks at.
const headBytes = 512

// Detect recognises a format by the first bytes of a file; empty means unknown.
func Detect(head []byte) Format {
	is := func(magic string, at int) bool {
		return len(head) >= at && bytes.HasPrefix(head[at:], []byte(magic))
	}
	switch {
	case is("QFI\xfb", 0):
		return Qcow2
	case is("KDMV", 0), is("COWD", 0), is("\xbe\xba\xfe\xca\x00\x00\x00\x00", 0), isDescriptor(head):
		return VMDK
	case is("conectix", 0):
		return VHD
	case is("vhdxfile", 0):
		return VHDX
	case is("\x7f\x10\xda\xbe", 0x40):
		return VDI
	}
	return ""
}

// isDescriptor reports whether a text is the one that VMware keeps beside its disks.
func isDescriptor(head []byte) bool {
	first, _, _ := strings.Cut(string(head), "\n")
	first = strings.ToLower(strings.ReplaceAll(first, " ", ""))
	return strings.HasPrefix(first, "#diskdescriptorfile")
}

// FixedVHD reports whether the 512 bytes after a raw disk of size bytes are the footer of a fixed
// VHD (Virtual Hard Disk Image Format Specification 1.0, "Hard Disk Footer Format").
func FixedVHD(footer []byte, size uint64) bool {
	const fixed = 2
	return len(footer) == sectorBytes && string(footer[:8]) == "conectix" &&
		binary.BigEndian.Uint32(footer[60:]) == fixed && binary.BigEndian.Uint64(footer[48:]) == size
}
