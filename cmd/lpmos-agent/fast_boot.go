package main

import (
	"os"
	"runtime/debug"

	"github.com/lpmos/lpmos/agent/install"
	"github.com/lpmos/lpmos/agent/kexec"
	"github.com/lpmos/lpmos/agent/wire"
)

// loadKernel loads the kernel of the system that was written to a disk. Of several paths to that disk
// some may be passive, so each is tried.
func (i *installer) loadKernel(id wire.DiskID, entry wire.BootEntry) error {
	if i.preloaded {
		return nil
	}
	disks, err := i.candidates()
	if err != nil {
		return err
	}
	paths, err := install.Find(disks, id)
	if err != nil {
		return err
	}
	debug.FreeOSMemory() // the files are in memory three times while the kernel takes them
	for _, c := range paths {
		err = loadFrom(c.Path, entry)
		if err == nil {
			return nil
		}
	}
	return err
}

func loadFrom(path string, entry wire.BootEntry) error {
	disk, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = disk.Close() }()
	return kexec.Load(disk, entry)
}
