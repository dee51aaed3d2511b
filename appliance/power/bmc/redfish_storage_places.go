package bmc

import (
	"cmp"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
	"github.com/lpmos/lpmos/consensus/fleet/hwraid"
)

// dellEnclosure matches the ID Disk.Bay.0:Enclosure.Internal.0-1:RAID.SL.3-1.
var dellEnclosure = lazyregexp.New(`:Enclosure\.(?:Internal\.)?([^:]+):`)

// placeDrivesUniquely extends the names of bays until no two drives of the server have the same, because each
// backplane and each controller counts its own from 0.
func (w *storageWalk) placeDrivesUniquely() {
	var all []*hwraid.Drive
	controllers := map[*hwraid.Drive]string{}
	for _, c := range w.found.Controllers {
		var drives []*hwraid.Drive
		for i := range c.Drives {
			drives = append(drives, &c.Drives[i])
			controllers[&c.Drives[i]] = c.ID
		}
		nameEnclosures(drives)
		extendRepeatedBays(drives, func(d *hwraid.Drive) string { return " (" + d.ID + ")" })
		all = append(all, drives...)
	}
	extendRepeatedBays(all, func(d *hwraid.Drive) string { return " of " + controllers[d] })
}

// nameEnclosures does nothing unless the drives are in several.
func nameEnclosures(drives []*hwraid.Drive) {
	enclosures := map[*hwraid.Drive]string{}
	first, areSeveral := "", false
	for _, d := range drives {
		if match := dellEnclosure.FindStringSubmatch(d.ID); match != nil && d.Bay != "" {
			enclosures[d] = match[1]
			first = cmp.Or(first, match[1])
			areSeveral = areSeveral || match[1] != first
		}
	}
	if !areSeveral {
		return
	}
	for d, enclosure := range enclosures {
		d.Bay = "enclosure " + enclosure + " " + d.Bay
	}
}

func extendRepeatedBays(drives []*hwraid.Drive, suffix func(*hwraid.Drive) string) {
	counts := map[string]int{}
	for _, d := range drives {
		counts[d.Bay]++
	}
	for _, d := range drives {
		if d.Bay != "" && counts[d.Bay] > 1 {
			d.Bay += suffix(d)
		}
	}
}
