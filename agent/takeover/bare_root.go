package takeover

import (
	"bytes"
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
)

// bootCodeBytes is the part of the first sector that a BIOS runs.
const bootCodeBytes = 440

// hasBareRoot reports whether / is on one disk that has neither a partition table nor boot code.
func (l linux) hasBareRoot(inv wire.Inventory) bool {
	storage := inv.HostStorage()
	if storage == nil || len(storage.RootDisks) != 1 {
		return false
	}
	at := slices.IndexFunc(inv.Disks, func(d wire.Disk) bool { return d.ID() == storage.RootDisks[0] })
	if at < 0 || inv.Disks[at].Contents.Table != "" {
		return false
	}
	head := l.probe.Bytes("dev/"+inv.Disks[at].Name, bootCodeBytes)
	// XFS and LUKS have their own header where the boot code would be.
	isHeader := bytes.HasPrefix(head, []byte("XFSB")) || bytes.HasPrefix(head, []byte("LUKS"))
	return isHeader || bytes.Equal(head, make([]byte, bootCodeBytes))
}
