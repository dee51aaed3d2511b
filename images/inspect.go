package images

import (
	"bytes"
	"errors"

	"github.com/lpmos/lpmos/agent/disk"
)

// geometry is what the first bytes of a raw disk image say about the whole.
type geometry struct {
	sector   int    // bytes of a logical sector: 512 or 4096
	minBytes uint64 // the partition table describes a disk at least this large
}

// inspectDisk checks that head begins a raw disk with a partition table and refuses
// anything else with the reason. The whole table is looked at when all of the disk is
// there, see factsOf.
func inspectDisk(head []byte) (geometry, error) {
	t, err := disk.ReadTable(bytes.NewReader(head), int64(len(head)), 0)
	switch {
	case errors.Is(err, disk.ErrDamaged): // a backup at the disk's end may be whole
		return geometry{sector: t.Sector}, nil
	case t.Kind == "" || t.NoHead:
		return geometry{}, refuse("no partition table: not a bootable disk image")
	case len(t.Partitions) == 0:
		return geometry{}, refuse("its partition table is empty: not a bootable disk image")
	}
	return geometry{sector: t.Sector, minBytes: uint64(max(t.End, 0))}, nil
}
