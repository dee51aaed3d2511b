package checkup

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// LostDisks has a sentence for each disk that the arrays of the machine's system lack. It has to have storage.
func LostDisks(m *fleet.Machine) (sentences []string) {
	for _, d := range m.Storage().Lost() {
		sentences = append(sentences, lostText(m, d.Disk))
	}
	return sentences
}

// lostText says what the loss of a disk means for the arrays. m may be nil.
func lostText(m *fleet.Machine, disk wire.DiskID) string {
	const lost = " is missing or has failed"
	if m == nil || m.Storage() == nil {
		return diskName(disk) + lost
	}
	// The place follows the disk's name. At the end, it would seem to be that of the disk that is left.
	text := diskName(disk) + lost
	if place := m.PlaceOf(disk).String(); place != "" {
		text = diskName(disk) + " in " + place + lost
	}
	for _, d := range m.Storage().Lost() {
		if d.Disk == disk {
			text += ": " + whatIsLeft(m.Storage(), d.Arrays)
		}
	}
	return text
}

// Rebuilds has a sentence for each disk that the arrays of a system are filling.
func Rebuilds(st *fleet.Storage) (sentences []string) {
	for _, d := range st.Rebuilding() {
		sentences = append(sentences, diskName(d.Disk)+" is rebuilding: "+subject(d.Arrays, "is", "are")+" not in sync yet")
	}
	return sentences
}

func diskName(id wire.DiskID) string {
	if !id.Known() {
		return "a disk with an unknown serial number"
	}
	return "disk " + id.String()
}

// whatIsLeft says how the arrays do, and takes those together that do alike.
func whatIsLeft(st *fleet.Storage, arrays []string) string {
	var order []string
	alike := map[string][]string{}
	for _, name := range arrays {
		left := disksLeft(st.Array(name))
		if !slices.Contains(order, left) {
			order = append(order, left)
		}
		alike[left] = append(alike[left], name)
	}
	var clauses []string
	for _, left := range order {
		if left == "" {
			clauses = append(clauses, subject(alike[left], "is", "are")+" not running")
		} else {
			clauses = append(clauses, subject(alike[left], "is", "are")+" running on "+left)
		}
	}
	return strings.Join(clauses, ", and ")
}

// disksLeft is empty for an array that does not run.
func disksLeft(a fleet.Array) string {
	full := 0
	for _, m := range a.Members {
		if m.State == wire.MemberInSync {
			full++
		}
	}
	switch {
	case a.Stopped || full == 0:
		return ""
	case full == 1:
		return "one disk"
	}
	return fmt.Sprintf("%d of %d disks", full, len(a.Members))
}

// subject lists names before the verb that fits their number.
func subject(names []string, singular, plural string) string {
	last := len(names) - 1
	if last == 0 {
		return names[0] + " " + singular
	}
	return strings.Join(names[:last], ", ") + " and " + names[last] + " " + plural
}
