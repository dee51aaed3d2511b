package erase

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

const (
	// remarkable is how long a disk has to stand still before that is reported.
	remarkable = 10 * time.Minute
	// estimateAfter is how long a disk is watched before its speed is believed.
	estimateAfter = 2 * time.Second
)

// board keeps the progress of all disks and reports it.
type board struct {
	report func(wire.Progress)
	now    func() time.Time

	mu    sync.Mutex
	disks []wire.DiskErasure
	paces []pace
}

// pace holds the progress samples from which a disk's remaining time is estimated.
type pace struct {
	since      time.Time // when the command was first seen at work; zero before
	first, now float64   // the part that was done then, and is now
	moved      time.Time // when anything last changed
}

func newBoard(opt Options) *board {
	b := &board{report: opt.Report, now: opt.Now}
	for _, d := range opt.Disks {
		// What is reported replaces what the cluster knows, and the power may go again at once.
		e := d.Before
		if e.State == "" || e.State == wire.EraseFailed {
			e = wire.DiskErasure{State: wire.EraseMarking}
		}
		e.Disk, e.Command = d.Plan.DiskID, d.Plan.Command
		if d.fellBack() {
			e.Command, e.Status = d.Plan.Fallback, d.Before.Status
		}
		b.disks = append(b.disks, e)
		b.paces = append(b.paces, pace{moved: b.now()})
	}
	return b
}

// keepReporting reports now and at every tick, even if nothing moves: that is how the node learns of a
// disk that stands still, and the agent of a cancelled task. stop makes the last report.
func (b *board) keepReporting(tick time.Duration) (stop func()) {
	b.send()
	quit, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		ticker := time.NewTicker(tick)
		defer ticker.Stop()
		for {
			select {
			case <-ticker.C:
				b.send()
			case <-quit:
				b.send()
				return
			}
		}
	}()
	return func() {
		close(quit)
		<-done
	}
}

func (b *board) send() {
	if b.report == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	now := b.now()
	var done, all float64
	for i := range b.disks {
		d := &b.disks[i]
		d.SecondsLeft, d.StillSeconds = 0, 0
		if !final(d.State) {
			d.SecondsLeft, d.StillSeconds = b.paces[i].estimate(now)
		}
		done += d.Percentage * float64(d.Disk.SizeBytes)
		all += float64(d.Disk.SizeBytes)
	}
	p := wire.Progress{Stage: wire.StageErasing, Percentage: done / max(all, 1), Message: summary(b.disks), Disks: slices.Clone(b.disks)}
	if !slices.ContainsFunc(b.disks, func(d wire.DiskErasure) bool { return d.State != wire.EraseDone }) {
		p.Percentage = 100 // whatever the rounding
	}
	b.report(p)
}

func (b *board) results() []wire.DiskErasure {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.disks)
}

func final(s wire.EraseState) bool {
	return s == wire.EraseDone || s == wire.EraseFailed || s == wire.EraseKeptData
}

// estimate returns the seconds that are left or, in their place, those that the disk has stood still.
func (p pace) estimate(now time.Time) (left, still int64) {
	if idle := now.Sub(p.moved); idle >= remarkable {
		return 0, int64(idle.Seconds())
	}
	watched := now.Sub(p.since)
	if p.now <= p.first || watched < estimateAfter {
		return 0, 0
	}
	return 1 + int64(watched.Seconds()*(1-p.now)/(p.now-p.first)), 0
}

// summary says in a sentence how the disks stand.
func summary(disks []wire.DiskErasure) string {
	var done, failed int
	var left int64
	stuck := ""
	for _, d := range disks {
		switch {
		case d.State == wire.EraseDone:
			done++
		case final(d.State):
			failed++
		case d.StillSeconds > 0:
			stuck = fmt.Sprintf("; disk %s stuck at %.0f%% for %s", d.Disk, d.Percentage, roughly(d.StillSeconds))
		}
		left = max(left, d.SecondsLeft)
	}
	text := fmt.Sprintf("%d of %d disks erased", done, len(disks))
	if len(disks) == 1 {
		text = fmt.Sprintf("%d of 1 disk erased", done)
	}
	if failed > 0 {
		text += fmt.Sprintf(", %d failed", failed)
	}
	if stuck == "" && left > 0 {
		text += ", about " + roughly(left) + " left"
	}
	return text + stuck
}

func roughly(seconds int64) string {
	switch {
	case seconds < 120:
		return fmt.Sprintf("%d s", seconds)
	case seconds < 2*3600:
		return fmt.Sprintf("%d min", seconds/60)
	case seconds < 48*3600:
		return fmt.Sprintf("%d h", seconds/3600)
	}
	return fmt.Sprintf("%d days", seconds/(24*3600))
}

// row is one disk's line on the board.
type row struct {
	board *board
	index int
}

func (b *board) row(index int) row { return row{b, index} }

func (r row) update(f func(e *wire.DiskErasure, p *pace, now time.Time)) {
	r.board.mu.Lock()
	defer r.board.mu.Unlock()
	f(&r.board.disks[r.index], &r.board.paces[r.index], r.board.now())
}

func (r row) change(f func(*wire.DiskErasure)) {
	r.update(func(e *wire.DiskErasure, _ *pace, _ time.Time) { f(e) })
}

// command is the one that is carried out: the plan's, or its fallback.
func (r row) command() (c wire.EraseCommand) {
	r.change(func(e *wire.DiskErasure) { c = e.Command })
	return c
}

// restart forgets all that was done to the disk, but not the answer that has led to a fallback.
func (r row) restart() {
	r.update(func(e *wire.DiskErasure, p *pace, now time.Time) {
		*e = wire.DiskErasure{Disk: e.Disk, Command: e.Command, State: wire.EraseMarking, Status: e.Status}
		*p = pace{moved: now}
	})
}

// enter begins a state after the markers were planted, and reports it at once.
func (r row) enter(state wire.EraseState, markers int) {
	r.update(func(e *wire.DiskErasure, p *pace, now time.Time) {
		// A disk that is done stays so while a later boot verifies it again.
		if e.State != wire.EraseDone {
			e.State = state
		}
		e.Markers = markers
		*p = pace{moved: now}
	})
	r.board.send()
}

// advance notes the part of the command, from 0 to 1, that is done. Only a verified disk is at 100 %.
func (r row) advance(part float64) {
	r.update(func(e *wire.DiskErasure, p *pace, now time.Time) {
		if p.since.IsZero() {
			p.since, p.first, p.now = now, part, part
		}
		if part != p.now {
			p.now, p.moved = part, now
		}
		e.Percentage = min(100*part, 99)
	})
}

func (r row) end(state wire.EraseState, problem string) {
	r.change(func(e *wire.DiskErasure) {
		e.State, e.Problem = state, problem
		if state == wire.EraseDone {
			e.Percentage = 100
		}
	})
	r.board.send()
}
