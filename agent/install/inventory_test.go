package install_test

import (
	"io"

	"github.com/lpmos/lpmos/agent/install"
	"github.com/lpmos/lpmos/agent/inventory"
	"github.com/lpmos/lpmos/agent/wire"
)

// Package inventory imports package install, so the tests inside that package get it from here.
func init() {
	install.Examine = func(r io.ReaderAt, d wire.Disk) wire.Disk {
		d.Contents = inventory.Contents(r, int64(d.SizeBytes), d.LogicalSector)
		d.Arrays = inventory.Arrays(r, d)
		d.UUIDs = inventory.UUIDs(r, d)
		return d
	}
}
