package peernet

import (
	"errors"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const unacknowledgedLimit = 5 * time.Second

func noticeDeathOf(_, _ string, raw syscall.RawConn) error {
	var failed error
	err := raw.Control(func(fd uintptr) {
		failed = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(unacknowledgedLimit.Milliseconds()))
	})
	return errors.Join(err, failed)
}
