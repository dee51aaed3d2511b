// Package flock takes a file or a directory for this process alone.
package flock

import (
	"errors"
	"os"
)

// ErrHeld says that another process has it, or another part of this one.
var ErrHeld = errors.New("the file is locked")

// File is an open file with its lock. The kernel lets go of the lock when the
// process ends, however it ends.
type File struct{ *os.File }
