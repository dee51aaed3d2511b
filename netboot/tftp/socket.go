package tftp

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

// These system calls are for a socket that never blocks. They do not tell Go's scheduler, which would take the time
// that the kernel spends on a packet for blocking, and pass the other transfers from thread to thread.

// writeNow is write(2).
func writeNow(fd int, b []byte) (int, error) {
	n, _, errno := unix.RawSyscall(unix.SYS_WRITE, uintptr(fd), uintptr(unsafe.Pointer(unsafe.SliceData(b))), uintptr(len(b)))
	if errno != 0 {
		return 0, errno
	}
	return int(n), nil
}

// inboxSize leaves room for one packet more than the usual single ACK. A short read then shows that the socket is
// empty, without a second system call.
const inboxSize = 2

// inbox holds the packets of one read.
type inbox struct {
	buffers [inboxSize][maxRequest]byte
	vectors [inboxSize]unix.Iovec
	headers [inboxSize]struct { // struct mmsghdr
		unix.Msghdr
		length uint32
	}
}

// read is recvmmsg(2). It returns the number of packets.
func (in *inbox) read(fd int) (int, error) {
	for i := range inboxSize {
		in.vectors[i] = unix.Iovec{Base: &in.buffers[i][0], Len: maxRequest}
		in.headers[i].Msghdr = unix.Msghdr{Iov: &in.vectors[i], Iovlen: 1}
	}
	n, _, errno := unix.RawSyscall6(unix.SYS_RECVMMSG, uintptr(fd), uintptr(unsafe.Pointer(&in.headers)), inboxSize, 0, 0, 0)
	if errno != 0 {
		return 0, errno
	}
	return int(n), nil
}

// packet is valid until the next read.
func (in *inbox) packet(i int) []byte { return in.buffers[i][:in.headers[i].length] }
