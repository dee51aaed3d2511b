package erase

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/erase/erasetest"
	"github.com/lpmos/lpmos/agent/wire"
)

func TestAnOverwriteReachesEverySector(t *testing.T) {
	t.Parallel()
	for _, size := range []int{blockBytes, blockBytes + 512, 2*blockBytes + 512, mib, writeBytes + 3*512} {
		fake := erasetest.New(size)
		var b boot
		err := b.run(t, disksOf(t, fake, "", wire.CommandOverwrite)...)
		if err != nil || !allZero(fake.Namespaces[0].Bytes()) || b.last.Disks[0].FlushedBytes != uint64(size) {
			t.Errorf("%d bytes: %v, %+v", size, err, b.last)
		}
	}
}

func TestMarkersAreSpreadAndBelongToOneTask(t *testing.T) {
	t.Parallel()
	id := wire.DiskID{Serial: "A", SizeBytes: 20e12 + 512}
	m := scattered(task, id)
	if len(m.places) != mostMarkers || m.places[0] != 0 || m.places[mostMarkers-1] != int64(id.SizeBytes)-blockBytes {
		t.Fatalf("%d markers, up to %d", len(m.places), m.places[len(m.places)-1])
	}
	for i, place := range m.places[1:] {
		if gap := place - m.places[i]; gap < blockBytes || gap > 40e9 {
			t.Errorf("marker %d follows after %d bytes", i+1, gap)
		}
	}
	if !slices.Equal(m.places, scattered(task, id).places) || slices.Equal(m.places, scattered("task-2", id).places) {
		t.Error("the places do not follow from the task")
	}
}

func namesFailingDisk(err error) bool {
	var failed *wire.TaskError
	return errors.As(err, &failed) && len(failed.Failing) == 1
}

func TestADiskThatDropsWritesIsCaught(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		drops func(off int64, p []byte) bool
		code  string
	}{
		"all":                 {func(int64, []byte) bool { return true }, wire.CodeEraseFailed},
		"zeros":               {func(_ int64, p []byte) bool { return allZero(p) }, wire.CodeKeptData},
		"zeros after a point": {func(off int64, p []byte) bool { return off >= writeBytes && allZero(p) }, wire.CodeKeptData},
	} {
		for _, command := range []wire.EraseCommand{wire.CommandOverwrite, wire.CommandSignatures} {
			fake := erasetest.New(2 * writeBytes)
			fake.Namespaces[0].Write = func(off int64, p []byte) (bool, error) { return c.drops(off, p), nil }
			if err := new(boot).run(t, disksOf(t, fake, "", command)...); codeOf(err) != c.code || !namesFailingDisk(err) {
				t.Errorf("%s, %s: %v", name, command, err)
			}
		}
	}
}

func TestAnOverwriteGoesOnBehindABadPlace(t *testing.T) {
	t.Parallel()
	fake := erasetest.New(3 * writeBytes)
	fake.Namespaces[0].Write = func(off int64, p []byte) (bool, error) {
		if off == writeBytes && allZero(p) {
			return false, syscall.EIO
		}
		return false, nil
	}
	b := boot{now: racingClock()}
	err := b.run(t, disksOf(t, fake, "", wire.CommandOverwrite)...)
	if codeOf(err) != wire.CodeEraseFailed || !namesFailingDisk(err) || !strings.Contains(err.Error(), "up to 8388608 bytes of data: it cannot be written at byte 8388608") {
		t.Error(err)
	}
	if !allZero(fake.Namespaces[0].Bytes()[2*writeBytes:]) || b.last.Disks[0].FlushedBytes != writeBytes {
		t.Errorf("%+v", b.last)
	}
}

// racingClock gains a second whenever it is read.
func racingClock() func() time.Time {
	var seconds atomic.Int64
	return func() time.Time { return time.Unix(seconds.Add(1), 0) }
}

// halfOverwritten cuts the power after the second of four writes was flushed and reported.
func halfOverwritten(t *testing.T) (*erasetest.Disk, *boot) {
	t.Helper()
	fake := erasetest.New(4 * writeBytes)
	reported := make(chan struct{})
	fake.Namespaces[0].Write = func(off int64, p []byte) (bool, error) {
		if off == 2*writeBytes && allZero(p) {
			<-reported
		}
		return false, nil
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	b := new(boot)
	var once sync.Once
	err := Run(ctx, Options{TaskID: task, Disks: disksOf(t, fake, "", wire.CommandOverwrite), Tick: time.Millisecond, Now: racingClock(),
		Report: func(p wire.Progress) {
			b.end = p
			if p.Disks[0].FlushedBytes == 2*writeBytes {
				once.Do(func() {
					b.last = p
					cancel()
					close(reported)
				})
			}
		}})
	if !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	return fake, b
}

// countWrites counts the bytes that are written from now on.
func countWrites(fake *erasetest.Disk) *int {
	written := new(int)
	fake.Namespaces[0].Write = func(_ int64, p []byte) (bool, error) {
		*written += len(p)
		return false, nil
	}
	return written
}

func TestAnOverwriteContinuesWhereItWasFlushed(t *testing.T) {
	t.Parallel()
	fake, first := halfOverwritten(t)
	if d := first.last.Disks[0]; d.Percentage != 50 || d.SecondsLeft == 0 || !strings.Contains(first.end.Disks[0].Problem, "after byte 25165824 (25%)") {
		t.Errorf("%+v, and at the end %q", d, first.end.Disks[0].Problem)
	}
	disks := first.after(disksOf(t, fake, "", wire.CommandOverwrite))
	if !disks[0].Marked(task) || disks[0].Marked("task-2") {
		t.Error("the disk does not show which task has begun with it")
	}
	written := countWrites(fake)
	var second boot
	if err := second.run(t, disks...); err != nil || !allZero(fake.Namespaces[0].Bytes()) || *written != 2*writeBytes+blockBytes {
		t.Fatalf("%v, after %d bytes", err, *written)
	}
	written = countWrites(fake)
	if err := new(boot).run(t, second.after(disks)...); err != nil || *written != 0 {
		t.Errorf("once it is done: %v, after %d bytes", err, *written)
	}
}

func TestAnOverwriteStartsOverIfTheDiskContradictsTheCluster(t *testing.T) {
	t.Parallel()
	fake, first := halfOverwritten(t)
	countWrites(fake)
	if _, err := fake.Namespaces[0].WriteAt(bytes.Repeat([]byte{erasetest.Data}, mib), mib); err != nil {
		t.Fatal(err)
	}
	if err := new(boot).run(t, first.after(disksOf(t, fake, "", wire.CommandOverwrite))...); err != nil || fake.Namespaces[0].HoldsData() {
		t.Error(err)
	}
}

func TestSignaturesAreSoughtInEveryVolume(t *testing.T) {
	t.Parallel()
	const size, start, length = 4000 * gib, 63 * 512, 2000 * gib
	spans := signatureSpans(size, []wire.Partition{{StartBytes: start, SizeBytes: length}, {StartBytes: 2 * size, SizeBytes: gib}, {StartBytes: size - mib, SizeBytes: 1 << 63}})
	for _, base := range []int64{0, start, mib, start + mib} { // the last two are logical volumes
		for _, at := range []int64{0, gib, 10 * gib, 100 * gib, 1000 * gib, length - 2*mib} {
			covers := func(s span) bool { return s.start <= base+at && base+at+blockBytes <= s.end }
			if !slices.ContainsFunc(spans, covers) {
				t.Errorf("byte %d of a volume at %d is left", at, base)
			}
		}
	}
	for _, s := range spans {
		if s.start%blockBytes != 0 || s.end > size || s.start >= s.end {
			t.Errorf("%+v", s)
		}
	}
}

func TestWhatAnInterruptedEraseCanLeave(t *testing.T) {
	t.Parallel()
	part := func(start uint64, filesystem, label string) []wire.Partition {
		return []wire.Partition{{StartBytes: start, SizeBytes: mib, Filesystem: filesystem, FSLabel: label}}
	}
	was := wire.Contents{Table: "gpt", Partitions: part(mib, "ext4", "old")}
	unknown := wire.Contents{Signatures: []string{wire.UnknownData}}
	for name, c := range map[string]struct {
		command wire.EraseCommand
		state   wire.EraseState
		now     wire.Contents
		want    bool
	}{
		"blank":                 {wire.CommandOverwrite, wire.EraseRunning, wire.Contents{}, true},
		"unreadable":            {wire.CommandSanitizeBlock, wire.EraseRunning, wire.Contents{Unreadable: "busy"}, true},
		"noise":                 {wire.CommandSanitizeCrypto, wire.EraseRunning, unknown, true},
		"a wiped partition":     {wire.CommandSignatures, wire.EraseRunning, wire.Contents{Table: "gpt", Partitions: part(mib, "", "")}, true},
		"raw data in its place": {wire.CommandOverwrite, wire.EraseRunning, unknown, false},
		"raw data once done":    {wire.CommandSanitizeCrypto, wire.EraseDone, unknown, false},
		"a new file system":     {wire.CommandSignatures, wire.EraseRunning, wire.Contents{Table: "gpt", Partitions: part(mib, "ext4", "new")}, false},
		"a new partition":       {wire.CommandSignatures, wire.EraseMarking, wire.Contents{Table: "gpt", Partitions: part(2*mib, "", "")}, false},
		"a new table":           {wire.CommandFormat, wire.EraseRunning, wire.Contents{Table: "mbr"}, false},
		"a new array":           {wire.CommandFormat, wire.EraseRunning, wire.Contents{Signatures: []string{"md"}}, false},
		"an install":            {wire.CommandFormat, wire.EraseMarking, wire.Contents{Table: "gpt", Marker: &wire.Marker{TaskID: "other"}}, false},
	} {
		d := disksOf(t, erasetest.New(blockBytes), "", c.command)[0]
		d.Plan.Contents, d.Before.State = was, c.state
		if got := d.LeftByErase(task, c.now); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}
