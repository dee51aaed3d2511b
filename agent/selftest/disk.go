package selftest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/bits"
	"os"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/lpmos/lpmos/agent/inventory"
	"github.com/lpmos/lpmos/agent/wire"
)

const (
	readSize = 1 << 20
	// stretch is how much is read in one place. It is long enough for a hard disk to spend most of its
	// time reading.
	stretch = 16 << 20
	// stuck is how long a read may take. A hard disk that sleeps needs half of it to spin up.
	stuck = 25 * time.Second
)

type openDisk interface {
	io.ReaderAt
	io.Closer
}

// openDirect bypasses the page cache, which would answer in the disk's place.
func openDirect(name string) (openDisk, error) {
	return os.OpenFile("/dev/"+name, os.O_RDONLY|syscall.O_DIRECT, 0)
}

// reading is the progress of one disk.
type reading struct {
	began    time.Time
	bytes    atomic.Uint64
	answered atomic.Int64 // the last time, as a time.Duration since began
}

// readError is the disk's fault; any other error is not.
type readError struct {
	offset uint64
	err    error
}

func (e *readError) Error() string {
	return fmt.Sprintf("it cannot be read at byte %d (%v)", e.offset, e.err)
}

// tryDisk does not wait for a read that hangs.
func tryDisk(ctx context.Context, d wire.Disk, open func(name string) (openDisk, error)) wire.Trial {
	switch {
	case inventory.Sanitizing(d):
		return wire.Trial{Grade: wire.GradeUnknown, Reason: d.Contents.Unreadable}
	case d.Erasing != nil && d.Erasing.Locked:
		return wire.Trial{Grade: wire.GradeUnknown, Reason: "the disk is locked with a password"}
	case d.Erasing != nil && d.Erasing.Remote:
		return wire.Trial{Grade: wire.GradeUnknown, Reason: "the disk is not local to this machine"}
	}
	r := &reading{began: time.Now()}
	ended := make(chan error, 1)
	go func() { ended <- r.read(ctx, d, open) }()
	var err error
	select {
	case err = <-ended:
	case <-ctx.Done():
	}

	t := wire.Trial{Grade: wire.GradeGood, Bytes: r.bytes.Load()}
	t.BytesPerSecond = perSecond(t.Bytes, r.began)
	silence := time.Since(r.began) - time.Duration(r.answered.Load())
	switch {
	case errors.As(err, new(*readError)):
		t.Grade, t.Reason = wire.GradeBad, err.Error()
	case err != nil:
		t.Grade, t.Reason = wire.GradeUnknown, "the disk could not be tested ("+err.Error()+")"
	case silence >= stuck:
		t.Grade, t.Reason = wire.GradeBad, fmt.Sprintf("it has not answered a read for %.0f s", silence.Seconds())
	case t.Bytes == 0:
		t.Grade, t.Reason = wire.GradeUnknown, endedEarly
	}
	return t
}

// read reads the whole disk, if ctx lasts that long. It stops at the first error, to spare a disk that
// is dying.
func (r *reading) read(ctx context.Context, d wire.Disk, open func(name string) (openDisk, error)) error {
	disk, err := open(d.Name)
	if err != nil {
		return err
	}
	defer func() { _ = disk.Close() }()
	buffer, err := allocate(readSize)
	if err != nil {
		return err
	}
	defer release(buffer)

	stretches := (d.SizeBytes + stretch - 1) / stretch
	for place := range spread(stretches) {
		end := min((place+1)*stretch, d.SizeBytes)
		for offset := place * stretch; offset < end; offset += readSize {
			if ctx.Err() != nil {
				return nil
			}
			n, err := disk.ReadAt(buffer[:min(readSize, end-offset)], int64(offset))
			r.bytes.Add(uint64(n))
			r.answered.Store(int64(time.Since(r.began)))
			if err != nil {
				return &readError{offset + uint64(n), withoutPath(err)}
			}
		}
	}
	return nil
}

// spread yields each number below n once: the last, the first, and then the middles of ever smaller
// parts. Wherever it is stopped, what it has yielded lies all over the range.
func spread(n uint64) func(yield func(uint64) bool) {
	return func(yield func(uint64) bool) {
		if n == 0 || !yield(n-1) {
			return
		}
		width := bits.Len64(n - 1)
		for i := range uint64(1) << width {
			place := bits.Reverse64(i) >> (64 - width)
			if place < n-1 && !yield(place) {
				return
			}
		}
	}
}

// withoutPath drops the kernel's name of the disk, which identifies nothing.
func withoutPath(err error) error {
	var path *os.PathError
	if errors.As(err, &path) {
		return path.Err
	}
	return err
}
