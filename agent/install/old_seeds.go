package install

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/wire"
)

// Seeds on other disks get another label, or cloud-init might take one of them for ours. That happens
// last but for the commit: until the new system can start, an old one keeps its first-boot data. Each
// write is one sector and each label is changed only once, so an install can stop anywhere and run again.

// checkOldSeeds makes sure that each disk to relabel is as it was approved. It writes nothing.
func (in *installer) checkOldSeeds() error {
	claimed, err := in.claimSeedDisks()
	closeDisks(claimed)
	return err
}

// retireOldSeeds checks the disks again, since writing the image took time, and changes the labels.
func (in *installer) retireOldSeeds() error {
	claimed, err := in.claimSeedDisks()
	defer closeDisks(claimed)
	if err != nil {
		// Not with the cause's own code, which may say that nothing was written.
		return fail(wire.CodeBootSetup, err, "failed to relabel the old first-boot data on another disk, so the new OS would use it; retry the task or remove the disk")
	}
	for i, want := range in.plan.Relabel {
		if err := retireSeeds(claimed[i].disk, want); err != nil {
			return fail(wire.CodeBootSetup, err, "failed to relabel the old first-boot data on disk %s, so the new OS would use it; retry the task or remove the disk", want)
		}
		in.logf("relabeled the old first-boot data on disk %s as %s", want, disk.RetiredLabel)
	}
	return nil
}

func retireSeeds(dev Device, want wire.SeedDisk) error {
	for _, number := range want.Seeds {
		start, size := int64(0), dev.Size()
		for _, p := range want.Contents.Partitions {
			if p.Number == number {
				start, size = int64(p.StartBytes), min(int64(p.SizeBytes), dev.Size()-int64(p.StartBytes))
			}
		}
		volume := disk.Open(dev, start, size)
		patches := volume.RetireSeed()
		if err := volume.Err(); err != nil {
			return err
		}
		for _, patch := range patches {
			if err := applyPatch(dev, patch); err != nil {
				return err
			}
		}
	}
	return nil
}

// applyPatch rewrites the one sector that holds the patch, and reads it back.
func applyPatch(dev Device, patch disk.Patch) error {
	size := int64(dev.Sector())
	start := patch.Offset / size * size
	sector, found := make([]byte, size), make([]byte, size)
	if _, err := dev.ReadAt(sector, start); err != nil {
		return err
	}
	copy(sector[patch.Offset-start:], patch.Data)
	if _, err := dev.WriteAt(sector, start); err != nil {
		return err
	}
	if err := dev.Sync(); err != nil {
		return err
	}
	dev.DropCache()
	if _, err := dev.ReadAt(found, start); err != nil {
		return err
	}
	if !bytes.Equal(found, sector) {
		return errors.New("the disk reported success, but the label did not change")
	}
	return nil
}

// claimSeedDisks opens the disks to relabel exclusively, if they are as they were approved. The caller closes them,
// also after an error.
func (in *installer) claimSeedDisks() (disks []*target, err error) {
	wanted := map[*target]wire.SeedDisk{}
	for _, want := range in.plan.Relabel {
		t := &target{approved: want.PlanDisk}
		disks = append(disks, t)
		wanted[t] = want
	}
	_, err = in.withPaths(disks, func(t *target, paths []Candidate) error {
		c, err := in.findSeedDisk(paths, wanted[t])
		if err != nil {
			return err
		}
		return in.claim(t, []Candidate{c})
	})
	if err != nil {
		return disks, err
	}
	// The claims pin the names, so this second check is final.
	_, err = in.withPaths(disks, func(t *target, paths []Candidate) error {
		c, err := in.findSeedDisk(paths, wanted[t])
		if err != nil {
			return err
		}
		if c.Path != t.cand.Path || uint64(t.disk.Size()) != t.approved.SizeBytes {
			return fail(wire.CodePlanMismatch, nil, "the attached disks changed while checking %s", diskName(t.cand))
		}
		return nil
	})
	return disks, err
}

// findSeedDisk returns the first path by which the disk can be written and reads as approved.
func (in *installer) findSeedDisk(paths []Candidate, want wire.SeedDisk) (Candidate, error) {
	var first error
	for _, c := range paths {
		err := in.checkSeedDisk(c, want)
		if err == nil {
			return c, nil
		}
		if first == nil {
			first = err
		}
	}
	return Candidate{}, first
}

func (in *installer) checkSeedDisk(c Candidate, want wire.SeedDisk) error {
	if err := usable(c); err != nil {
		return err
	}
	now, err := in.Inspect(c)
	if err != nil {
		return fail(wire.CodeDiskError, err, "cannot read %s", diskName(c))
	}
	isNew := func(number int) bool { return !slices.Contains(want.Seeds, number) }
	// An interrupted run of this grant may have changed the labels already.
	if slices.ContainsFunc(c.Seeds, isNew) || !sameContents(want.Relabelled(now), want.Relabelled(want.Contents)) {
		return &wire.TaskError{
			Code:    wire.CodePlanMismatch,
			Message: fmt.Sprintf("cannot relabel the old first-boot data: the contents of %s changed after approval; approve the task again", diskName(c)),
			Details: fmt.Sprintf("approved: %s; found: %s", mustJSON(want.Contents), mustJSON(now)),
		}
	}
	return nil
}
