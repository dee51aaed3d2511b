package erase

import (
	"context"
	"errors"

	"github.com/lpmos/lpmos/agent/wire"
)

// After a block or cryptographic erase, a disk may refuse to read each sector until it is written (SBC-3, fields
// WABEREQ and WACEREQ). Disks with protection information do so without announcing it, so only the reads count.

// verifyCommand checks the markers after a format or a sanitize, and leaves a disk that can be read.
func (j *job) verifyCommand(ctx context.Context) error {
	m := j.scattered()
	unread := j.verify(m, false)
	if !errors.As(unread, new(mediumError)) || j.Plan.Command == wire.CommandSanitizeOverwrite {
		return unread
	}
	// Markers that cannot be read prove nothing, unless a block that has been written since can be.
	first := span{0, blockBytes}
	if j.zero(first) != nil || j.flush() != nil || j.checkZero(first) != nil {
		return unread
	}
	// The zeros will cover the markers, so this is the last chance to catch a disk that has kept them.
	if err := j.judge(m, j.countReadable(ctx, m)); err != nil {
		return err
	}
	j.opt.Logf("%s is unreadable after %s until it is rewritten; filling the disk with zeros", j.Name, j.Plan.Command)
	err := j.zeroFrom(ctx, j.resumeAt(m))
	if ctx.Err() != nil {
		return errors.New("was not verified: the task was stopped, and the disk is unreadable until it is fully rewritten; retry the task")
	}
	if err != nil {
		return err
	}
	if err := j.flush(); err != nil {
		return err
	}
	return j.verify(m, true)
}

// countReadable counts the markers that can still be read.
func (j *job) countReadable(ctx context.Context, m markers) (left int) {
	block := aligned(blockBytes, blockBytes)
	for _, place := range m.places {
		if ctx.Err() != nil {
			break
		}
		if _, err := j.Device.ReadAt(block, place); err == nil && m.remains(block, place) {
			left++
		}
	}
	return left
}
