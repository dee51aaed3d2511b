//go:build !linux

package images

import (
	"io/fs"
	"time"
)

func changeTime(file fs.FileInfo) time.Time { return file.ModTime() }
