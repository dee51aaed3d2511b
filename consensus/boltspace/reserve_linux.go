package boltspace

import (
	"errors"
	"os"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/lpmos/lpmos/consensus/boltcheck"
)

// step is allocated in addition, so that most calls have nothing to do.
const step = 256 << 10

// Reserve makes sure that the file can grow by the given number of bytes, and returns false if the disk is too full
// for that. It changes neither the file's size nor its contents. Any other obstacle, such as a filesystem without
// fallocate, counts as success, because the next write may well work.
func Reserve(path string, bytes int64) bool {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return true
	}
	defer func() { _ = f.Close() }()
	var st unix.Stat_t
	if unix.Fstat(int(f.Fd()), &st) != nil {
		return true
	}
	used, err := boltcheck.UsedBytes(f, st.Size)
	if err != nil {
		return true
	}
	wanted := used + bytes
	if st.Blocks*512 >= wanted {
		return true
	}
	return allocate(f, wanted+step) || allocate(f, wanted)
}

// allocate starts at the beginning of the file, because a copy may have holes in its free pages.
func allocate(f *os.File, bytes int64) bool {
	for {
		err := unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_KEEP_SIZE, 0, bytes)
		if !errors.Is(err, syscall.EINTR) {
			return !errors.Is(err, syscall.ENOSPC) && !errors.Is(err, syscall.EDQUOT)
		}
	}
}
