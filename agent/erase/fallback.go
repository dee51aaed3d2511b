package erase

import (
	"context"
	"errors"
	"sync"

	"github.com/lpmos/lpmos/agent/wire"
)

// What a disk advertises is not what it does. If it does not carry out its own command, it is overwritten,
// provided that the plan says so. A disk that has lied, or that is locked, gets no such second way.

// useOverwrite is the fix to suggest when a disk's built-in erase command does not work.
const useOverwrite = "overwrite it (lpmos erase --command overwrite)"

// refusedError says that a disk has not carried out its own command.
type refusedError struct {
	error
	status string // its answer, or why it was not asked
}

// errFellBack means that an earlier boot has given up on the command.
var errFellBack = errors.New("fell back to overwriting")

func (d Disk) hasFallback() bool { return d.Plan.Fallback == wire.CommandOverwrite }

// fellBack reports whether an earlier boot has begun the fallback.
func (d Disk) fellBack() bool { return d.hasFallback() && d.Before.Command == d.Plan.Fallback }

// fallsBack reports whether the command's error leads to the overwrite, and which answer the disks have given.
func (c *command) fallsBack(ctx context.Context, err error) (status string, yes bool) {
	var refused *refusedError
	if errors.As(err, &refused) {
		status = refused.status
	} else if !errors.Is(err, errFellBack) {
		return "", false
	}
	for _, j := range c.jobs {
		// During a sanitize, and after one that has failed, a disk takes no writes either.
		if !j.hasFallback() || (refused != nil && (ctx.Err() != nil || !j.readable())) {
			return "", false
		}
		if j.fellBack() {
			status = j.Before.Status
		}
	}
	return status, true
}

// fallBack overwrites the command's disks, each by itself.
func (c *command) fallBack(ctx context.Context, status string) {
	for _, j := range c.jobs {
		j.turnToFallback(status)
	}
	var running sync.WaitGroup
	for _, j := range c.jobs {
		running.Go(func() { j.finish(j.overwrite(ctx)) })
	}
	running.Wait()
}

// turnToFallback forgets how far the disk's own command has come, and keeps the answer that has ended it.
func (j *job) turnToFallback(status string) {
	if j.fellBack() {
		return
	}
	j.opt.Logf("%s failed to run %s (%s); falling back to overwriting, as the plan allows", j.Name, j.Plan.Command, status)
	j.Before = wire.DiskErasure{}
	j.row.restart()
	j.row.change(func(e *wire.DiskErasure) { e.Command, e.Status = j.Plan.Fallback, status })
}
