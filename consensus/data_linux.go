package consensus

import (
	"fmt"

	"golang.org/x/sys/unix"
)

func measureSpace(dir string) (diskSpace, error) {
	var st unix.Statfs_t
	if err := unix.Statfs(dir, &st); err != nil {
		return diskSpace{}, err
	}
	block := uint64(st.Bsize)
	return diskSpace{free: st.Bavail * block, total: st.Blocks * block, freeInodes: st.Ffree, inodes: st.Files}, nil
}

// fileIdentity differs between a file and its copies: its time of birth, or else its inode.
func fileIdentity(path string) string {
	var st unix.Statx_t
	if unix.Statx(unix.AT_FDCWD, path, 0, unix.STATX_BTIME|unix.STATX_INO, &st) == nil && st.Mask&unix.STATX_BTIME != 0 {
		return fmt.Sprintf("%d.%09d", st.Btime.Sec, st.Btime.Nsec)
	}
	return fmt.Sprint(st.Ino)
}
