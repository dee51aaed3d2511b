package install

import (
	"io"
	"os"
	"runtime"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/wire"
)

// loader is what a boot entry starts.
type loader struct {
	path string // on the EFI system partition
	args string // what it is told
}

func usualLoader() loader { return loader{path: disk.UsualLoader(runtime.GOARCH).Path} }

func findLoader(esp *disk.FAT) loader {
	l := esp.Loader(runtime.GOARCH)
	return loader{l.Path, l.Args}
}

// writtenDisk is the disk as it will be: its first chunk is not on it yet.
type writtenDisk struct {
	head []byte
	rest Device
}

// ReadAt reads any bytes; the device wants whole sectors.
func (w writtenDisk) ReadAt(p []byte, off int64) (int, error) {
	n := 0
	if off < int64(len(w.head)) {
		n = copy(p, w.head[off:])
		off += int64(n)
	}
	if n == len(p) {
		return n, nil
	}
	sector := int64(w.rest.Sector())
	start := off / sector * sector
	end := min((off+int64(len(p)-n)+sector-1)/sector*sector, w.rest.Size())
	if end <= off {
		return n, io.EOF
	}
	b := alignedBuffer(int(end - start))
	if _, err := w.rest.ReadAt(b, start); err != nil {
		return n, err
	}
	if n += copy(p[n:], b[off-start:]); n < len(p) {
		return n, io.EOF
	}
	return n, nil
}

// esps are the EFI system partitions from which the system will start, the first disk's first. Fedora CoreOS
// makes the second one itself, with the GUID that it is told.
func (in *installer) esps() []disk.ESP {
	first := *in.table.ESP
	switch {
	case in.mirrored():
		return []disk.ESP{first, *in.copies[1].table.ESP}
	case in.storage().Mirror != nil && in.plan.FirstBoot.System == wire.ConfigCoreOS:
		second := first
		second.Unique = disk.MakeGUID("second " + first.Unique.String())
		return []disk.ESP{first, second}
	}
	return []disk.ESP{first}
}

// bootEntry creates the UEFI boot entries. Where that fails the firmware still finds the loader by
// its removable-media name, so it is no reason to fail.
func (in *installer) bootEntry() {
	if in.EFIVars == "" {
		return
	}
	esp := in.table.ESP
	if esp == nil {
		in.logf("boot entry not created: the image has no EFI system partition")
		return
	}
	if _, err := os.Stat(in.EFIVars); err != nil {
		in.logf("boot entry not created: %v", err)
		return
	}
	starts := usualLoader()
	sector := int64(in.disk.Sector())
	fat, err := disk.Open(writtenDisk{in.table.Head, in.disk}, int64(esp.First)*sector, int64(esp.Count)*sector).FAT()
	if err != nil {
		in.logf("cannot read the EFI system partition: %v", err)
	} else {
		starts = findLoader(fat)
	}
	write := writeBootEntries
	if in.WithoutPXE {
		write = writeBootEntriesWithoutPXE
	}
	entries, err := write(in.EFIVars, starts, in.esps()...)
	if err != nil {
		in.logf("boot entry not created: %v; relying on the firmware to find the bootloader", err)
		return
	}
	for _, entry := range entries {
		in.logf("boot entry %s points to %s in the installed OS", entry, starts.path)
	}
}
