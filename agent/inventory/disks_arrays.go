package inventory

import (
	"io"
	"slices"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/wire"
)

// maxArrayParts bounds what one disk adds to a report.
const maxArrayParts = 16

var arrayKinds = []string{"lvm2", "md", "zfs"}

// Arrays reads which arrays the volumes in the disk's Contents belong to. It returns nothing if it
// cannot tell them all.
func Arrays(r io.ReaderAt, d wire.Disk) []wire.ArrayPart {
	if d.Contents.Unreadable != "" {
		return nil
	}
	var parts []wire.ArrayPart
	add := func(kind string, start, size uint64) {
		if !slices.Contains(arrayKinds, kind) {
			return
		}
		for _, m := range disk.Open(r, int64(start), int64(size)).Memberships(kind) {
			parts = append(parts, wire.ArrayPart{Kind: kind, Array: m.Array, Member: m.Member, Members: m.Members})
		}
	}
	for _, kind := range d.Contents.Signatures {
		add(kind, 0, d.SizeBytes)
	}
	for _, p := range d.Contents.Partitions {
		add(p.Filesystem, p.StartBytes, min(p.SizeBytes, d.SizeBytes-p.StartBytes))
	}
	if len(parts) > maxArrayParts {
		return nil
	}
	return parts
}
