package selftest

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/testkit"
)

func write(t *testing.T, root, name, content string) {
	t.Helper()
	path := filepath.Join(root, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(content), 0o644); err != nil {
		t.Fatal(err)
	}
}

func expect(t *testing.T, name string, got wire.Trial, grade wire.Grade, reason string) {
	t.Helper()
	if got.Grade != grade || !strings.Contains(got.Reason, reason) {
		t.Errorf("%s: %+v, want %s (%s)", name, got, grade, reason)
	}
}

func TestMemoryIsLeftForTheAgent(t *testing.T) {
	for available, wantMiB := range map[string]uint64{"327680": 200, "65536": 0, "268435456": 245660, "much": 0} {
		root := t.TempDir()
		write(t, root, "proc/meminfo", "MemFree:  1 kB\nMemAvailable:     "+available+" kB\nBuffers: 0 kB\n")
		if got := spareMemory(root, 4) >> 20; got != wantMiB {
			t.Errorf("of %s kB it takes %d MiB, want %d", available, got, wantMiB)
		}
	}
}

func TestFaultsOfMemoryAreFound(t *testing.T) {
	const counter = "sys/devices/system/edac/mc/mc0/ce_count"
	root := t.TempDir()
	write(t, root, counter, "5")
	try := func(between func([][]byte)) wire.Trial { return tryMemory(t.Context(), root, 2*blockSize, between) }

	sound := try(nil)
	expect(t, "sound", sound, wire.GradeGood, "")
	if sound.Bytes != 2*blockSize || sound.BytesPerSecond == 0 {
		t.Errorf("sound: %+v", sound)
	}
	expect(t, "a bit stuck at 0", try(func(b [][]byte) { b[1][blockSize-1] &^= 0x80 }), wire.GradeBad, "wrong words: 1")
	expect(t, "a bit stuck at 1", try(func(b [][]byte) { b[0][0] |= 1 }), wire.GradeBad, "wrong words: 1")
	expect(t, "one page at two addresses", try(func(b [][]byte) { copy(b[0][:4096], b[1]) }), wire.GradeBad, "did not keep")
	expect(t, "corrected", try(func([][]byte) { write(t, root, counter, "7") }), wire.GradeBad, "2 corrected errors")
	expect(t, "none free", tryMemory(t.Context(), root, 0, nil), wire.GradeUnknown, "not enough free memory")

	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	expect(t, "stopped", tryMemory(ctx, root, blockSize, func([][]byte) { stop() }), wire.GradeUnknown, endedEarly)
}

type fakeDisk func(offset int64) error

func (fakeDisk) Close() error { return nil }

func (f fakeDisk) ReadAt(p []byte, offset int64) (int, error) {
	if err := f(offset); err != nil {
		return 0, &os.PathError{Op: "read", Path: "/dev/sda", Err: err}
	}
	return len(p), nil
}

func (f fakeDisk) open(string) (openDisk, error) { return f, nil }

func TestASmallDiskIsReadWhole(t *testing.T) {
	for _, size := range []uint64{512, stretch, 5*stretch + readSize + 4096} {
		seen := map[int64]bool{}
		got := tryDisk(t.Context(), wire.Disk{SizeBytes: size}, fakeDisk(func(offset int64) error {
			seen[offset] = true
			return nil
		}).open)
		if got.Grade != wire.GradeGood || got.Bytes != size || uint64(len(seen)) != (size+readSize-1)/readSize {
			t.Errorf("%d bytes: %+v in %d reads", size, got, len(seen))
		}
	}
}

func TestALargeDiskIsReadAllOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 18_000_000_000_000
		ctx, cancel := context.WithTimeout(t.Context(), testkit.Patience)
		defer cancel()
		var hundredths [100]bool
		got := tryDisk(ctx, wire.Disk{SizeBytes: size}, fakeDisk(func(offset int64) error {
			hundredths[offset*100/size] = true
			time.Sleep(4 * time.Millisecond)
			return nil
		}).open)
		time.Sleep(time.Second) // for the last read
		synctest.Wait()
		if got.Grade != wire.GradeGood || got.BytesPerSecond>>20 < 245 || slices.Contains(hundredths[:], false) {
			t.Errorf("%+v, read in %v", got, hundredths)
		}
	})
}

func TestFaultsOfDisksAreFound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := wire.Disk{SizeBytes: 4 * stretch}
		try := func(limit time.Duration, open func(string) (openDisk, error)) wire.Trial {
			ctx, cancel := context.WithTimeout(t.Context(), limit)
			defer cancel()
			return tryDisk(ctx, disk, open)
		}
		damaged := fakeDisk(func(offset int64) error {
			if offset == stretch {
				return syscall.EIO
			}
			return nil
		})
		hanging := fakeDisk(func(int64) error {
			<-t.Context().Done()
			return nil
		})
		gone := func(string) (openDisk, error) { return nil, os.ErrNotExist }
		expect(t, "corrupt", try(time.Minute, damaged.open), wire.GradeBad, "at byte 16777216 (input/output error)")
		expect(t, "hanging", try(time.Minute, hanging.open), wire.GradeBad, "not answered a read for 60 s")
		expect(t, "spinning up", try(time.Second, hanging.open), wire.GradeUnknown, endedEarly)
		expect(t, "gone", try(time.Minute, gone), wire.GradeUnknown, "could not be tested")
		disk.Erasing = &wire.EraseOffer{Locked: true}
		expect(t, "locked", try(time.Minute, damaged.open), wire.GradeUnknown, "locked")
		disk.Contents.Unreadable = "a sanitize is running"
		expect(t, "erasing itself", try(time.Minute, damaged.open), wire.GradeUnknown, "sanitize")
	})
}
