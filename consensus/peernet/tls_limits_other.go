//go:build !linux

package peernet

import (
	"errors"
	"syscall"
)

// noticeDeathOf is never reached: only nodes have peers, and they run on Linux.
func noticeDeathOf(_, _ string, _ syscall.RawConn) error { return errors.ErrUnsupported }
