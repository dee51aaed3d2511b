package tftp

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

// readNow and writeNow are recv(2) and send(2) for a socket that never blocks. They do not tell Go's
// scheduler, which would take the time that the kernel spends on a packet for blocking, and pass the
// other transfers from thread to thread.
func readNow(fd int, b []byte) (int, error)  { return callNow(unix.SYS_RECVFROM, fd, b) }
func writeNow(fd int, b []byte) (int, error) { return callNow(unix.SYS_SENDTO, fd, b) }

func callNow(call uintptr, fd int, b []byte) (int, error) {
	n, _, errno := unix.RawSyscall6(call, uintptr(fd), uintptr(unsafe.Pointer(unsafe.SliceData(b))), uintptr(len(b)), 0, 0, 0)
	if errno != 0 {
		return 0, errno
	}
	return int(n), nil
}
