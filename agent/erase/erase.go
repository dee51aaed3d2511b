// Package erase erases disks in parallel. Each disk gets the erase command from its plan, or the plan's fallback.
//
// It trusts no status. It writes markers all over a disk, reads them back, carries out the command, and
// reads them again. Nothing can be kept on a disk that is being erased, so the markers derive from the
// task's id, and the cluster tells a new boot how far the last one came.
//
// The caller has found and claimed the disks, and compared them with the plan.
package erase

import (
	"context"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

// Device is a disk opened for writing. Offsets and lengths are whole logical sectors.
type Device interface {
	io.ReaderAt
	io.WriterAt
	// Sync returns once all writes have reached stable storage.
	Sync() error
	// DropCache discards cached data, so that later reads come from the disk.
	DropCache()
	// Reread has the kernel read the partition table again.
	Reread() error
	Size() int64
}

// Disk is one disk to empty.
type Disk struct {
	Plan   wire.PlanDisk
	Name   string // for sentences: "disk sda (serial 123)"
	Device Device
	// OtherPaths have the disk's WWN too. They are only read.
	OtherPaths []Device
	// Drive is needed for the commands that a disk carries out by itself; without it, only a fallback works. See CheckReach.
	Drive *Drive
	// Rescan has the kernel ask the disk for its size again. It may be nil.
	Rescan func() error
	// Broken says why there is no Device or no Drive. The disk fails, and the others are erased.
	Broken error
	// Before is how far an earlier boot came; zero if that is unknown.
	Before wire.DiskErasure
}

// Options is what an erase needs. TaskID and Disks are required.
type Options struct {
	TaskID string
	Disks  []Disk
	// Report receives progress, from one goroutine at a time, and must not block.
	Report func(wire.Progress)
	// Logf is given lines for the machine's console.
	Logf func(format string, args ...any)
	Now  func() time.Time // time.Now if nil
	// Tick is the time between two reports, and between two questions to a disk; a second if zero.
	Tick time.Duration
}

// Run erases the disks. A failure on one disk does not stop the others. The last report contains every disk's result. The
// error is a *wire.TaskError, or the context's error if the context ended first.
func Run(ctx context.Context, opt Options) error {
	if opt.Now == nil {
		opt.Now = time.Now
	}
	if opt.Tick <= 0 {
		opt.Tick = time.Second
	}
	if opt.Logf == nil {
		opt.Logf = func(string, ...any) {}
	}
	board := newBoard(opt)
	stop := board.keepReporting(opt.Tick)
	zeros := newZeros()
	var running sync.WaitGroup
	var commands []*command
	var jobs []*job
	for i, d := range opt.Disks {
		j := &job{Disk: d, opt: opt, row: board.row(i), zeros: zeros}
		jobs = append(jobs, j)
		if d.Broken == nil && d.Drive != nil && NeedsDrive(d.Plan.Command) {
			commands = withJob(commands, j)
			continue
		}
		running.Go(func() { j.finish(j.run(ctx)) })
	}
	for _, c := range commands {
		running.Go(func() { c.run(ctx) })
	}
	running.Wait()
	stop()
	return outcome(ctx, board.results(), failingDisks(jobs))
}

func failingDisks(jobs []*job) (disks []wire.DiskID) {
	for _, j := range jobs {
		if j.failing {
			disks = append(disks, j.Plan.DiskID)
		}
	}
	return disks
}

// withJob adds a disk to the command that erases it anyway, or else adds a command for it.
func withJob(commands []*command, j *job) []*command {
	for _, c := range commands {
		if c.jobs[0].sharesCommand(j.Disk) {
			c.jobs = append(c.jobs, j)
			return commands
		}
	}
	return append(commands, &command{jobs: []*job{j}, name: j.Plan.Command, drive: j.Drive, opt: j.opt})
}

// outcome is the error for the disks that are not done.
func outcome(ctx context.Context, results []wire.DiskErasure, failing []wire.DiskID) error {
	code := wire.CodeEraseFailed
	var problems []string
	for _, r := range results {
		if r.State == wire.EraseKeptData {
			code = wire.CodeKeptData
		}
		if r.State != wire.EraseDone {
			problems = append(problems, r.Problem)
		}
	}
	switch {
	case len(problems) == 0:
		return nil
	case ctx.Err() != nil:
		return ctx.Err()
	case len(problems) == 1:
		return &wire.TaskError{Code: code, Message: problems[0], Failing: failing}
	}
	return &wire.TaskError{
		Code:    code,
		Message: fmt.Sprintf("failed to erase %d of %d disks: %s", len(problems), len(results), problems[0]),
		Details: strings.Join(problems[1:], ". "),
		Failing: failing,
	}
}
