package install

import (
	"context"
	"errors"
	"io/fs"
	"os"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/ignition"
	"github.com/lpmos/lpmos/agent/mount"
	"github.com/lpmos/lpmos/agent/wire"
)

// checkIgnition makes sure, before anything is erased, that the kernel can mount the partition from
// which Ignition reads.
func (in *installer) checkIgnition(ctx context.Context) error {
	place := in.plan.FirstBoot.Ignition
	if place == nil {
		return nil
	}
	t, err := disk.ReadTable(imageReader{first: in.table.Head}, in.disk.Size(), in.disk.Sector())
	if err != nil {
		return fail(wire.CodeImageError, err, "the image has an invalid partition table")
	}
	for _, p := range t.Partitions {
		if p.Number == place.Partition {
			in.ignition = &mount.Volume{Disk: in.cand.Path, Start: p.Start, Size: p.Size, Kind: place.Filesystem}
		}
	}
	if in.ignition == nil {
		return fail(wire.CodeImageError, nil, "the image has no partition %d for the Ignition file", place.Partition)
	}
	if in.LoadDrivers != nil && mount.Check(place.Filesystem) != nil {
		in.meter.message("fetching the drivers for " + place.Filesystem)
		if err := in.LoadDrivers(ctx, place.Filesystem); err != nil {
			return err
		}
	}
	if err := mount.Check(place.Filesystem); err != nil {
		return fail(wire.CodeBootSetup, err, "cannot mount %s to write the Ignition file; network boot the machine again, then retry", place.Filesystem)
	}
	return nil
}

// writeIgnition puts the Ignition file into the image, which is on the disk and verified but for its first
// chunk. If the install is interrupted from here on, the next run finds that these chunks are not the
// image's any more, and writes them again.
func (in *installer) writeIgnition() error {
	volume := in.ignition
	in.meter.message("writing the Ignition file")
	// The start of the partition may lie in the first chunk, which is still in memory.
	early := in.table.Head[min(volume.Start, int64(len(in.table.Head))):]
	if len(early) > 0 {
		if err := in.put(volume.Start, early); err != nil {
			return err
		}
	}
	setup := ignition.Setup{FirstBoot: in.plan.FirstBoot, BootMAC: in.BootMAC, Homes: homes(in.Grant),
		Storage: in.Grant.Plan.Storage, SeedStart: uint64(in.table.seedOff)}
	if in.table.ESP != nil {
		for i, esp := range in.esps() {
			setup.ESPs[i] = esp.Unique
		}
	}
	var files []mount.File
	in.disk.DropCache()
	err := volume.Edit(func(root *os.Root) error {
		builtIn, err := root.ReadFile(ignition.Path(setup.System))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		files = setup.Files(string(builtIn))
		return mount.Write(root, files)
	})
	if err != nil {
		return fail(wire.CodeBootSetup, err, "failed to write the Ignition file to partition %d (%s) of %s, so the disk is not bootable; check that the image's filesystem is intact and has free space",
			setup.Ignition.Partition, volume.Kind, diskName(in.cand))
	}
	if err := in.disk.Sync(); err != nil {
		return in.diskFailed(err, cannotWrite, volume.Start)
	}
	in.disk.DropCache()
	if err := volume.Verify(files); err != nil {
		return in.notReturned(err, "the Ignition file")
	}
	if _, err := in.disk.ReadAt(early, volume.Start); err != nil {
		return in.diskFailed(err, cannotRead, volume.Start)
	}
	return nil
}
