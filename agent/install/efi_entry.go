package install

import (
	"encoding/binary"
	"slices"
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
	network bool
	disk    bool // it is active, and names a partition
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
		if isActive && path[0] == 4 && path[1] == 1 {
			o.disk = true
		}
		path = path[n:]
	}
	return o, true
}

// bootOrder puts our entries after the entry that netbooted this machine, so that the node decides
// every boot, and before everything else. A machine that was started in another way, such as from
// a stick, keeps the network first if it was so.
func bootOrder(order []uint16, current uint16, network func(uint16) bool, ours ...uint16) []uint16 {
	order = slices.DeleteFunc(slices.Clone(order), func(n uint16) bool { return slices.Contains(ours, n) })
	first := 0
	if !slices.Contains(ours, current) && network(current) {
		order = slices.DeleteFunc(order, func(n uint16) bool { return n == current })
		order = slices.Insert(order, 0, current)
		first = 1
	} else {
		for first < len(order) && network(order[first]) {
			first++
		}
	}
	return slices.Insert(order, first, ours...)
}
