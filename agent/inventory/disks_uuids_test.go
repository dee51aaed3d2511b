package inventory

import (
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

func TestAFullReportKeepsTheUUIDsOfAnInstall(t *testing.T) {
	t.Parallel()
	inv := wire.Inventory{Disks: make([]wire.Disk, 100)}
	for i := range inv.Disks {
		inv.Disks[i].Contents.Partitions, inv.Disks[i].UUIDs = make([]wire.Partition, 6), make([]wire.VolumeUUIDs, 6)
	}
	other, installed := &inv.Disks[98], &inv.Disks[99]
	installed.Contents.Marker = &wire.Marker{}
	fit(&inv)
	if len(installed.UUIDs) != 6 || len(other.UUIDs) != 0 || len(other.Contents.Partitions) != 6 {
		t.Errorf("the installed disk is %+v, and the one before it %+v", installed, other)
	}
}
