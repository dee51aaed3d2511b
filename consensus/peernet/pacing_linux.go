package peernet

import (
	"errors"
	"net"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// smallestSegment is the size that every IPv4 host accepts.
const smallestSegment = 536

// pace limits what a TCP connection has in flight. A connection that the kernel says nothing about stays as it is.
func pace(c net.Conn, queueDelay time.Duration) net.Conn {
	tcp, ok := c.(*net.TCPConn)
	if !ok {
		return c
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return c
	}
	inspect := func() (sendQueue, error) { return inspectSocket(raw) }
	if _, err := inspect(); err != nil {
		return c
	}
	return &pacedConn{Conn: c, inspect: inspect, queueDelay: queueDelay, distance: &distance{}}
}

func inspectSocket(raw syscall.RawConn) (queue sendQueue, err error) {
	var info *unix.TCPInfo
	var queueErr, infoErr error
	err = raw.Control(func(fd uintptr) {
		queue.unacknowledged, queueErr = unix.IoctlGetInt(int(fd), unix.SIOCOUTQ)
		info, infoErr = unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
	})
	if err := errors.Join(err, queueErr, infoErr); err != nil {
		return queue, err
	}
	queue.segment = max(int(info.Snd_mss), smallestSegment)
	// Min_rtt is all ones until the first measurement.
	queue.roundTrip = time.Duration(min(info.Min_rtt, info.Rtt)) * time.Microsecond
	return queue, nil
}

// SyscallConn gives access to the socket's options.
func (c *pacedConn) SyscallConn() (syscall.RawConn, error) {
	return c.Conn.(*net.TCPConn).SyscallConn()
}
