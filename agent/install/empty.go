package install

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/lpmos/lpmos/agent/erase"
	"github.com/lpmos/lpmos/agent/wire"
)

// emptied is a disk that the plan wipes.
type emptied struct {
	erase.Disk
	cand  Candidate
	claim Device // nil if it cannot be opened

	otherClaims []Device
}

// eraseOnly carries out a plan that installs nothing.
func (in *installer) eraseOnly(ctx context.Context) error {
	in.meter.stage(wire.StageErasing, "checking the disks")
	if err := in.checkPlan(); err != nil {
		return err
	}
	if err := in.checkEmptied(); err != nil {
		return err
	}
	if err := in.begin(); err != nil {
		return err
	}
	return in.empty(ctx, in.meter.report)
}

func (in *installer) empty(ctx context.Context, report func(wire.Progress)) error {
	return in.erase(ctx, in.emptiedDisks(), report)
}

func (in *installer) erase(ctx context.Context, disks []erase.Disk, report func(wire.Progress)) error {
	return erase.Run(ctx, erase.Options{
		TaskID: in.Grant.TaskID, Disks: disks, Report: report, Logf: in.logf, Now: in.Now, Tick: in.EraseTick,
	})
}

func (in *installer) emptiedDisks() (disks []erase.Disk) {
	for _, e := range in.emptied {
		disks = append(disks, e.Disk)
	}
	return disks
}

// emptyBeside wipes the other disks in the background while the image is written. Call wait to get the result, or stop to
// abort the wipe.
func (in *installer) emptyBeside(ctx context.Context) (wait func() error, stop func()) {
	if len(in.emptied) == 0 {
		return func() error { return nil }, func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	var result error
	go func() {
		defer close(done)
		result = in.empty(ctx, in.meter.erased)
	}()
	wait = func() error {
		in.meter.awaitErase()
		<-done
		return result
	}
	stop = func() {
		cancel()
		<-done
	}
	return wait, stop
}

// confirmEmptied is for an install that has finished before the machine could report it. The node still
// needs the result of each other disk.
func (in *installer) confirmEmptied(ctx context.Context) error {
	if !slices.ContainsFunc(in.plan.AlsoErase, func(d wire.PlanDisk) bool { return d.Emptied }) {
		return ErrInstalled
	}
	in.begun = true
	if err := in.checkEmptied(); err != nil {
		return err
	}
	if err := in.begin(); err != nil {
		return err
	}
	if err := in.empty(ctx, in.meter.erased); err != nil {
		return err
	}
	return ErrInstalled
}

// checkEmptied claims the disks that are to be wiped, and checks that they match the plan. It writes nothing.
func (in *installer) checkEmptied() error {
	wanted := slices.DeleteFunc(in.plan.Disks(), func(d wire.PlanDisk) bool { return !d.Emptied })
	if len(wanted) == 0 {
		return nil
	}
	disks, err := in.listDisks()
	if err != nil {
		return err
	}
	for _, want := range wanted {
		paths, err := Find(disks, want.DiskID)
		if err != nil {
			return err
		}
		if err := in.claimEmptied(want, paths); err != nil {
			return err
		}
	}
	// The claims pin the names, so this second look is final.
	disks, err = in.listDisks()
	if err != nil {
		return err
	}
	for _, e := range in.emptied {
		if err := e.lookAgain(disks); err != nil {
			return err
		}
		in.begun = in.begun || (e.Broken == nil && e.Marked(in.Grant.TaskID))
	}
	for _, e := range in.emptied {
		if err := in.checkEmptiedContents(e); err != nil {
			return err
		}
		in.openDrive(e)
	}
	return in.checkReach()
}

// openDrive prepares a disk that is to erase itself.
func (in *installer) openDrive(e *emptied) {
	if e.Broken != nil || in.Drive == nil || !erase.NeedsDrive(e.Plan.Command) {
		return
	}
	drive, err := in.Drive(e.cand)
	if err != nil && e.Plan.Fallback != "" {
		in.logf("%s: cannot send %s: %v", e.Name, e.Plan.Command, err)
		return
	}
	if err != nil {
		e.Broken = fmt.Errorf("cannot send %s (%w); retry the task to get a new plan", e.Plan.Command, err)
		return
	}
	e.Drive = drive
	if dev, ok := e.claim.(interface{ Rescan() error }); ok {
		e.Rescan = dev.Rescan
	}
}

// checkReach makes sure that no command takes a namespace that was not approved.
func (in *installer) checkReach() error {
	var detached []wire.DetachedNamespace
	if in.plan.Erasure != nil {
		detached = in.plan.Erasure.Detached
	}
	if err := erase.CheckReach(in.emptiedDisks(), detached); err != nil {
		return fail(wire.CodePlanMismatch, nil, "%v; retry the task to get a new plan", err)
	}
	return nil
}

// claimEmptied opens a disk. In a plan that only erases, one that is broken does not keep the others
// from being erased.
func (in *installer) claimEmptied(want wire.PlanDisk, paths []Candidate) error {
	e := &emptied{Disk: erase.Disk{Plan: want}}
	for _, before := range in.Grant.Erased {
		if before.Disk == want.DiskID && want.Allows(before.Command) {
			e.Before = before
		}
	}
	var err error
	e.cand, e.claim, err = in.openAnyPath(paths)
	e.Name, e.Device = diskName(e.cand), e.claim
	if err != nil {
		var failed *wire.TaskError
		if in.plan.Installs() || !errors.As(err, &failed) || failed.Code != wire.CodeDiskError {
			return err
		}
		e.Broken = errors.New(brokenBecause(e.cand, failed))
	}
	for _, other := range paths {
		if other.Path != e.cand.Path {
			in.claimOtherPath(e, other)
		}
	}
	in.emptied = append(in.emptied, e)
	return nil
}

// claimOtherPath opens what is taken for another path to the disk, if that works.
func (in *installer) claimOtherPath(e *emptied, c Candidate) {
	dev, err := in.Open(c)
	if err == nil {
		e.OtherPaths, e.otherClaims = append(e.OtherPaths, dev), append(e.otherClaims, dev)
	}
}

func brokenBecause(c Candidate, failed *wire.TaskError) string {
	if c.ReadOnly {
		return "the disk is write-protected; disable write protection and retry, or destroy the disk"
	}
	return "cannot open the disk (" + failed.Details + "); check its cable and retry, or destroy the disk"
}

// openAnyPath opens a disk through a readable path if there is one, and otherwise through an unreadable path. A disk
// rejects every read during a sanitize operation, and an overwrite may repair a bad first sector.
func (in *installer) openAnyPath(paths []Candidate) (Candidate, Device, error) {
	c := paths[0]
	for _, other := range paths[1:] {
		if !in.readable(c) {
			c = other
		}
	}
	if err := usable(c); err != nil {
		return c, nil, err
	}
	dev, err := in.Open(c)
	if err != nil {
		return c, nil, openFailed(c, err)
	}
	return c, dev, nil
}

func (in *installer) readable(c Candidate) bool {
	if usable(c) != nil {
		return false
	}
	dev, err := in.Open(c)
	if err != nil {
		return false
	}
	defer func() { _ = dev.Close() }()
	_, err = isZero(dev, 0, int64(dev.Sector()))
	return err == nil
}

// lookAgain makes sure that the disk that was claimed is the approved one.
func (e *emptied) lookAgain(disks []Candidate) error {
	paths, err := Find(disks, e.Plan.DiskID)
	if err != nil {
		return err
	}
	at := slices.IndexFunc(paths, func(c Candidate) bool { return c.Path == e.cand.Path })
	if at < 0 || !e.hasItsSize() {
		return fail(wire.CodePlanMismatch, nil, "the attached disks changed while checking %s", e.Name)
	}
	e.cand = paths[at]
	return nil
}

// hasItsSize accepts the size 0, which a kernel gives a disk that it has found in the middle of a sanitize.
func (e *emptied) hasItsSize() bool {
	if e.Broken != nil {
		return true
	}
	size := uint64(e.Device.Size())
	return size == e.Plan.SizeBytes || (size == 0 && e.Plan.Command.Method() == wire.ErasePurge)
}

// checkEmptiedContents compares what is on the disk with the plan. Once this approval has been at work,
// it may differ as an erase leaves it.
func (in *installer) checkEmptiedContents(e *emptied) error {
	if e.Broken != nil {
		return nil
	}
	now, err := in.Inspect(e.cand)
	if err != nil {
		return fail(wire.CodeDiskError, err, "cannot read %s", e.Name)
	}
	asApproved := sameContents(now, e.Plan.Contents) && !e.Damaged()
	if asApproved || (in.begun && e.LeftByErase(in.Grant.TaskID, now)) {
		return nil
	}
	return contentsChanged(e.cand, e.Plan.Contents, now)
}

func (in *installer) releaseEmptied() {
	for _, e := range in.emptied {
		if e.claim != nil {
			_ = e.claim.Close()
		}
		for _, dev := range e.otherClaims {
			_ = dev.Close()
		}
		if e.Drive != nil {
			_ = e.Drive.Close()
		}
	}
}
