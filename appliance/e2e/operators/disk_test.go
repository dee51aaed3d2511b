package operators

import (
	"fmt"
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
)

// unknownLinux is what the agent calls a Linux file system without a system.
const unknownLinux = "unknown Linux"

// disk is a drive as it really is, which is more than an agent can tell.
type disk struct {
	holding
	serial     string
	sizeBytes  uint64
	unreadable bool
	isVolume   bool // of a RAID controller; its serial number is its WWN

	// dataSeen has the machines in which LPMOS has seen data that can still be recovered from it.
	dataSeen map[*host]bool
	// lastHolder may have data on it, which only an erase removes. reportedIn is nil until an agent has seen where it is.
	lastHolder string
	hadHolder  bool
	reportedIn *host
}

// holding is what is on a disk, and whose it is.
type holding struct {
	contents wire.Contents
	arrays   []wire.ArrayPart // of a mirrored system
	systemOf *host            // for which LPMOS has installed it
	set      *dataSet
	slot     int  // in the set
	byHand   bool // the owner has added it to the set, so it lacks the partition that LPMOS makes
	spare    bool
}

// dataSet is a set of data disks that LPMOS has made.
type dataSet struct {
	id      string
	kind    string // md, lvm2, or empty for a file system on one disk
	members int
}

func (s *dataSet) add(d *disk, c wire.Contents) {
	d.holding = holding{contents: c, set: s, slot: s.members}
	s.members++
}

func (w *world) newDisk(gigabytes uint64) *disk {
	// A new disk may sort before or after the old ones.
	serial := fmt.Sprintf("DISK%c%04d", 'A'+w.random.IntN(26), w.serials.Add(1))
	d := &disk{serial: serial, sizeBytes: gigabytes * 1e9, dataSeen: map[*host]bool{}}
	w.allDisks = append(w.allDisks, d)
	return d
}

func diskWith(serial string, disks []*disk) *disk {
	i := slices.IndexFunc(disks, func(d *disk) bool { return d.serial == serial })
	if i < 0 {
		return nil
	}
	return disks[i]
}

// otherSystem is a system that is like no other.
func (w *world) otherSystem() wire.Contents {
	return wire.Contents{Table: "gpt", OS: fmt.Sprint("Linux-", w.serials.Add(1)), Partitions: partitions()}
}

// ownersData is a file system that is like no other.
func (w *world) ownersData() wire.Contents {
	c := wire.Contents{Table: "gpt", OS: unknownLinux, Partitions: partitions()}
	c.Partitions[0].Label = w.newID("files")
	return c
}

func partitions() []wire.Partition {
	return []wire.Partition{{Number: 1, StartBytes: 1 << 20, SizeBytes: 1 << 30, Type: "Linux", Filesystem: "ext4"}}
}

func (d *disk) String() string {
	text := fmt.Sprintf("%s (%d GB, %q", d.serial, d.sizeBytes/1e9, contentsWords(d.contents))
	if d.set != nil {
		text += ", in set " + d.set.id
	}
	if d.unreadable {
		text += ", unreadable"
	}
	return text + ")"
}

// read returns what an agent finds on the disk.
func (d *disk) read() wire.Contents {
	if d.unreadable {
		return wire.Contents{Unreadable: "input/output error"}
	}
	c := d.contents
	if d.set != nil && d.set.kind == "lvm2" && d.set.members == 1 {
		c.Local = []string{"lvm2"}
	}
	return c
}

// describe returns the disk's entry in an inventory.
func (d *disk) describe(name string) wire.Disk {
	out := wire.Disk{Name: name, Serial: d.serial, Transport: "sata", SizeBytes: d.sizeBytes, LogicalSector: 512, PhysicalSector: 512, Contents: d.read()}
	if d.isVolume {
		out.WWN = "naa." + d.serial
		out.Transport = "scsi"
		out.Erasing = &wire.EraseOffer{RAID: "megaraid_sas"}
	}
	switch {
	case d.unreadable:
	case d.set == nil || d.set.kind == "":
		out.Arrays = d.arrays
	case d.spare:
		out.Arrays = []wire.ArrayPart{{Kind: d.set.kind, Array: d.set.id, Members: d.set.members}}
	default:
		out.Arrays = []wire.ArrayPart{{Kind: d.set.kind, Array: d.set.id, Member: fmt.Sprint(d.slot), Members: d.set.members}}
	}
	return out
}

func (d *disk) boots() bool { return d.read().OS != "" && d.read().OS != unknownLinux }

func (d *disk) fill(c wire.Contents) { d.holding = holding{contents: c} }

// wipe removes tables and signatures, and so replaces the sectors that could not be read. The data stays.
func (d *disk) wipe() { d.holding, d.unreadable = holding{}, false }

// beginInstall writes all but the partition table, which comes last.
func (d *disk) beginInstall(h *host) {
	d.wipe()
	d.dataSeen[h] = true
}

func (d *disk) sanitize() {
	clear(d.dataSeen)
	d.lastHolder = ""
}
