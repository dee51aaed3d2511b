package erase

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

const (
	// startTicks is how long a disk may take to show that a sanitize has begun. Until then, "done" may be
	// about an earlier one.
	startTicks = 5
	// silentTicks is how long a disk may fail to answer, as during a reset of its controller.
	silentTicks = 120
)

// command is a format or a sanitize. It is issued once for all the disks that it erases: one, or the
// namespaces of a device. They succeed or fail together.
type command struct {
	jobs  []*job
	name  wire.EraseCommand
	drive *Drive
	opt   Options
}

func (c *command) run(ctx context.Context) {
	err := c.erase(ctx)
	if status, yes := c.fallsBack(ctx, err); yes {
		c.fallBack(ctx, status)
		return
	}
	for _, j := range c.jobs {
		j.finish(err)
	}
}

func (c *command) erase(ctx context.Context) error {
	for _, j := range c.jobs {
		if j.Before.State == wire.EraseKeptData {
			return j.keptBefore()
		}
	}
	if slices.ContainsFunc(c.jobs, (*job).fellBack) {
		return errFellBack
	}
	last, err := c.settle(ctx)
	if err != nil {
		return err
	}
	if c.wasDoneBefore(last) && c.verify(ctx) == nil {
		return c.each((*job).blankEnds)
	}
	for _, j := range c.jobs {
		j.Before = wire.DiskErasure{} // it starts over
	}
	if err := c.checkOffer(); err != nil {
		return err
	}
	// After a sanitize has failed, a disk takes no markers until another one has succeeded.
	if last.state == sanitizeFailed && !c.jobs[0].readable() {
		c.opt.Logf("an earlier sanitize of %s failed; repeating it so that verification markers can be written", c.jobs[0].Name)
		if err := c.issue(ctx); err != nil {
			return err
		}
	}
	if err := c.each((*job).regainSize); err != nil {
		return err
	}
	if err := c.each(func(j *job) error { return j.plant(ctx, j.scattered()) }); err != nil {
		return err
	}
	if err := c.issue(ctx); err != nil {
		return err
	}
	if err := c.verify(ctx); err != nil {
		return err
	}
	return c.each((*job).blankEnds)
}

func (c *command) each(do func(*job) error) error {
	for _, j := range c.jobs {
		if err := do(j); err != nil {
			return err
		}
	}
	return nil
}

// settle waits for a sanitize that runs already, whoever has started it, and returns how the last has ended.
func (c *command) settle(ctx context.Context) (sanitizeStatus, error) {
	if !isSanitize(c.name) || !slices.Contains(c.drive.Offer.Commands, c.name) {
		return sanitizeStatus{}, nil
	}
	return c.follow(ctx, 0)
}

// wasDoneBefore reports whether an earlier boot has planted the markers and the command has ended well
// since. The markers still have to be gone: the power may have gone just before the command was issued.
func (c *command) wasDoneBefore(last sanitizeStatus) bool {
	for _, j := range c.jobs {
		ended := j.Before.State == wire.EraseVerifying || j.Before.State == wire.EraseDone
		endedSince := j.Before.State == wire.EraseRunning && last.state == sanitizeDone
		if !ended && !endedSince {
			return false
		}
	}
	return true
}

func (c *command) checkOffer() error {
	switch offer := c.drive.Offer; {
	case offer.TCG:
		return errors.New("was not erased: it is a locked self-encrypting drive (TCG); unlock it or revert it with the PSID on its label, then retry")
	case offer.Locked:
		return errors.New("was not erased: it is locked with a password; unlock it and retry, or destroy the disk")
	case offer.Frozen && isSanitize(c.name):
		err := errors.New("was not erased: sanitize is frozen by the firmware; disable the freeze lock in the firmware setup or reseat the disk, then retry")
		return &refusedError{err, "frozen by the firmware"}
	case !slices.Contains(offer.Commands, c.name):
		return &refusedError{fmt.Errorf("was not erased: it no longer supports %s; retry the task to get a new plan", c.name), "no longer offered"}
	}
	return nil
}

// issue gives the command, and returns when the disk says that it is done.
func (c *command) issue(ctx context.Context) error {
	if ctx.Err() != nil {
		return errStopped
	}
	if err := c.drive.start(c.name); err != nil {
		c.noteStatus(err.Error())
		return &refusedError{fmt.Errorf("was not erased: it rejected %s: %w; retry, or %s", c.name, err, useOverwrite), err.Error()}
	}
	if !isSanitize(c.name) {
		c.noteStatus("NVMe status 0x0000")
		return nil
	}
	last, err := c.follow(ctx, startTicks)
	switch {
	case err != nil:
		return err
	case last.state == sanitizeFailed:
		err = fmt.Errorf("was not erased: sanitize failed (%s), and the disk may be unusable until a sanitize succeeds; retry, or destroy the disk", last.raw)
		return &refusedError{err, "failed: " + last.raw}
	case last.state == sanitizeNever:
		err = fmt.Errorf("was not erased: it accepted the sanitize command but never started it (%s); %s, or destroy the disk", last.raw, useOverwrite)
		return &refusedError{err, "never begun: " + last.raw}
	}
	return nil
}

// follow polls the disk until no sanitize operation is running, however long that takes. The patience argument is the
// number of ticks to wait for an operation to appear in the disk's status.
func (c *command) follow(ctx context.Context, patience int) (sanitizeStatus, error) {
	ticker := time.NewTicker(c.opt.Tick)
	defer ticker.Stop()
	silent := 0
	for {
		status, err := c.drive.status()
		if err == nil {
			silent = 0
			c.noteStatus(status.raw)
		}
		switch {
		case err != nil && silent == silentTicks:
			problem := fmt.Errorf("does not report its sanitize status (%w); check its cable and retry, or %s", err, useOverwrite)
			return status, &refusedError{problem, "no status: " + err.Error()}
		case err != nil:
			silent++
		case status.state == sanitizeRunning:
			patience = 0
			for _, j := range c.jobs {
				j.row.advance(status.part)
			}
		case patience == 0:
			return status, nil
		default:
			patience--
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return status, errors.New("was not verified: the task was stopped, but a sanitize cannot be aborted; the disk is unusable until the sanitize finishes")
		}
	}
}

func (c *command) noteStatus(raw string) {
	for _, j := range c.jobs {
		j.row.change(func(e *wire.DiskErasure) { e.Status = raw })
	}
}

// verify expects only that the markers have changed: a disk may return anything after such a command.
// It looks at all disks, so that each has its own count.
func (c *command) verify(ctx context.Context) error {
	var first error
	for _, j := range c.jobs {
		err := j.regainSize()
		if err == nil {
			err = j.verifyCommand(ctx)
		}
		if first == nil {
			first = err
		}
	}
	return first
}

func (j *job) readable() bool {
	_, err := j.Device.ReadAt(aligned(blockBytes, blockBytes), 0)
	return err == nil
}

// regainSize is for a disk that was in the middle of a sanitize when the kernel asked for its size.
func (j *job) regainSize() error {
	if j.Device.Size() == 0 && j.Rescan != nil {
		if err := j.Rescan(); err != nil {
			return fmt.Errorf("was not verified: the kernel failed to rescan it after the sanitize (%w); network boot the machine again, then retry", err)
		}
	}
	if size := j.Device.Size(); uint64(size) != j.Plan.SizeBytes {
		return fmt.Errorf("was not verified: its size changed to %d bytes; network boot the machine again, then retry", size)
	}
	return nil
}

// blankEnds makes a disk look empty that returns noise, as after a change of its key. One that reads as
// zeros is not written to, so that it can go on saying that it is untouched since its sanitize.
func (j *job) blankEnds() error {
	size := j.Device.Size()
	ends := []span{{0, min(edgeBytes, size)}, {max(0, size-edgeBytes) / blockBytes * blockBytes, size}}
	for _, s := range ends {
		if j.checkZero(s) == nil {
			continue
		}
		if err := j.zero(s); err != nil {
			return err
		}
		if err := j.flush(); err != nil {
			return err
		}
	}
	return nil
}
