package api

import (
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/planner"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

var (
	// What the kernel calls a disk or a partition, alone or as the first of several. A serial may begin alike.
	kernelDisk = lazyregexp.New(`^(dev/)?((sd|vd|hd|xvd)[a-z]{1,2}\d{0,2}|(?i:(sd|vd|xvd)[a-z]|nvme\d{1,2}(n\d{1,2}(p\d{1,2})?)?)|` +
		`mmcblk\d(p\d)?|md\d{1,3}|dm-\d{1,2}|cciss/c\dd\d)($|[\s,;+/])`)
	// 480GB, 2x960G, 1,92 TB, SSD-480GB
	diskSize = lazyregexp.New(`(?i)(^|[\s,(/+*×]|\dx)\d{1,4}([.,]\d+)? ?[gt]o?($|[\s,)/+*×])|` +
		`(^|[^a-z\d]|\dx|ssd|hdd|nvme)\d{1,5}([.,]\d+)? ?[gt]i?b($|[^a-z\d]|x\d|ssd|hdd|nvme|sata|sas)`)
	// Words of delivery lists, which no serial has on their own.
	diskWord = lazyregexp.New(`(?i)(^|[\s,(/]|^\dx)(ssds?|hdds?|nvme|sata|sas|raid-?\d{0,2}|boss(-[ns]\d)?|perc|[mu]\.2|` +
		`samsung|intel|micron|kioxia|seagate|toshiba|kingston|crucial|dell|hpe)($|[\s,)/])|^(auto|default|first|local|yes|no|disk \d+)$`)
)

// whyNoDisk returns a warning if a list's value names no disk. Other tools' lists have such a value in
// every row, which is no reason to refuse them all. m is nil for a machine that is not known.
func whyNoDisk(value string, m *fleet.Machine) string {
	switch {
	case strings.HasPrefix(value, "/dev/disk/by-"), settings.IsDiskRule(value), m != nil && isDiskOf(m, value):
		return ""
	case strings.HasPrefix(value, "/dev/"), kernelDisk.MatchString(value):
		return "disk " + clip(value) + " was ignored: device names can change between boots; specify a serial or a rule"
	case strings.ContainsAny(value, "<>="): // a rule with a mistake, which is refused
		return ""
	case diskSize.MatchString(value), diskWord.MatchString(value):
		return "disk " + clip(value) + " was ignored: it does not identify a specific disk; specify a serial, or a rule such as ssd <1TB"
	}
	return ""
}

// isDiskOf reports whether a value that is no rule stands for a disk of the machine. In a list, a bare size
// describes the hardware, and as a rule it could put the system on a data disk. So it counts only if it is on record.
func isDiskOf(m *fleet.Machine, value string) bool {
	var disks []wire.Disk
	if m.Inventory != nil {
		disks = m.Inventory.Disks
	}
	if settings.IsDiskRule(settings.AsDiskRule(value)) {
		return m.Disk == value || slices.ContainsFunc(disks, func(d wire.Disk) bool { return strings.EqualFold(d.Serial, value) })
	}
	return planner.HasDisk(disks, value)
}
