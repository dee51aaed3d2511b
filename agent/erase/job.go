package erase

import (
	"context"
	"errors"
	"fmt"
	"syscall"

	"github.com/lpmos/lpmos/agent/wire"
)

// job is the work on one disk.
type job struct {
	Disk
	opt   Options
	row   row
	zeros []byte // shared by all jobs, and never written to

	failing bool // it has ended, and the disk is to blame
}

// keptError says that a disk has answered "done" and still holds data.
type keptError struct{ evidence string }

func (e *keptError) Error() string {
	return "reported success, but " + e.evidence + "; do not trust this disk, and destroy it if its data is sensitive"
}

// mediumError says that a write or a read has failed. An erase can also fail on a sound disk, which is locked or frozen.
type mediumError struct{ error }

func (e mediumError) Unwrap() error { return e.error }

// blamesDisk leaves out a volume that is full or write-protected.
func blamesDisk(err error) bool {
	return errors.As(err, new(mediumError)) && !errors.Is(err, syscall.ENOSPC) && !errors.Is(err, syscall.EROFS)
}

// failure is the error of a disk that refused something. It continues a sentence that begins with the disk.
func failure(did string, at int64, cause error) error {
	return mediumError{fmt.Errorf("%s at byte %d (%w); check its cable and retry, or destroy the disk", did, at, cause)}
}

// run does what needs no Drive.
func (j *job) run(ctx context.Context) error {
	switch {
	case j.Broken != nil:
		return fmt.Errorf("was not erased: %w", j.Broken)
	case j.Before.State == wire.EraseKeptData:
		return j.keptBefore()
	case j.Plan.Command == wire.CommandSignatures:
		return j.removeSignatures(ctx)
	case j.Plan.Command == wire.CommandOverwrite:
		return j.overwrite(ctx)
	case j.hasFallback():
		j.turnToFallback("it takes no commands")
		return j.overwrite(ctx)
	}
	return fmt.Errorf("was not erased: it does not support %q, and no fallback was approved; retry the task to get a new plan", j.Plan.Command)
}

func (j *job) scattered() markers { return scattered(j.opt.TaskID, j.Plan.DiskID) }

// keptBefore repeats the verdict of an earlier boot: a power cut does not give a disk that lied another try.
func (j *job) keptBefore() error {
	j.row.change(func(e *wire.DiskErasure) { *e = j.Before })
	return &keptError{fmt.Sprintf("it still contained data (%d of %d markers) before the machine rebooted", j.Before.MarkersLeft, j.Before.Markers)}
}

// finish records how the work has ended.
func (j *job) finish(err error) {
	if j.Device != nil {
		if err := j.Device.Reread(); err != nil {
			j.opt.Logf("the kernel failed to reread the partition table of %s: %v", j.Name, err)
		}
	}
	ran := j.row.command()
	if err == nil {
		j.opt.Logf("erased %s (%s)", j.Name, ran)
		j.row.end(wire.EraseDone, "")
		return
	}
	state := wire.EraseFailed
	var kept *keptError
	if errors.As(err, &kept) {
		state = wire.EraseKeptData
	}
	j.failing = kept != nil || blamesDisk(err)
	problem := j.Name + " " + err.Error()
	if kept != nil && NeedsDrive(ran) {
		problem += ", or " + useOverwrite
	}
	j.opt.Logf("%s", problem)
	j.row.end(state, problem)
}

// errStopped is for a disk whose command had not begun, or had not come far, when the task ended.
var errStopped = errors.New("was not erased: the task was stopped; the data is damaged but may be recoverable")
