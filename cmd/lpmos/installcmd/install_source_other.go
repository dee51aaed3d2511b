//go:build !linux

package installcmd

import "io/fs"

// inodeVersion is never reached, since --standalone works only on Linux.
func inodeVersion(fs.FileInfo) [2]uint64 { return [2]uint64{} }
