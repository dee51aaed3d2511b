package install

import (
	"encoding/binary"
	"slices"
	"strings"
	"unicode/utf16"

	"github.com/lpmos/lpmos/agent/disk"
)

// What our boot entries are called in firmware menus.
const (
	entryName       = "LPMOS"
	secondEntryName = "LPMOS 2" // of a mirror; lpmos-disks knows both names
)

// loadOption encodes an EFI_LOAD_OPTION (UEFI 2.10, section 3.1.3): active,
// named, starting a file on a partition.
func loadOption(name string, esp disk.ESP, starts loader) []byte {
	le := binary.LittleEndian
	hd := make([]byte, 42) // section 10.3.5.1
	hd[0], hd[1] = 4, 1    // media, hard drive
	le.PutUint16(hd[2:], 42)
	le.PutUint32(hd[4:], esp.Number)
	le.PutUint64(hd[8:], esp.First)
	le.PutUint64(hd[16:], esp.Count)
	copy(hd[24:], esp.Unique[:])
	hd[40], hd[41] = esp.Format, esp.Format // table format and signature type

	file := append([]byte{4, 4, 0, 0}, ucs2(starts.path)...) // media, file path
	le.PutUint16(file[2:], uint16(len(file)))
	dp := append(append(hd, file...), 0x7f, 0xff, 4, 0) // end of the path

	opt := le.AppendUint32(nil, 1) // LOAD_OPTION_ACTIVE
	opt = le.AppendUint16(opt, uint16(len(dp)))
	opt = append(opt, ucs2(name)...)
	opt = append(opt, dp...)
	args := ucs2(starts.args)
	return append(opt, args[:len(args)-2]...) // without the zero, as shim's fallback writes them
}

// ucs2 encodes text as UEFI wants it, ending in a zero.
func ucs2(s string) []byte {
	var b []byte
	for _, c := range utf16.Encode([]rune(s)) {
		b = binary.LittleEndian.AppendUint16(b, c)
	}
	return append(b, 0, 0)
}

// bootOption holds the relevant fields of an existing boot entry.
type bootOption struct {
	name    string
	path    string // the encoded device path; empty if the entry is invalid
	network bool
	disk    bool // it is active, and names a partition
	storage bool // it names a drive, a partition or a file
}

// parseLoadOption reads the description and device path of an EFI_LOAD_OPTION;
// ok is false when it is not one.
func parseLoadOption(b []byte) (o bootOption, ok bool) {
	if len(b) < 6 {
		return o, false
	}
	le := binary.LittleEndian
	pathLen := int(le.Uint16(b[4:]))
	isActive := b[0]&1 != 0
	b = b[6:]
	var name []rune
	for {
		if len(b) < 2 {
			return o, false
		}
		c := le.Uint16(b)
		b = b[2:]
		if c == 0 {
			break
		}
		name = append(name, rune(c))
	}
	o.name = string(name)
	if pathLen > len(b) {
		return o, false
	}
	for path := b[:pathLen]; len(path) >= 4; {
		n := int(le.Uint16(path[2:]))
		if n < 4 || n > len(path) {
			return o, false
		}
		// Messaging nodes: MAC address, IPv4, IPv6, URI.
		if path[0] == 3 && (path[1] == 11 || path[1] == 12 || path[1] == 13 || path[1] == 24) {
			o.network = true
		}
		if bbsType(path[:n]) == 0x83 { // AMI's "UEFI:Network Device"
			o.network = true
		}
		if isActive && path[0] == 4 && path[1] == 1 {
			o.disk = true
		}
		o.storage = o.storage || isStorageNode(path[:n])
		path = path[n:]
	}
	o.path = string(b[:pathLen])
	return o, true
}

// isStorageNode reports whether a device path node is a drive or something on one (UEFI 2.10, section 10.3).
func isStorageNode(node []byte) bool {
	switch node[0] {
	case 3: // ATAPI, SCSI, FC, USB (three kinds), LUN, SATA, iSCSI, FC Ex, SAS Ex, NVMe, UFS, SD, eMMC
		return slices.Contains([]byte{1, 2, 3, 5, 15, 16, 17, 18, 19, 21, 22, 23, 25, 26, 29}, node[1])
	case 4: // partition, CD-ROM, file
		return slices.Contains([]byte{1, 2, 4}, node[1])
	case 5: // BBS: floppy, hard disk, CD-ROM, PCMCIA, USB, and AMI's "UEFI:CD/DVD Drive" and "UEFI:Removable Device"
		return slices.Contains([]uint16{1, 2, 3, 4, 5, 0x81, 0x82}, bbsType(node))
	}
	return false
}

// bbsType returns the device type of a BIOS Boot Specification node, or 0 for any other node.
func bbsType(node []byte) uint16 {
	if node[0] != 5 || len(node) < 6 {
		return 0
	}
	return binary.LittleEndian.Uint16(node[4:])
}

// markNetbootEntry marks the network entries that a netboot reveals, and returns the entry to put first. Dell's and
// Lenovo's device paths are only a vendor GUID, which differs between models.
func markNetbootEntry(options map[uint16]bootOption, order []uint16, current uint16) uint16 {
	booted := options[current]
	if booted.storage {
		return current // such as iPXE on a USB stick
	}
	// For a one-time override, firmware may boot a temporary copy of the entry.
	original := slices.IndexFunc(order, func(n uint16) bool { return booted.path != "" && options[n].path == booted.path })
	if original >= 0 && !slices.Contains(order, current) {
		current = order[original]
	}
	for n, o := range options {
		// If no entry in the order has booted, the names are the only evidence.
		isNamed := original < 0 && slices.ContainsFunc(strings.Fields(strings.ToUpper(o.name)), isNetworkWord)
		if o.path != "" && !o.storage && (n == current || isNamed) {
			o.network = true
			options[n] = o
		}
	}
	return current
}

func isNetworkWord(w string) bool { return w == "NETWORK" || w == "NIC" || w == "PXE" || w == "HTTP" }

// bootOrder puts our entries after the entry that netbooted this machine, so that the node decides
// every boot, and before everything else. A machine that was started in another way, such as from
// a stick, keeps the network first if it was so.
func bootOrder(order []uint16, current uint16, network func(uint16) bool, ours ...uint16) []uint16 {
	order = slices.DeleteFunc(slices.Clone(order), func(n uint16) bool { return slices.Contains(ours, n) })
	if !slices.Contains(ours, current) && network(current) {
		if at := slices.Index(order, current); at >= 0 {
			return slices.Concat([]uint16{current}, ours, order[:at], order[at+1:])
		}
		order = slices.Insert(order, 0, current) // it may be temporary, so the other network entries stay ahead too
	}
	first := 0
	for first < len(order) && network(order[first]) {
		first++
	}
	return slices.Insert(order, first, ours...)
}
