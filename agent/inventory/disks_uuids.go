package inventory

import (
	"io"
	"slices"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/wire"
)

// UUIDs reads the UUIDs of the volumes in the disk's Contents.
func UUIDs(r io.ReaderAt, d wire.Disk) (all []wire.VolumeUUIDs) {
	r = &disk.Tolerant{R: r}
	add := func(ids wire.VolumeUUIDs) {
		if (ids.UUID != "" || ids.PartUUID != "" || ids.Label != "") && len(all) < wire.MaxVolumeUUIDs {
			all = append(all, ids)
		}
	}
	for _, kind := range d.Contents.Signatures {
		ids := wire.VolumeUUIDs{UUID: filesystemUUID(r, kind, 0, d.SizeBytes)}
		found, label := disk.Open(r, 0, int64(d.SizeBytes)).Identify()
		if found == kind {
			ids.Label = clean(label)
		}
		add(ids)
	}
	// If the first sector is missing, the partitions are invisible to both bootloaders and kernels.
	if len(d.Contents.Partitions) == 0 || d.Contents.NoHead {
		return all
	}
	table, _ := disk.ReadTable(r, int64(d.SizeBytes), d.LogicalSector) // it holds what could be read
	for _, p := range d.Contents.Partitions {
		size := min(p.SizeBytes, d.SizeBytes-p.StartBytes)
		ids := wire.VolumeUUIDs{Partition: p.Number, UUID: filesystemUUID(r, p.Filesystem, p.StartBytes, size)}
		at := slices.IndexFunc(table.Partitions, func(entry disk.Partition) bool { return entry.Number == p.Number })
		if at >= 0 {
			ids.PartUUID = table.PartUUID(table.Partitions[at])
		}
		add(ids)
	}
	return all
}

func filesystemUUID(r io.ReaderAt, kind string, start, size uint64) string {
	if kind == "" {
		return ""
	}
	v := disk.Open(r, int64(start), int64(size))
	if kind == "md" {
		return v.UUIDInArray()
	}
	return v.UUID(kind)
}

// fitUUIDs drops the UUIDs that need more than room bytes of the report. Disks that LPMOS has installed are
// served first, since they are the likeliest to share theirs with an image.
func fitUUIDs(disks []wire.Disk, room int) {
	for _, installed := range []bool{true, false} {
		for i, d := range disks {
			if (d.Contents.Marker != nil) != installed {
				continue
			}
			room -= uuidsCost * len(d.UUIDs)
			if room < 0 {
				disks[i].UUIDs = nil
			}
		}
	}
}
