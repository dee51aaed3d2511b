package tftp

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

// readNow and writeNow are read(2) and write(2) for a socket that never blocks. They do not tell Go's
// scheduler, which would take the time that the kernel spends on a packet for blocking, and pass the
// other transfers from thread to thread.
func readNow(fd int, b []byte) (int, error)  { return callNow(unix.SYS_READ, fd, b) }
func writeNow(fd int, b []byte) (int, error) { return callNow(unix.SYS_WRITE, fd, b) }

func callNow(call uintptr, fd int, b []byte) (int, error) {
	n, _, errno := unix.RawSyscall(call, uintptr(fd), uintptr(unsafe.Pointer(unsafe.SliceData(b))), uintptr(len(b)))
	if errno != 0 {
		return 0, errno
	}
	return int(n), nil
}
