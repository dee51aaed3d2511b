package install

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/erase"
	"github.com/lpmos/lpmos/agent/wire"
)

// check makes sure that everything is as it was approved and that the install
// can succeed. It writes nothing.
func (in *installer) check(ctx context.Context) error {
	if err := in.checkPlan(); err != nil {
		return err
	}
	if err := in.listTargets(); err != nil {
		return err
	}
	if err := in.checkCleared(); err != nil {
		return err
	}
	if err := in.checkTargets(); err != nil {
		return err
	}
	if err := in.planData(); err != nil {
		return err
	}
	if err := in.checkEmptied(); err != nil {
		return err
	}
	if err := in.checkOldSeeds(); err != nil {
		return err
	}
	if err := in.checkImage(ctx); err != nil {
		return err
	}
	if err := in.checkEdited(ctx); err != nil {
		return err
	}
	for _, t := range in.targets {
		t.journal = journal{Marker: marker(in.Grant), PlanHash: in.Grant.PlanHash, HostKey: in.hostKey.public}
	}
	if _, err := in.journal.encode(); err != nil {
		return fail(wire.CodeInternal, err, "cannot record the approval in the install journal")
	}
	return nil
}

// checkPlan makes sure that the plan is the approved one, and one that this agent can carry out.
func (in *installer) checkPlan() error {
	if in.Grant.PlanHash != in.plan.Hash() {
		return fail(wire.CodePlanMismatch, nil, "the received plan does not match the approved plan")
	}
	var seen []wire.DiskID
	for _, d := range in.plan.Disks() {
		switch {
		case !d.Emptied && !in.plan.Installs():
			return fail(wire.CodePlanMismatch, nil, "this agent does not support the planned use of disk %s; network boot the machine again", d)
		case d.Emptied && !erase.Knows(d.Command):
			return fail(wire.CodePlanMismatch, nil, "this agent does not support erasing disk %s with %q; network boot the machine again", d, d.Command)
		case slices.Contains(seen, d.DiskID):
			return fail(wire.CodePlanMismatch, nil, "the plan lists disk %s twice; create a new plan", d)
		}
		seen = append(seen, d.DiskID)
	}
	for _, kept := range in.keptDisks() {
		if slices.Contains(seen, kept.data.Disk) {
			return fail(wire.CodePlanMismatch, nil, "the plan both keeps and erases disk %s; create a new plan", kept.data.Disk)
		}
	}
	return nil
}

func (in *installer) listDisks() ([]Candidate, error) {
	disks, err := in.Disks()
	if err != nil {
		return nil, fail(wire.CodeInternal, err, "failed to list disks")
	}
	return disks, nil
}

// openDisks finds the approved disks and claims them, so that they cannot change between being checked and being
// written. It returns how many precede the first that is refused. The caller closes them all, also after an error.
func (in *installer) openDisks(targets []*target) (int, error) {
	claimed, claimErr := in.withPaths(targets, in.claim)
	// A disk may have been swapped between listing and claiming it. The claim pins the name, so this
	// second check is final.
	confirmed, err := in.withPaths(targets[:claimed], (*target).confirmClaim)
	return confirmed, cmp.Or(err, claimErr)
}

// withPaths calls step with the current paths of each target until one fails, and returns how many succeeded.
// It lists the disks only once, because a listing reads from every disk.
func (in *installer) withPaths(targets []*target, step func(*target, []Candidate) error) (int, error) {
	if len(targets) == 0 {
		return 0, nil
	}
	disks, err := in.listDisks()
	if err != nil {
		return 0, err
	}
	for i, t := range targets {
		paths, err := Find(disks, t.approved.DiskID)
		if err != nil {
			return i, err
		}
		if err := step(t, paths); err != nil {
			return i, err
		}
	}
	return len(targets), nil
}

// confirmClaim checks that the claimed device is among the approved disk's paths.
func (t *target) confirmClaim(paths []Candidate) error {
	at := slices.IndexFunc(paths, func(c Candidate) bool { return c.Path == t.cand.Path })
	if at < 0 {
		return fail(wire.CodePlanMismatch, nil, "the disks changed during the check: %s is now %s, but was %s", describe(paths[0].ID()), paths[0].Path, t.cand.Path)
	}
	t.cand = paths[at]
	if size := t.disk.Size(); uint64(size) != t.approved.SizeBytes {
		return fail(wire.CodePlanMismatch, nil, "size mismatch: the approved disk is %d bytes, but %s is %d bytes", t.approved.SizeBytes, diskName(t.cand), size)
	}
	if t.disk.Size() < reserveBytes {
		return fail(wire.CodeDiskTooSmall, nil, "%s is too small (%d bytes)", diskName(t.cand), t.disk.Size())
	}
	return nil
}

// checkImage gets the manifest and the first chunk, and works out all that will
// be put beside the image.
func (in *installer) checkImage(ctx context.Context) error {
	digest := in.plan.Image.Digest
	man, err := retry(ctx, in, "manifest", func() (wire.Manifest, error) { return in.Source.Manifest(ctx, digest) })
	if err != nil {
		return err
	}
	in.man = man
	if err := man.Validate(); err != nil {
		return fail(wire.CodeImageError, err, "invalid image manifest")
	}
	switch {
	case man.Digest() != digest:
		return fail(wire.CodeImageError, nil, "the manifest does not match the approved image %s", digest)
	case man.SizeBytes != in.plan.Image.SizeBytes:
		return fail(wire.CodePlanMismatch, nil, "size mismatch: the approved image is %d bytes, but its manifest lists %d bytes", in.plan.Image.SizeBytes, man.SizeBytes)
	case man.Chunks[0] == "":
		return fail(wire.CodeImageError, nil, "not a disk image: the first %d bytes are all zeros", man.ChunkLen(0))
	}
	for _, t := range in.copies {
		switch disk := t.disk; {
		case disk.Sector() != man.SectorBytes:
			return fail(wire.CodeImageError, nil, "%s has %d-byte sectors, but the image requires %d-byte sectors and would not boot", diskName(t.cand), disk.Sector(), man.SectorBytes)
		case uint64(disk.Size()) < man.SizeBytes+reserveBytes:
			return fail(wire.CodeDiskTooSmall, nil, "the image and its first-boot data require %d bytes, but %s has only %d", man.SizeBytes+reserveBytes, diskName(t.cand), disk.Size())
		}
	}

	in.cache = in.Source.Cache()
	in.fetch = &fetcher{
		src: in.Source, task: in.Grant.TaskID, image: digest, man: man,
		cache: in.cache, stall: in.StallTimeout, after: in.after,
		meter: in.meter, buffers: in.buffers, logf: in.logf, alone: in.OwnProcess,
	}
	in.fetch.start(ctx)
	first, err := in.fetch.one(ctx, 0)
	if err != nil {
		return err
	}
	in.early = &chunkReader{ctx: ctx, in: in, have: map[int][]byte{0: first}}
	for _, t := range in.copies {
		if err := in.planBoot(t, first, in.early); err != nil {
			return err
		}
	}
	for _, n := range in.table.Notes {
		in.logf("%s", n)
	}
	if err := in.planEncryption(); err != nil {
		return err
	}
	if in.mirrored() {
		return in.planMirror(in.early)
	}
	return nil
}

// planBoot makes the partition table and the seed. end reads the image after its first
// chunk.
func (in *installer) planBoot(t *target, first []byte, end io.ReaderAt) error {
	var err error
	t.table, err = planTable(first, tableSpec{
		size: t.disk.Size(), sector: t.disk.Sector(), image: int64(in.man.SizeBytes),
		layout: in.plan.Layout, marker: marker(in.Grant), end: end,
	})
	var final *wire.TaskError
	switch {
	case err == nil:
	case errors.As(err, &final), errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return err // of the source
	case errors.Is(err, disk.ErrFull):
		return fail(wire.CodeBootSetup, err, "the partition table has no room for the first-boot data")
	default:
		return fail(wire.CodeImageError, err, "cannot make the image bootable on %s", diskName(t.cand))
	}
	if in.plan.Layout.NoSeed || in.plan.Encryption != nil { // see encryptSeed
		return nil
	}
	t.seed, err = seedVolume(in.Grant, in.seedFiles(), seedBytes, t.table.seedOff, t.disk.Sector())
	if err != nil {
		return fail(wire.CodeBootSetup, err, "failed to create the first-boot data partition")
	}
	return nil
}
