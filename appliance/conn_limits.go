package appliance

import (
	"errors"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"runtime/debug"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// How many connections a node holds at once. Neither door may take all of them:
// while somebody floods the dashboard machines still boot, and the other way
// round people still see it. One machine needs a few.
const (
	allConns            = 4096
	peopleConns         = allConns - 1024
	machineConns        = allConns - 256
	machineConnsPerAddr = 128 // of one address, at the machines' door
	peopleConnsPerAddr  = 256 // of one address, at the people's: several may come by one proxy
)

// A machine that takes nothing of an answer for stallTime is given up, and so is
// one whose request has not come whole after bodyLimit.
const (
	stallTime = 2 * time.Minute
	bodyLimit = 30 * time.Second
)

// connLimits counts who is connected to a node. It also counts what went wrong at the
// machines' door, for the figures.
type connLimits struct {
	stall, body time.Duration
	log         *slog.Logger

	mu               sync.Mutex
	people, machines connCount
	events           map[string]uint64
	idle             map[net.Conn]time.Time // machines' idle connections, and since when
	short            shortage
}

// connCount counts the connections of users or of machines.
type connCount struct {
	name                string // prefix of its counters
	limit, limitPerAddr int
	open                int
	byAddr              map[netip.Addr]int
}

func newConnLimits(log *slog.Logger) *connLimits {
	return &connLimits{stall: stallTime, body: bodyLimit, log: log, events: map[string]uint64{}, idle: map[net.Conn]time.Time{},
		people:   connCount{name: "people", limit: peopleConns, limitPerAddr: peopleConnsPerAddr, byAddr: map[netip.Addr]int{}},
		machines: connCount{name: "http", limit: machineConns, limitPerAddr: machineConnsPerAddr, byAddr: map[netip.Addr]int{}}}
}

// forPeople limits connections to the dashboard.
func (s *connLimits) forPeople(l net.Listener) net.Listener { return &limitedListener{l, s, &s.people} }

// forMachines limits connections to a boot port.
func (s *connLimits) forMachines(l net.Listener) net.Listener {
	return &limitedListener{l, s, &s.machines}
}

// admit counts a new connection, unless it would exceed a limit.
func (s *connLimits) admit(c *connCount, from netip.Addr) bool {
	machine := c == &s.machines
	if machine {
		s.makeRoom()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case c.byAddr[from] >= c.limitPerAddr:
		s.events[c.name+".refused.too many"]++
		return false
	case s.full(c):
		s.events[c.name+".refused.full"]++
		if machine {
			s.turnedAway(time.Now())
		}
		return false
	}
	c.open++
	c.byAddr[from]++
	return true
}

func (s *connLimits) release(c *connCount, from netip.Addr) {
	s.mu.Lock()
	defer s.mu.Unlock()
	c.open--
	if c.byAddr[from]--; c.byAddr[from] == 0 {
		delete(c.byAddr, from)
	}
}

// full reports whether c has no room for another connection. The lock is held.
func (s *connLimits) full(c *connCount) bool {
	return c.open >= c.limit || s.people.open+s.machines.open >= allConns
}

// clientAddr is the address at the other end, of IPv6 the network: a host there has
// as many addresses as it wants.
func clientAddr(c net.Conn) netip.Addr {
	ap, _ := netip.ParseAddrPort(c.RemoteAddr().String())
	one := ap.Addr().Unmap()
	if one.Is6() {
		one = netip.PrefixFrom(one, 64).Masked().Addr()
	}
	return one
}

// limitBodyTime keeps a person's request from holding its connection for ever: one whose
// body does not come is not waited for. A handler that reads long bodies moves the
// limit as it reads. When all has come there is none: it would look as if whoever
// waits for the answer had gone.
func (s *connLimits) limitBodyTime(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ContentLength != 0 {
			timed := http.NewResponseController(w)
			_ = timed.SetReadDeadline(time.Now().Add(s.body)) // a writer without is no connection
			r.Body = &wholeBody{r.Body, func() { _ = timed.SetReadDeadline(time.Time{}) }}
		}
		h.ServeHTTP(w, r)
	})
}

// wholeBody says when it was read to its end.
type wholeBody struct {
	io.ReadCloser
	whole func()
}

func (b *wholeBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if errors.Is(err, io.EOF) {
		b.whole()
	}
	return n, err
}

// counters are what happened, by name.
func (s *connLimits) counters() map[string]uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.events)
}

// contain keeps a request of a machine from harming the node: one that panics costs
// its own connection, and one whose body does not come is not waited for.
func (s *connLimits) contain(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer func() {
			fault := recover()
			if fault == nil {
				return
			}
			if fault != http.ErrAbortHandler {
				s.mu.Lock()
				s.events["http.panic"]++
				s.mu.Unlock()
				s.log.Error("a request of a machine caused a panic; its connection was cut", "from", r.RemoteAddr, "method", r.Method, "panic", fault, "stack", string(debug.Stack()))
			}
			panic(http.ErrAbortHandler) // half an answer may not look like a whole one
		}()
		// Also the server itself waits for what a handler leaves of a body. Without
		// one nothing may time out: it would look as if the machine had gone.
		if r.ContentLength != 0 {
			_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(s.body)) // a writer without is no connection
		}
		h.ServeHTTP(w, r)
	})
}

// limitedListener is a listener that shows out at once whom it has no seat for.
type limitedListener struct {
	net.Listener
	limits *connLimits
	count  *connCount
}

// Accept gives the next connection that has a seat.
func (d *limitedListener) Accept() (net.Conn, error) {
	for {
		c, err := d.Listener.Accept()
		if err != nil {
			return nil, err
		}
		from := clientAddr(c)
		if !d.limits.admit(d.count, from) {
			c.Close()
			continue
		}
		d.limits.giveUpAfterStall(c)
		return &limitedConn{Conn: c, leave: sync.OnceFunc(func() { d.limits.release(d.count, from) })}, nil
	}
}

// giveUpAfterStall lets the kernel end a connection whose other end takes nothing
// any more, or is gone (tcp(7), TCP_USER_TIMEOUT).
func (s *connLimits) giveUpAfterStall(c net.Conn) {
	tcp, ok := c.(*net.TCPConn)
	if !ok {
		return
	}
	raw, err := tcp.SyscallConn()
	if err == nil {
		ctlErr := raw.Control(func(fd uintptr) {
			err = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(s.stall.Milliseconds()))
		})
		err = errors.Join(ctlErr, err)
	}
	if err != nil {
		s.log.Debug("a connection has no limit of how long it may stall", "from", c.RemoteAddr(), "err", err)
	}
}

// limitedConn is a connection that is counted.
type limitedConn struct {
	net.Conn
	leave func()
}

// Close ends the connection and frees the seat.
func (s *limitedConn) Close() error {
	s.leave()
	return s.Conn.Close()
}

// ReadFrom lets the kernel copy a file to the connection.
func (s *limitedConn) ReadFrom(r io.Reader) (int64, error) { return io.Copy(s.Conn, r) }

// CloseWrite ends what is sent, as HTTP does before it hangs up.
func (s *limitedConn) CloseWrite() error {
	if half, ok := s.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return nil
}

// SyscallConn lets others look at the socket.
func (s *limitedConn) SyscallConn() (syscall.RawConn, error) {
	if own, ok := s.Conn.(syscall.Conn); ok {
		return own.SyscallConn()
	}
	return nil, errors.New("the connection is no socket")
}
