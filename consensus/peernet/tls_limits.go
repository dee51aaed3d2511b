package peernet

import (
	"log/slog"
	"net"
	"slices"
	"sync"
	"time"
)

const (
	// greetings is how many handshakes are under way at once, and greetingsPerHost
	// how many of them may be with one address.
	greetings        = 128
	greetingsPerHost = 32
)

// greeting limits concurrent handshakes by closing the oldest. A real node finishes within
// milliseconds, so idle connections cannot keep it out.
type greeting struct {
	mu     sync.Mutex
	closed bool
	conns  []net.Conn // oldest first
}

func (g *greeting) begin(c net.Conn) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.closed {
		c.Close()
		return
	}
	host, same, first := hostOf(c), 0, -1
	for i, other := range g.conns {
		if hostOf(other) == host {
			if same++; first < 0 {
				first = i
			}
		}
	}
	switch {
	case same >= greetingsPerHost:
		g.conns[first].Close()
		g.conns = slices.Delete(g.conns, first, first+1)
	case len(g.conns) >= greetings:
		g.conns[0].Close()
		g.conns = slices.Delete(g.conns, 0, 1)
	}
	g.conns = append(g.conns, c)
}

func (g *greeting) end(c net.Conn) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if i := slices.Index(g.conns, c); i >= 0 {
		g.conns = slices.Delete(g.conns, i, i+1)
	}
}

// cut ends all of them, and those that are still to come.
func (g *greeting) cut() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.closed = true
	for _, c := range g.conns {
		c.Close()
	}
}

const (
	// refusalEvery is how often one address is complained about.
	refusalEvery = 10 * time.Second
	// refusalHosts is how many addresses are remembered for that.
	refusalHosts = 1024
)

// refusals logs refused connections, rate-limited by address.
type refusals struct {
	log *slog.Logger
	now func() time.Time

	mu    sync.Mutex
	hosts map[string]*refusal
}

type refusal struct {
	told time.Time
	more int // since then
}

func (r *refusals) tell(host string, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := r.now()
	known := r.hosts[host]
	if known != nil && now.Sub(known.told) < refusalEvery {
		known.more++
		return
	}
	if len(r.hosts) >= refusalHosts || r.hosts == nil {
		r.hosts = map[string]*refusal{}
	}
	more := 0
	if known != nil {
		more = known.more
	}
	r.hosts[host] = &refusal{told: now}
	r.log.Warn("refused a connection to the cluster address", "from", host, "err", err, "refused_before", more)
}

func hostOf(c net.Conn) string {
	host, _, err := net.SplitHostPort(c.RemoteAddr().String())
	if err != nil {
		return c.RemoteAddr().String()
	}
	return host
}

// keepAlive and unacknowledgedLimit make the kernel close the connections of a dead or unplugged peer
// after about five seconds, idle or not.
var keepAlive = net.KeepAliveConfig{Enable: true, Idle: 2 * time.Second, Interval: time.Second, Count: 3}

func noticeDeath(c net.Conn) {
	tcp, ok := c.(*net.TCPConn)
	if !ok {
		return
	}
	// An error means that the connection is gone, which the next read reports.
	_ = tcp.SetKeepAliveConfig(keepAlive)
	if raw, err := tcp.SyscallConn(); err == nil {
		_ = noticeDeathOf("", "", raw)
	}
}
