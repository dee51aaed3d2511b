package view

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/checkup"
)

// The cells that the CLI's tables and the hardware CSV share.

// Harmless replaces a character that could control a terminal, or break or reorder a line.
func Harmless(r rune) rune {
	switch {
	case unicode.IsSpace(r):
		return ' '
	case unicode.In(r, unicode.Cc, unicode.Bidi_Control):
		return '?'
	}
	return r
}

// AddressText is the machine's current or last known IP address, or "".
func AddressText(m types.Machine) string {
	return cmp.Or(m.CurrentAddress, m.Assigned[m.BootMAC], m.Addresses[m.BootMAC], m.IP())
}

// CountText is "" for a count that is unknown.
func CountText(n int) string {
	if n == 0 {
		return ""
	}
	return strconv.Itoa(n)
}

// MemoryText is "" if the size is unknown.
func MemoryText(m types.Machine) string {
	bytes := m.Summary.MemoryBytes
	if m.Hardware != nil { // the sum of the modules, which is what filters compare
		bytes = cmp.Or(m.Hardware.MemoryBytes, bytes)
	}
	if bytes == 0 {
		return ""
	}
	return checkup.MemorySize(bytes)
}

// DiskSizes reads "2 x 960 GB, 8.0 TB".
func DiskSizes(m types.Machine) string {
	var sizes []string
	counts := map[string]int{}
	for _, d := range m.Summary.Disks {
		if d.External == types.DiskVirtualMedia {
			continue
		}
		text := plain.Bytes(d.SizeBytes)
		if d.External != "" {
			text += " (" + string(d.External) + ")"
		}
		if counts[text] == 0 {
			sizes = append(sizes, text)
		}
		counts[text]++
	}
	for i, text := range sizes {
		if counts[text] > 1 {
			sizes[i] = fmt.Sprintf("%d x %s", counts[text], text)
		}
	}
	return strings.Join(sizes, ", ")
}

// LabelText reads "rack=r7,role=web".
func LabelText(labels map[string]string) string {
	var pairs []string
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		pairs = append(pairs, key+"="+labels[key])
	}
	return strings.Join(pairs, ",")
}
