//go:build !linux

package images

import "errors"

// freeSpace is never reached: only nodes have a store, and they run on Linux.
func freeSpace(string) (uint64, error) { return 0, errors.ErrUnsupported }
