package traffic

import (
	"context"
	"crypto/tls"
	"math"
	"net"
	"net/http"
	"syscall"

	"golang.org/x/sys/unix"
)

// socket is a connection as the kernel sees it. Its methods ignore errors: a closed connection has
// nothing left to send, and an open one works without these options.
type socket struct{ conn syscall.Conn }

type socketKey struct{}

// ConnContext is the http.Server hook that Link and Urgent need to find a request's socket.
func ConnContext(ctx context.Context, c net.Conn) context.Context {
	if secure, ok := c.(*tls.Conn); ok {
		c = secure.NetConn()
	}
	if conn, ok := c.(syscall.Conn); ok {
		return context.WithValue(ctx, socketKey{}, socket{conn})
	}
	return ctx
}

// Urgent puts the responses of h at the front of the network card's queue, if that has priorities.
// They have to be small, or they would starve everything else.
func Urgent(h http.Handler) http.Handler {
	const interactive = 6 // tc-prio(8); the highest that needs no privilege
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if s, ok := r.Context().Value(socketKey{}).(socket); ok {
			s.set(unix.SO_PRIORITY, interactive)
		}
		h.ServeHTTP(w, r)
	})
}

func (s socket) control(f func(fd int)) {
	if raw, err := s.conn.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { f(int(fd)) })
	}
}

func (s socket) set(option, value int) {
	s.control(func(fd int) { _ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, option, value) })
}

// pace limits the socket to so many bytes a second, including what it has buffered; 0 for no limit.
func (s socket) pace(rate int) {
	if rate == 0 || rate > math.MaxInt32 {
		rate = -1
	}
	s.set(unix.SO_MAX_PACING_RATE, rate)
}

// progress returns how many bytes have arrived, and whether more are waiting to be sent.
func (s socket) progress() (acked uint64, waiting bool) {
	s.control(func(fd int) {
		if info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO); err == nil {
			acked, waiting = info.Bytes_acked, info.Notsent_bytes > 0
		}
	})
	return acked, waiting
}
