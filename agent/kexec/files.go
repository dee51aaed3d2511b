package kexec

import (
	"fmt"
	"hash/crc32"
	"io"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
)

// checkLimits refuses an entry that no import makes, before it can fill the memory.
func checkLimits(entry wire.BootEntry) error {
	if len(entry.Args) > wire.MaxEntryArgs || strings.Contains(entry.Args, "\x00") {
		return fmt.Errorf("the kernel command line exceeds %d bytes or contains a NUL byte", wire.MaxEntryArgs)
	}
	left := uint64(wire.MaxEntryBytes)
	for _, f := range append([]wire.ImageFile{entry.Kernel}, entry.Initrds...) {
		for _, e := range f.Extents {
			if e.Bytes > left {
				return fmt.Errorf("the kernel and initramfs exceed the limit of %d MiB", wire.MaxEntryBytes>>20)
			}
			left -= e.Bytes
		}
	}
	return nil
}

// join writes files one after another. Each begins at a multiple of four bytes, where the kernel looks
// for the next archive (Documentation/driver-api/early-userspace/buffer-format.rst).
func join(out io.Writer, disk io.ReaderAt, files []wire.ImageFile) error {
	padding := uint64(0)
	for _, f := range files {
		_, err := out.Write(make([]byte, padding))
		if err != nil {
			return err
		}
		err = copyFile(out, disk, f)
		if err != nil {
			return err
		}
		padding = (4 - f.Size()%4) % 4
	}
	return nil
}

// copyFile reads a file from the disk. The install has verified those bytes, so the CRC only has to show
// that they are still there.
func copyFile(out io.Writer, disk io.ReaderAt, f wire.ImageFile) error {
	sum, buffer := crc32.NewIEEE(), make([]byte, 1<<20)
	for _, e := range f.Extents {
		from := disk
		if e.Start == 0 {
			from = hole{}
		}
		_, err := io.CopyBuffer(io.MultiWriter(out, sum), io.NewSectionReader(from, int64(e.Start), int64(e.Bytes)), buffer)
		if err != nil {
			return fmt.Errorf("failed to copy %s from the disk: %w", f.Path, err)
		}
	}
	if sum.Sum32() != f.CRC32 {
		return fmt.Errorf("%s on the disk does not match the image", f.Path)
	}
	return nil
}

type hole struct{}

func (hole) ReadAt(p []byte, _ int64) (int, error) {
	clear(p)
	return len(p), nil
}
