//go:build !linux

package flock

import (
	"errors"
	"os"
)

// Lock fails: only nodes take locks, and they run on Linux.
func Lock(*os.File) (*File, error) { return nil, errors.ErrUnsupported }
