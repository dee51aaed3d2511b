package inventory

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/install"
	"github.com/lpmos/lpmos/agent/luks"
	"github.com/lpmos/lpmos/agent/wire"
)

// headBytes is how much of a disk's start has to be zeros for it to be blank.
const headBytes = 1 << 20

// Contents looks at what is on a disk of size bytes with the given sector size (0 means 512). It
// reads the disk's first and last sectors and the start and end of each partition, and never
// writes. An unreadable sector that could hold a signature is reported in Unreadable: the disk may
// hold more than what was found.
func Contents(r io.ReaderAt, size int64, sector int) wire.Contents {
	if sector < 512 || sector > 65536 || sector&(sector-1) != 0 {
		sector = 512
	}
	if size < int64(sector)*2 {
		return wire.Contents{}
	}
	reader := &disk.Tolerant{R: r}
	l := look{r: reader, size: size}
	l.whole(sector)
	if place, err := reader.Failed(); err != nil {
		l.Unreadable = clean(unreadable(l.Partitions, place, sector, err))
		l.Local = nil
	}
	return l.Contents
}

// look is the state of one disk scan.
type look struct {
	wire.Contents
	r    *disk.Tolerant
	size int64

	members map[string][]*disk.Volume // of storage that may reach beyond the disk, by its kind
	// ownEncrypted counts the LUKS volumes that LPMOS has made. Others may hide a part of an array or a volume group.
	ownEncrypted int
}

// whole scans the table, the partitions and then the disk itself, so that on a failing disk the
// most useful parts are read first.
func (l *look) whole(sector int) {
	l.members = map[string][]*disk.Volume{}
	head := make([]byte, min(headBytes, l.size))
	_, _ = l.r.ReadAt(head, 0) // it keeps what fails
	first := disk.Open(l.r, 0, int64(len(head)))

	// A damaged or missing GPT is shown as the MBR has it. A backup GPT after a file system is a
	// leftover.
	t, _ := disk.ReadTable(l.r, l.size, sector)
	if !t.NoHead || t.Primary == nil || len(first.Signatures()) == 0 {
		l.table(t)
	}
	place, err := l.r.Failed()
	l.NoHead = l.Table != "" && t.NoHead && (err == nil || place >= int64(sector))
	os := guess{}
	for i := range l.Partitions {
		l.partition(t, &l.Partitions[i], &os)
	}
	if l.Marker == nil && len(l.Partitions) > 0 {
		l.mark(install.Finished(l.r, l.size, sector))
	}

	v := disk.Open(l.r, 0, l.size)
	l.Signatures = v.Signatures()
	for _, kind := range l.Signatures {
		l.members[kind] = append(l.members[kind], v)
	}
	// Unrecognised bytes may still be data: a database on the raw disk, or a volume with a detached
	// header.
	if l.Table == "" && len(l.Signatures) == 0 && !allBytes(head, 0) {
		l.Signatures = []string{wire.UnknownData}
	}
	// A boot sector with the signature of a partition table may be a file
	// system's own: FAT, NTFS and exFAT on the whole disk.
	if l.Table == "mbr" && len(l.Partitions) == 0 && len(l.Signatures) > 0 {
		l.Table = ""
	}
	if len(l.Partitions) == 0 && len(l.Signatures) > 0 {
		kind, _ := v.Identify()
		os.look(kind, v)
	}
	l.OS = os.name()
	for _, kind := range arrayKinds {
		if disk.Alone(kind, l.members[kind]) {
			l.Local = append(l.Local, kind)
		}
	}
	if l.ownEncrypted > 0 && l.ownEncrypted == len(l.members["luks"]) {
		l.Local = append(l.Local, "luks")
	}
}

// table takes the partitions that begin on the disk.
func (l *look) table(t *disk.Table) {
	l.Table = t.Kind
	for _, p := range t.Partitions {
		if p.Lost() || p.Start >= l.size || len(l.Partitions) == maxPartitions {
			continue
		}
		l.Partitions = append(l.Partitions, wire.Partition{
			Number: p.Number, StartBytes: uint64(p.Start), SizeBytes: uint64(p.Size), Type: p.Type, Label: clean(p.Label),
		})
	}
}

func (l *look) partition(t *disk.Table, p *wire.Partition, os *guess) {
	at := slices.IndexFunc(t.Partitions, func(o disk.Partition) bool { return o.Number == p.Number })
	entry := t.Partitions[at]
	if entry.Extended() {
		return // its logical partitions are in the list
	}
	v := disk.Open(l.r, entry.Start, min(entry.Size, l.size-entry.Start))
	p.Filesystem, p.FSLabel = v.Identify()
	os.look(p.Filesystem, v)
	labelled := strings.EqualFold(p.FSLabel, disk.SeedLabel) || strings.EqualFold(p.FSLabel, disk.RetiredLabel)
	if l.Marker == nil && p.Filesystem == "vfat" && (p.Label == disk.SeedName || (t.Kind == "mbr" && labelled)) {
		l.mark(readMarker(v))
	}
	if member := entry.Member(); member != "" {
		p.Filesystem, p.FSLabel = member, ""
	}
	if p.Filesystem == "luks" {
		l.encrypted(entry)
	}
	l.members[p.Filesystem] = append(l.members[p.Filesystem], v)
}

// encrypted looks for the marker in a LUKS header, where an install puts it because its seed is encrypted.
func (l *look) encrypted(p disk.Partition) {
	var m wire.Marker
	if json.Unmarshal(luks.ReadNote(l.r, p.Start), &m) != nil {
		return
	}
	l.ownEncrypted++
	if l.Marker == nil && p.Label == disk.SeedName {
		l.mark(&m)
	}
}

// mark keeps what an LPMOS install has left.
func (l *look) mark(m *wire.Marker) {
	if m != nil {
		m.MachineID, m.TaskID, m.Image = clean(m.MachineID), clean(m.TaskID), clean(m.Image)
		l.Marker = m
	}
}

// unreadable describes the first unreadable location. It omits the kernel's name for the disk,
// which may change between boots.
func unreadable(partitions []wire.Partition, place int64, sector int, err error) string {
	where := fmt.Sprintf("sector %d", place/int64(sector))
	for _, p := range partitions {
		if uint64(place) >= p.StartBytes && uint64(place) < p.StartBytes+p.SizeBytes && p.Type != "extended" && p.Type != "GPT protective" {
			where += fmt.Sprintf(", in partition %d,", p.Number)
			break
		}
	}
	var path *fs.PathError
	if errors.As(err, &path) {
		err = path.Err
	}
	return fmt.Sprintf("%s cannot be read: %v", where, err)
}

// readMarker reads the marker on a seed. On an MBR disk, whose partitions have no names, the seed
// is found by its label.
func readMarker(v *disk.Volume) *wire.Marker {
	f, err := v.FAT()
	if err != nil {
		return nil
	}
	b, err := f.ReadFile(install.MarkerName, 64<<10)
	var m wire.Marker
	if err != nil || json.Unmarshal(b, &m) != nil {
		return nil
	}
	return &m
}

// guess collects signs of the operating system.
type guess struct {
	exact   string // out of an os-release
	vendors []string
	windows bool
	linux   bool
	esxi    bool
	freebsd bool
}

// look collects evidence from one partition.
func (g *guess) look(kind string, v *disk.Volume) {
	switch kind {
	case "md":
		if inner := v.Mirrored(); inner != nil {
			if kind, _ := inner.Identify(); kind != "md" {
				g.look(kind, inner)
			}
		}
	case "ntfs", "refs", "bitlocker":
		g.windows = true
	case "vmfs":
		g.esxi = true
	case "ufs":
		g.freebsd = true
	case "ext2", "ext3", "ext4":
		g.linux = true
		if g.exact == "" {
			g.exact = osRelease(v)
		}
	case "xfs", "btrfs", "lvm2", "zfs", "swap", "hibernated swap", "f2fs", "jfs", "bcachefs":
		g.linux = true
	case "vfat":
		if f, err := v.FAT(); err == nil {
			list, _ := f.List("EFI")
			for _, e := range list {
				if e.Folder {
					g.vendors = append(g.vendors, e.Name)
				}
			}
		}
	}
}

// osRelease returns PRETTY_NAME of the system on an ext file system, or "".
func osRelease(v *disk.Volume) string {
	e, err := v.Ext()
	if err != nil {
		return ""
	}
	for _, path := range []string{"usr/lib/os-release", "etc/os-release"} {
		b, _ := e.ReadFile(path, 4096)
		for line := range strings.Lines(string(b)) {
			if value, ok := strings.CutPrefix(line, "PRETTY_NAME="); ok {
				return clean(strings.Trim(strings.TrimSpace(value), `"'`))
			}
		}
	}
	return ""
}

// loaders are the directories under EFI that installers make for themselves.
var loaders = []struct{ dir, os string }{
	{"microsoft", "Windows"}, {"debian", "Debian"}, {"ubuntu", "Ubuntu"}, {"fedora", "Fedora"}, {"rocky", "Rocky Linux"},
	{"almalinux", "AlmaLinux"}, {"centos", "CentOS"}, {"redhat", "Red Hat Enterprise Linux"}, {"oracle", "Oracle Linux"},
	{"opensuse", "openSUSE"}, {"sles", "SUSE Linux Enterprise"}, {"arch", "Arch Linux"}, {"proxmox", "Proxmox VE"},
	{"nixos", "NixOS"}, {"vmware", "VMware ESXi"}, {"flatcar", "Flatcar"}, {"freebsd", "FreeBSD"},
}

// name is the best guess in words.
func (g *guess) name() string {
	if g.exact != "" {
		return g.exact
	}
	for _, l := range loaders {
		if slices.ContainsFunc(g.vendors, func(v string) bool { return strings.EqualFold(v, l.dir) }) {
			return l.os
		}
	}
	switch {
	case g.esxi:
		return "VMware ESXi"
	case g.windows:
		return "Windows"
	case g.freebsd:
		return "FreeBSD"
	case g.linux:
		return "unknown Linux"
	}
	return ""
}
