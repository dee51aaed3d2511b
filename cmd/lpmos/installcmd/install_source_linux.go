package installcmd

import (
	"io/fs"
	"syscall"
)

// inodeVersion tells files apart whose size and mtime are the same, as those of reproducible builds are.
func inodeVersion(info fs.FileInfo) [2]uint64 {
	stat := info.Sys().(*syscall.Stat_t)
	return [2]uint64{stat.Ino, uint64(stat.Ctim.Nano())}
}
