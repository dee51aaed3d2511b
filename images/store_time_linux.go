package images

import (
	"io/fs"
	"syscall"
	"time"
)

// changeTime is a file's ctime, which a program that preserves the modification time cannot set.
func changeTime(file fs.FileInfo) time.Time {
	return time.Unix(file.Sys().(*syscall.Stat_t).Ctim.Unix())
}
