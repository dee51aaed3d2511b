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

// pace selects the congestion control of a TCP connection, and limits what it has in flight. A connection that the
// kernel says nothing about stays as it is.
func pace(c net.Conn, queueDelay time.Duration) net.Conn {
	tcp, ok := c.(*net.TCPConn)
	if !ok {
		return c
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return c
	}
	// BBR does not mistake a WAN's random packet loss for congestion. Only the sender's choice counts, so both ends ask.
	// Without CAP_NET_ADMIN, the kernel refuses unless net.ipv4.tcp_allowed_congestion_control lists it, and the host's
	// default stays.
	_ = raw.Control(func(fd uintptr) { _ = unix.SetsockoptString(int(fd), unix.IPPROTO_TCP, unix.TCP_CONGESTION, "bbr") })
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
	// What has arrived behind a lost segment waits in no queue. Counting it would pause the sender at every loss.
	queue.unacknowledged = max(0, queue.unacknowledged-int(info.Sacked)*queue.segment)
	// Min_rtt is all ones until the first measurement.
	queue.roundTrip = time.Duration(min(info.Min_rtt, info.Rtt)) * time.Microsecond
	return queue, nil
}

// SyscallConn gives access to the socket's options.
func (c *pacedConn) SyscallConn() (syscall.RawConn, error) {
	return c.Conn.(*net.TCPConn).SyscallConn()
}
