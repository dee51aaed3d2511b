package install

import (
	"cmp"
	"fmt"
	"io"
	"slices"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/wire"
)

// patch is bytes that go over the image.
type patch struct {
	off  int64
	data []byte
	what string
}

// mirrored reports whether the agent makes the arrays of a mirror.
func (in *installer) mirrored() bool { return len(in.copies) > 1 }

// arrayID is new with each install, so that no half of an earlier one can join.
func (in *installer) arrayID(a wire.SystemArray) disk.GUID {
	return newGUID("array "+a.Name, marker(in.Grant))
}

func numbered(parts []disk.Partition, number int) (p disk.Partition, ok bool) {
	at := slices.IndexFunc(parts, func(p disk.Partition) bool { return p.Number == number })
	if at < 0 {
		return p, false
	}
	return parts[at], true
}

// planMirror makes the two tables those of a mirror, and works out the metadata of its arrays.
func (in *installer) planMirror(image io.ReaderAt) error {
	arrays := in.storage().Mirror.Arrays
	if len(arrays) == 0 || in.plan.FirstBoot.Ignition != nil {
		return fail(wire.CodePlanMismatch, nil, "this agent does not support mirroring this OS; network boot the machine again")
	}
	var members []int
	for i, a := range arrays {
		if slices.ContainsFunc(arrays[:i], func(other wire.SystemArray) bool { return other.Name == a.Name || other.Partition == a.Partition }) {
			return fail(wire.CodePlanMismatch, nil, "the plan lists array %s or its partition twice; create a new plan", a.Name)
		}
		if err := in.planArray(a, image); err != nil {
			return err
		}
		members = append(members, a.Partition)
	}
	for half, t := range in.copies {
		t.table.MakeHalf(members, newGUID(fmt.Sprintf("half %d", half), marker(in.Grant)))
		t.table.kept = "" // a system that is ready for a mirror names no partition by its GUID
	}
	return nil
}

func (in *installer) planArray(a wire.SystemArray, image io.ReaderAt) error {
	original, inImage := numbered(in.table.original, a.Partition)
	p, onFirst := numbered(in.copies[0].table.partitions, a.Partition)
	other, _ := numbered(in.copies[1].table.partitions, a.Partition)
	switch {
	case !inImage || !onFirst || p.Extended() || p.Label == disk.SeedName:
		return fail(wire.CodeImageError, nil, "the image has no partition %d for array %s", a.Partition, a.Name)
	case p.Size != other.Size:
		return fail(wire.CodePlanMismatch, nil, "partition %d would differ in size between the two disks; create a new plan", a.Partition)
	}
	header := original.Start - p.Start // of an encrypted volume
	m := disk.Mirror{Name: a.Name, ID: in.arrayID(a), Created: in.Grant.Issued, Partition: p.Size, Equal: header + original.Size}
	if m.Equal > m.Size() {
		if err := in.checkRoom(image, original, a.Name, max(m.Size()-header, 0)); err != nil {
			return err
		}
	}
	for half, t := range in.copies {
		off, data, err := m.Metadata(half)
		if err != nil {
			return fail(wire.CodeImageError, err, "cannot mirror partition %d of the image", a.Partition)
		}
		t.patches = append(t.patches, patch{p.Start + off, data, "RAID bitmap and superblock"})
	}
	return nil
}

// checkRoom makes sure that a file system ends before the metadata, as far as its kind is known here.
func (in *installer) checkRoom(image io.ReaderAt, p disk.Partition, array string, room int64) error {
	volume := disk.Open(image, p.Start, p.Size)
	size := volume.FilesystemBytes()
	if size <= uint64(room) {
		return volume.Err()
	}
	return fail(wire.CodeImageError, nil, "the filesystem in image partition %d is %d bytes, but array %s holds only %d; run: lpmos image prepare %s --mirror",
		p.Number, size, array, room, cmp.Or(in.plan.Image.Name, "NAME"))
}

// writePatches puts the metadata over the image, which is on the disk and verified. If the install is
// interrupted from here on, the next run finds that these chunks are not the image's, and writes them again.
func (t *target) writePatches() error {
	for _, p := range t.patches {
		if p.off < int64(len(t.table.Head)) { // which is still in memory
			copy(t.table.Head[p.off:], p.data)
		}
		if err := t.put(p.off, p.data); err != nil {
			return err
		}
	}
	return nil
}

// checkHalfBootable decides what to do when the first disk of a mirror is finished. The power may have
// failed before the second got its first sector. If no system has run from the first, the install resumes.
// Otherwise the second is out of date and must never boot, and the first holds what nobody agreed to erase.
func (in *installer) checkHalfBootable() error {
	first, second := in.copies[0], in.copies[1]
	if !second.headless {
		return ErrInstalled
	}
	unused, err := in.neverRan(first)
	if err != nil {
		return err
	}
	if !unused || !in.isMine(first.left) || !in.isMine(second.left) {
		return fail(wire.CodePlanMismatch, nil, "the OS on %s is not mirrored: %s is not bootable, and the disks changed after the install was interrupted; retry the task to erase and reinstall both disks",
			diskName(first.cand), diskName(second.cand))
	}
	first.resume, first.reopen = true, true
	return nil
}

// neverRan reports whether all arrays on the disk are as this grant has made them.
func (in *installer) neverRan(t *target) (bool, error) {
	parts, err := t.readTable()
	if err != nil {
		return false, err
	}
	for _, a := range in.storage().Mirror.Arrays {
		p, _ := numbered(parts, a.Partition)
		volume := disk.Open(writtenDisk{rest: t.disk}, p.Start, min(p.Size, t.disk.Size()-p.Start))
		unused := volume.UnusedHalf(in.arrayID(a))
		if err := volume.Err(); err != nil {
			return false, t.diskFailed(err, cannotRead, p.Start)
		}
		if !unused {
			return false, nil
		}
	}
	return true, nil
}
