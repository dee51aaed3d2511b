package inventory

import (
	"io"
	"slices"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/wire"
)

// Groups reads which LVM volume groups and ZFS pools the volumes in the disk's Contents belong to.
func Groups(r io.ReaderAt, d wire.Disk) []wire.Group {
	var groups []wire.Group
	add := func(kind string, start, size uint64) {
		switch kind {
		case "lvm2", "zfs":
			groups = append(groups, groupOf(disk.Open(r, int64(start), int64(size)), kind, ""))
		case "md":
			groups = append(groups, groupsInArray(disk.Open(r, int64(start), int64(size)))...)
		}
	}
	kinds := d.Contents.Signatures
	if slices.Contains(kinds, "md") { // with a superblock at the end, the array's contents show as well
		kinds = []string{"md"}
	}
	for _, kind := range kinds {
		add(kind, 0, d.SizeBytes)
	}
	for _, p := range d.Contents.Partitions {
		add(p.Filesystem, p.StartBytes, min(p.SizeBytes, d.SizeBytes-p.StartBytes))
	}
	if len(groups) > wire.MaxGroups {
		return []wire.Group{{Kind: "lvm2"}, {Kind: "zfs"}} // unknown, so they may be any
	}
	return groups
}

// groupsInArray finds the physical volumes in a member's Linux RAID, and in the partitions of that array.
func groupsInArray(member *disk.Volume) (groups []wire.Group) {
	contents := member.InArray()
	array := member.Memberships("md")[0].Array
	table, _ := disk.ReadTable(contents, contents.Size(), 0) // it holds what could be read
	places := []disk.Partition{{Size: contents.Size()}}
	places = append(places, table.Partitions[:min(len(table.Partitions), maxPartitions)]...)
	for _, place := range places {
		v := disk.Open(contents, place.Start, place.Size)
		switch kind, _ := v.Identify(); kind {
		case "lvm2":
			groups = append(groups, groupOf(v, kind, array))
		case "md", "bcache": // it is not read, so it may hold any group
			groups = append(groups, wire.Group{Kind: "lvm2", Array: array})
		}
	}
	return groups
}

func groupOf(v *disk.Volume, kind, array string) wire.Group {
	g := v.Group(kind)
	return wire.Group{Kind: kind, ID: g.ID, Name: g.Name, Volumes: g.Volumes, Array: array}
}
