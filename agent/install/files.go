package install

import (
	"bytes"
	"cmp"
	"context"
	"os"

	"github.com/lpmos/lpmos/agent/mount"
	"github.com/lpmos/lpmos/agent/wire"
)

// Some plans have first-boot data written into a filesystem of the image: an Ignition file, or cloud-init's
// configuration where another drive would win over the seed.

func (in *installer) editedPlace() *wire.IgnitionPlace {
	return cmp.Or(in.plan.FirstBoot.Ignition, in.plan.FirstBoot.Root)
}

// editedFile names what is written, for messages.
func (in *installer) editedFile() string {
	if in.plan.FirstBoot.Ignition != nil {
		return "the Ignition file"
	}
	return "the cloud-init configuration"
}

// checkEdited makes sure, before anything is erased, that the kernel can mount that filesystem.
func (in *installer) checkEdited(ctx context.Context) error {
	place := in.editedPlace()
	if place == nil {
		return nil
	}
	p, exists := numbered(in.table.partitions, place.Partition)
	if !exists {
		return fail(wire.CodeImageError, nil, "the image has no partition %d for %s", place.Partition, in.editedFile())
	}
	in.edited = &mount.Volume{Disk: in.cand.Path, Start: p.Start, Size: p.Size, Kind: place.Filesystem}
	if in.LoadDrivers != nil && mount.Check(place.Filesystem) != nil {
		in.meter.message("fetching the drivers for " + place.Filesystem)
		if err := in.LoadDrivers(ctx, place.Filesystem); err != nil {
			return err
		}
	}
	if err := mount.Check(place.Filesystem); err != nil {
		return fail(wire.CodeBootSetup, err, "cannot mount %s to write %s; network boot the machine again, then retry",
			place.Filesystem, in.editedFile())
	}
	return nil
}

// writeFiles puts the files into the image, which is on the disk and verified but for its first chunk. If the
// install is interrupted from here on, the next run finds that these chunks are not the image's any more, and
// writes them again.
func (in *installer) writeFiles() error {
	volume := in.edited
	if volume == nil {
		return nil
	}
	in.meter.message("writing " + in.editedFile())
	// The start of the partition may lie in the first chunk, which is still in memory.
	early := in.table.Head[min(volume.Start, int64(len(in.table.Head))):]
	if len(early) > 0 {
		if err := in.put(volume.Start, early); err != nil {
			return err
		}
	}
	write := in.writeCloudConfig
	if in.plan.FirstBoot.Ignition != nil {
		write = in.writeIgnition
	}
	var files []mount.File
	in.disk.DropCache()
	err := volume.Edit(func(root *os.Root) (err error) {
		files, err = write(root)
		return err
	})
	if err != nil {
		return fail(wire.CodeBootSetup, err, "failed to write %s to partition %d (%s) of %s, so the disk is not bootable; check that the image's filesystem is intact and has free space",
			in.editedFile(), in.editedPlace().Partition, volume.Kind, diskName(in.cand))
	}
	if err := in.disk.Sync(); err != nil {
		return in.diskFailed(err, cannotWrite, volume.Start)
	}
	in.disk.DropCache()
	if err := volume.Verify(files); err != nil {
		return in.notReturned(err, in.editedFile())
	}
	if _, err := in.disk.ReadAt(early, volume.Start); err != nil {
		return in.diskFailed(err, cannotRead, volume.Start)
	}
	if !in.mirrored() {
		return nil
	}
	second := in.copies[1]
	copy(second.table.Head[len(in.table.Head)-len(early):], early)
	return in.copyEdited(second)
}

// copyEdited makes the other half of a mirror equal again. Mounting it too would not give the same bytes.
func (in *installer) copyEdited(second *target) error {
	p, _ := numbered(in.table.original, in.editedPlace().Partition)
	edited, other := alignedBuffer(chunkBytes), alignedBuffer(chunkBytes)
	for off := max(p.Start, int64(len(in.table.Head))); off < p.End(); off += chunkBytes {
		n := min(chunkBytes, p.End()-off)
		if _, err := in.disk.ReadAt(edited[:n], off); err != nil {
			return in.diskFailed(err, cannotRead, off)
		}
		if _, err := second.disk.ReadAt(other[:n], off); err != nil {
			return second.diskFailed(err, cannotRead, off)
		}
		if bytes.Equal(edited[:n], other[:n]) {
			continue
		}
		if err := second.put(off, edited[:n]); err != nil {
			return err
		}
	}
	return nil
}
