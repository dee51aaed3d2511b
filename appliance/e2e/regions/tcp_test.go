package regions

import (
	"io"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"
)

const (
	segmentSize = 4 << 10
	windowSize  = 16 << 10 // a writer blocks while this much is unread
)

// link is the state of the path between two hosts.
type link struct {
	down    bool
	latency time.Duration
	rate    int // bytes per second for each connection; 0 is unlimited
}

type segment struct {
	data    []byte // nil ends the stream
	arrives time.Time
}

// stream is one direction of a connection.
type stream struct {
	readable, writable chan struct{}

	mu            sync.Mutex
	segments      []segment
	unread        int
	sentUntil     time.Time // the link is busy with earlier segments
	readDeadline  time.Time
	writeDeadline time.Time
	readErr       error
	writeErr      error
}

func newStream() *stream {
	return &stream{readable: make(chan struct{}, 1), writable: make(chan struct{}, 1)}
}

// change runs edit, and lets reader and writer look again.
func (s *stream) change(edit func()) {
	s.mu.Lock()
	edit()
	s.mu.Unlock()
	signal(s.readable)
	signal(s.writable)
}

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// awaitSignal also returns at the given time, unless that is zero.
func awaitSignal(c chan struct{}, until time.Time) {
	if until.IsZero() {
		<-c
		return
	}
	timer := time.NewTimer(time.Until(until))
	defer timer.Stop()
	select {
	case <-c:
	case <-timer.C:
	}
}

func hasPassed(deadline time.Time) bool { return !deadline.IsZero() && !time.Now().Before(deadline) }

// send queues a segment. s.mu is held.
func (s *stream) send(data []byte, l link) {
	if now := time.Now(); s.sentUntil.Before(now) {
		s.sentUntil = now
	}
	if l.rate > 0 {
		s.sentUntil = s.sentUntil.Add(time.Duration(len(data)) * time.Second / time.Duration(l.rate))
	}
	s.segments = append(s.segments, segment{data, s.sentUntil.Add(l.latency)})
	s.unread += len(data)
	signal(s.readable)
}

// conn is one end of a TCP connection in memory. Unlike net.Pipe, it buffers.
type conn struct {
	local, remote netip.AddrPort
	in, out       *stream
	link          func() link
	closed        func()
}

func newConnPair(from, to netip.AddrPort, link func() link) (near, far *conn) {
	forth, back := newStream(), newStream()
	return &conn{local: from, remote: to, in: back, out: forth, link: link}, &conn{local: to, remote: from, in: forth, out: back, link: link}
}

func (c *conn) Read(p []byte) (int, error) {
	for len(p) > 0 {
		n, wakeAt, err := c.tryRead(p)
		if n > 0 || err != nil {
			return n, err
		}
		awaitSignal(c.in.readable, wakeAt)
	}
	return 0, nil
}

func (c *conn) tryRead(p []byte) (n int, wakeAt time.Time, err error) {
	s := c.in
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.readErr != nil:
		return 0, wakeAt, s.readErr
	case hasPassed(s.readDeadline):
		return 0, wakeAt, os.ErrDeadlineExceeded
	case len(s.segments) == 0 || c.link().down:
		return 0, s.readDeadline, nil
	}
	first := &s.segments[0]
	switch {
	case hasPassed(first.arrives):
	case s.readDeadline.IsZero() || first.arrives.Before(s.readDeadline):
		return 0, first.arrives, nil
	default:
		return 0, s.readDeadline, nil
	}
	if first.data == nil {
		return 0, wakeAt, io.EOF
	}
	n = copy(p, first.data)
	first.data = first.data[n:]
	if len(first.data) == 0 {
		s.segments = s.segments[1:]
	}
	s.unread -= n
	signal(s.writable)
	return n, wakeAt, nil
}

func (c *conn) Write(p []byte) (written int, err error) {
	for written < len(p) {
		n, wakeAt, err := c.tryWrite(p[written:min(len(p), written+segmentSize)])
		if err != nil {
			return written, err
		}
		if n == 0 {
			awaitSignal(c.out.writable, wakeAt)
		}
		written += n
	}
	return written, nil
}

func (c *conn) tryWrite(p []byte) (n int, wakeAt time.Time, err error) {
	s := c.out
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.writeErr != nil:
		return 0, wakeAt, s.writeErr
	case hasPassed(s.writeDeadline):
		return 0, wakeAt, os.ErrDeadlineExceeded
	case s.readErr != nil: // the other end is closed, which the next read reports
		return len(p), wakeAt, nil
	case s.unread >= windowSize:
		return 0, s.writeDeadline, nil
	}
	s.send(slices.Clone(p), c.link())
	return len(p), wakeAt, nil
}

func (c *conn) Close() error {
	c.in.change(func() { c.in.readErr = net.ErrClosed })
	c.out.change(func() {
		if c.out.writeErr == nil {
			c.out.writeErr = net.ErrClosed
			c.out.send(nil, c.link())
		}
	})
	if c.closed != nil {
		c.closed()
	}
	return nil
}

// reset breaks the connection at both ends.
func (c *conn) reset() {
	for _, s := range []*stream{c.in, c.out} {
		s.change(func() {
			if s.readErr == nil {
				s.readErr = syscall.ECONNRESET
			}
			s.writeErr = syscall.ECONNRESET
		})
	}
}

func (c *conn) LocalAddr() net.Addr  { return net.TCPAddrFromAddrPort(c.local) }
func (c *conn) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(c.remote) }

func (c *conn) SetReadDeadline(t time.Time) error {
	c.in.change(func() { c.in.readDeadline = t })
	return nil
}

func (c *conn) SetWriteDeadline(t time.Time) error {
	c.out.change(func() { c.out.writeDeadline = t })
	return nil
}

func (c *conn) SetDeadline(t time.Time) error {
	_ = c.SetReadDeadline(t) // neither fails
	return c.SetWriteDeadline(t)
}

// listener is a TCP port in memory.
type listener struct {
	addr    netip.AddrPort
	backlog chan net.Conn
	done    chan struct{}
	once    sync.Once
}

func newListener(addr netip.AddrPort) *listener {
	return &listener{addr: addr, backlog: make(chan net.Conn, 128), done: make(chan struct{})}
}

// offer hands the listener a new connection. l may be nil.
func (l *listener) offer(c net.Conn) error {
	if l == nil {
		return syscall.ECONNREFUSED
	}
	select {
	case <-l.done:
		return syscall.ECONNREFUSED
	default:
	}
	select {
	case l.backlog <- c:
		return nil
	default:
		return syscall.ECONNREFUSED
	}
}

func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.backlog:
		return c, nil
	case <-l.done:
		return nil, net.ErrClosed
	}
}

func (l *listener) Close() error {
	l.once.Do(func() { close(l.done) })
	return nil
}

func (l *listener) Addr() net.Addr { return net.TCPAddrFromAddrPort(l.addr) }
