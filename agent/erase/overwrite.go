package erase

import (
	"context"
	"fmt"

	"github.com/lpmos/lpmos/agent/wire"
)

const (
	// flushTicks is how many ticks pass between two flushes: the work that a power cut may cost.
	flushTicks = 5
	// mostBadWrites is where a disk counts as dead. Up to then, as much of its data as possible is destroyed.
	mostBadWrites = 16
)

// overwrite writes zeros to every sector. The first block comes last. Until then its marker keeps a
// disk that is half erased from looking blank.
func (j *job) overwrite(ctx context.Context) error {
	m := j.scattered()
	if j.Before.State == wire.EraseDone && j.verify(m, true) == nil {
		j.flushed(j.Device.Size())
		return nil
	}
	from := j.resumeAt(m)
	if from > 0 {
		j.opt.Logf("resuming the overwrite of %s at byte %d", j.Name, from)
		j.row.enter(wire.EraseRunning, len(m.places))
		j.flushed(from)
	} else if err := j.plant(ctx, m); err != nil {
		return err
	}
	if err := j.zeroFrom(ctx, max(from, blockBytes)); err != nil {
		return err
	}
	if err := j.zero(span{0, blockBytes}); err != nil {
		return err
	}
	if err := j.flush(); err != nil {
		return err
	}
	j.flushed(j.Device.Size())
	return j.verify(m, true)
}

// resumeAt returns where an earlier boot has safely come, if the disk confirms it, and else 0.
func (j *job) resumeAt(m markers) int64 {
	underWay := j.Before.State == wire.EraseRunning || j.Before.State == wire.EraseVerifying
	if !underWay || j.Before.FlushedBytes > uint64(j.Device.Size()) {
		return 0
	}
	from := int64(j.Before.FlushedBytes) / blockBytes * blockBytes
	behind := markers{seed: m.seed}
	for _, place := range m.places[1:] {
		if place+blockBytes <= from {
			behind.places = append(behind.places, place)
		}
	}
	if _, nonzero, err := j.countLeft(behind); err != nil || nonzero > 0 {
		return 0
	}
	return from
}

// zeroFrom writes zeros up to the disk's end, and steps over what cannot be written.
func (j *job) zeroFrom(ctx context.Context, at int64) error {
	size := j.Device.Size()
	lastFlush := j.opt.Now()
	var firstBad error
	bad := 0
	j.row.advance(float64(at) / float64(size))
	for at < size && bad < mostBadWrites {
		if ctx.Err() != nil {
			return fmt.Errorf("was not erased: the task was stopped, and the data after byte %d (%d%%) remains", at, 100-at*100/size)
		}
		end := nextStop(at, size)
		if err := j.zero(span{at, end}); err != nil {
			bad++
			if firstBad == nil {
				firstBad = err
			}
		}
		at = end
		j.row.advance(float64(at) / float64(size))
		// A later boot must not continue behind a place that still holds data.
		if firstBad == nil && j.opt.Now().Sub(lastFlush) >= flushTicks*j.opt.Tick {
			if err := j.flush(); err != nil {
				return err
			}
			j.flushed(at)
			lastFlush = j.opt.Now()
		}
	}
	if firstBad != nil {
		_ = j.flush() // the disk has failed already
		return fmt.Errorf("may still hold up to %d bytes of data: it %w", min(size, int64(bad)*writeBytes+size-at), firstBad)
	}
	return nil
}

// nextStop is where the write that begins at a place ends. The sectors after the last whole block get a
// write of their own, since they cannot bypass the page cache.
func nextStop(at, size int64) int64 {
	whole := size / blockBytes * blockBytes
	if at >= whole {
		return size
	}
	return min(at/writeBytes*writeBytes+writeBytes, whole)
}

func (j *job) flushed(bytes int64) {
	j.row.change(func(e *wire.DiskErasure) { e.FlushedBytes = uint64(bytes) })
}
