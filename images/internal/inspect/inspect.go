// Package inspect reads a raw disk image and collects the facts that a plan needs: its partitions, its OS, its
// drivers and how it boots.
package inspect

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/images/rootfs"
)

// The facts that a plan needs are collected once, at import, by the same code that fits the
// partition table on the machine: what would fail there is refused here.

// maxPartitions is the usual number of GPT entries.
const maxPartitions = 128

// Facts reads a raw disk with the given sector size. It also returns the processor (GOARCH) that the image is for,
// which is empty when nothing on it says so.
func Facts(r io.ReaderAt, size int64, sector int) (wire.ImageFacts, string, error) {
	t, err := disk.ReadTable(r, size, sector)
	if err != nil {
		if errors.Is(err, disk.ErrDamaged) {
			err = refuse("%v", err)
		}
		return wire.ImageFacts{}, "", err
	}
	if len(t.Partitions) > maxPartitions { // every node stores them, and so does each plan
		return wire.ImageFacts{}, "", refuse("the image has %d partitions, which exceeds the limit of %d", len(t.Partitions), maxPartitions)
	}
	facts := wire.ImageFacts{Version: wire.FactsVersion, Table: t.Kind, Partitions: []wire.Partition{}, Unchecked: noModules}
	if err := fits(r, t, size, &facts); err != nil {
		return facts, "", err
	}
	look := &inspector{r: r, table: t, facts: &facts, budget: rootfs.Budget{R: r}, filesystems: map[int]superblock{}}
	for i, p := range t.Partitions {
		if err := look.at(i, p); err != nil {
			return facts, "", err
		}
		facts.UUIDs = append(facts.UUIDs, wire.VolumeUUIDs{Partition: p.Number, UUID: look.filesystems[p.Number].uuid, PartUUID: t.PartUUID(p)})
	}
	first := make([]byte, 440)
	if _, err := io.ReadFull(io.NewSectionReader(r, 0, int64(len(first))), first); err != nil {
		return facts, "", err
	}
	code := slices.ContainsFunc(first, func(b byte) bool { return b != 0 })
	// A BIOS starts the code of the first sector, which finds the rest of a loader in a
	// partition for it, or behind the table.
	arch := look.arch()
	followed := look.biosPart || t.Kind == "mbr" || !facts.UEFI
	facts.BIOS = code && followed && (arch == "" || arch == "amd64")
	look.configurer()
	look.drivers()
	facts.Root, facts.Fixed = look.root()
	facts.RootOnLVM = slices.ContainsFunc(facts.Partitions, func(p wire.Partition) bool {
		return p.Number == facts.Root && p.Filesystem == "lvm2"
	})
	look.mounts()
	facts.Var, facts.Tools = look.varPartition(), look.tools()
	facts.NoMirror = disk.Clean(look.whyNoMirror())
	facts.MirrorReady = facts.NoMirror == ""
	facts.CPULevel = look.cpuLevel()
	err = cmp.Or(look.bootEntry(arch), look.bootChain(arch))
	return facts, arch, cmp.Or(err, look.budget.Err())
}

// fits tries to fit the table to a disk just large enough for the image.
func fits(r io.ReaderAt, t *disk.Table, size int64, facts *wire.ImageFacts) error {
	if t.End > size {
		return refuse("the image is truncated: it has %d bytes, but its partition table requires %d", size, t.End)
	}
	head := make([]byte, min(size, wire.ChunkBytes))
	if _, err := io.ReadFull(io.NewSectionReader(r, 0, int64(len(head))), head); err != nil {
		return err
	}
	const room = 8 << 20 // what planning.SeedBytes asks of a disk
	target := (size+room+1<<20-1)>>20<<20 + 1<<20
	w := disk.Target{Size: target, Image: size, Seed: int64(wire.SeedStart(uint64(target), t.Kind, t.Sector))}
	_, err := disk.Fit(head, t, w)
	if errors.Is(err, disk.ErrFull) {
		facts.NoSeed = "the partition table is full"
		w.NoSeed = true
		_, err = disk.Fit(head, t, w)
	}
	if err != nil {
		return refuse("the image is not bootable: %v", err)
	}
	return nil
}

// inspector collects facts from the partitions of an image.
type inspector struct {
	r     io.ReaderAt
	table *disk.Table
	facts *wire.ImageFacts

	budget rootfs.Budget // for all reads of files

	biosPart bool
	loaders  loaders
	systems  []int    // partitions (by place in the table) on which a system was seen
	system   fileTree // the root of the first of them
	modules  fileTree // the tree in which the modules of facts.Kernel were found
	unread   string   // why a partition that may hold the root could not be read
	words    []string // of the kernel lines in boot menus
	setup    string   // what lays out the disk when the system first starts

	filesystems map[int]superblock // by the number of the partition
	fstab       []fstabEntry       // of the system
	rootByDisk  string             // a root= of a boot menu that names a partition or a device
}

// superblock is what a file system says of itself. What is not known is zero.
type superblock struct {
	uuid  string
	bytes uint64
}

// at looks at one partition.
func (l *inspector) at(i int, p disk.Partition) error {
	part := wire.Partition{Number: p.Number, StartBytes: uint64(p.Start), SizeBytes: uint64(p.Size), Type: p.Type, Label: disk.Clean(p.Label)}
	defer func() { l.facts.Partitions = append(l.facts.Partitions, part) }()
	l.biosPart = l.biosPart || p.Type == "BIOS boot" || p.Type == "FreeBSD boot" || p.Active
	if p.Extended() || p.Lost() {
		return nil
	}
	v := disk.Open(l.r, p.Start, p.Size)
	part.Filesystem, part.FSLabel = v.Identify()
	l.filesystems[p.Number] = superblock{v.UUID(part.Filesystem), v.FilesystemBytes()}
	l.readLoaders(p, v)
	trees, err := openTrees(part.Filesystem, io.NewSectionReader(&l.budget, p.Start, p.Size))
	for _, tree := range trees {
		err = cmp.Or(err, l.search(i, tree))
	}
	if err != nil {
		l.unread = disk.Clean(fmt.Sprintf("partition %d (%s) could not be read: %v", p.Number, part.Filesystem, err))
	}
	return cmp.Or(v.Err(), l.budget.Err())
}

// root is the number of the partition that may grow: the last on the disk, if it holds the root
// file system. Otherwise why gives the reason.
func (l *inspector) root() (number int, why string) {
	last := l.last()
	if last < 0 {
		return 0, "the image has no partitions"
	}
	p, fs := l.table.Partitions[last], l.facts.Partitions[last]
	name := fmt.Sprintf("partition %d (%s)", p.Number, cmp.Or(fs.FSLabel, fs.Label, fs.Filesystem, fs.Type))
	switch {
	case l.setup != "":
		return 0, "the OS partitions the disk itself at first boot (" + l.setup + ")"
	case l.table.Kind == "mbr" && p.Number > 4:
		return 0, "the image ends with " + name + ", which is a logical partition"
	case p.Type == "Linux root":
		return p.Number, ""
	case slices.Contains(l.systems, last):
		return p.Number, ""
	case l.elsewhere() > 0:
		return 0, fmt.Sprintf("root partition %d keeps its original size because it is followed by %s", l.elsewhere(), name)
	case p.Type != "Linux" && p.Type != "Linux LVM":
		return 0, "the image ends with " + name + ", which is not a Linux root filesystem"
	case l.only(last) || slices.Contains([]string{"xfs", "btrfs", "lvm2", "ext4", "ext3", "ext2", "f2fs"}, fs.Filesystem):
		return p.Number, ""
	}
	return 0, "the image ends with " + name + ", which is not a root filesystem"
}

// last is the place in the table of the partition that lies last on the disk, or -1.
func (l *inspector) last() int {
	last := -1
	for i, p := range l.table.Partitions {
		if !p.Extended() && p.Label != disk.SeedName && (last < 0 || p.Start > l.table.Partitions[last].Start) {
			last = i
		}
	}
	return last
}

// only reports whether no other partition could hold the root of a Linux.
func (l *inspector) only(i int) bool {
	for j, p := range l.table.Partitions {
		if j != i && strings.HasPrefix(p.Type, "Linux") && p.Type != "Linux swap" {
			return false
		}
	}
	return true
}

// elsewhere is the number of the partition that is marked as the root, or on which a
// system was seen; 0 if there is none. It is asked when that is not the last one.
func (l *inspector) elsewhere() int {
	for _, p := range l.table.Partitions {
		if p.Type == "Linux root" {
			return p.Number
		}
	}
	for _, i := range l.systems {
		return l.table.Partitions[i].Number
	}
	return 0
}

// Geometry is what the first bytes of a raw disk image say about the whole.
type Geometry struct {
	Sector   int    // bytes of a logical sector: 512 or 4096
	MinBytes uint64 // the partition table describes a disk at least this large
}

// Head checks that head begins a raw disk with a partition table and refuses
// anything else with the reason. The whole table is looked at when all of the disk is
// there, see Facts.
func Head(head []byte) (Geometry, error) {
	t, err := disk.ReadTable(bytes.NewReader(head), int64(len(head)), 0)
	switch {
	case errors.Is(err, disk.ErrDamaged): // a backup at the disk's end may be whole
		return Geometry{Sector: t.Sector}, nil
	case t.Kind == "" || t.NoHead:
		return Geometry{}, refuse("no partition table: not a bootable disk image")
	case len(t.Partitions) == 0:
		return Geometry{}, refuse("empty partition table: not a bootable disk image")
	}
	return Geometry{Sector: t.Sector, MinBytes: uint64(max(t.End, 0))}, nil
}
