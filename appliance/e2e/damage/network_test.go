package damage

import (
	"context"
	"net"
	"net/netip"
	"sync"
	"syscall"
)

// network connects hosts in memory, because the simulated clock does not work with sockets.
type network struct {
	mu    sync.Mutex
	ports map[netip.AddrPort]*listener
}

func newNetwork() *network { return &network{ports: map[netip.AddrPort]*listener{}} }

func (n *network) listen(addr netip.AddrPort) net.Listener {
	n.mu.Lock()
	defer n.mu.Unlock()
	l := &listener{addr: addr, backlog: make(chan net.Conn, 64)}
	l.open, l.close = context.WithCancel(context.Background())
	n.ports[addr] = l
	return l
}

func (n *network) dial(from netip.Addr, to netip.AddrPort) (net.Conn, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	l := n.ports[to]
	if l == nil || l.open.Err() != nil || len(l.backlog) == cap(l.backlog) {
		return nil, syscall.ECONNREFUSED
	}
	near, nearEnd := net.Pipe()
	far, farEnd := net.Pipe()
	source := netip.AddrPortFrom(from, 50000)
	l.backlog <- conn{far, to, source}
	context.AfterFunc(l.open, func() { _ = far.Close() }) // in case nobody accepts it
	go forward(nearEnd, farEnd)
	go forward(farEnd, nearEnd)
	return conn{near, source, to}, nil
}

// forward is the buffer that a pipe lacks. Without it, two sides that write at once would block each other.
func forward(from, to net.Conn) {
	packets := make(chan []byte, 256)
	go func() {
		defer close(packets)
		for {
			packet := make([]byte, 4096)
			n, err := from.Read(packet)
			if err != nil {
				return
			}
			packets <- packet[:n]
		}
	}()
	for packet := range packets {
		_, _ = to.Write(packet) // the other side may have closed
	}
	_ = to.Close()
}

type conn struct {
	net.Conn
	local, remote netip.AddrPort
}

func (c conn) LocalAddr() net.Addr  { return net.TCPAddrFromAddrPort(c.local) }
func (c conn) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(c.remote) }

type listener struct {
	addr    netip.AddrPort
	backlog chan net.Conn
	open    context.Context
	close   context.CancelFunc
}

func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.backlog:
		return c, nil
	case <-l.open.Done():
		return nil, net.ErrClosed
	}
}

func (l *listener) Close() error {
	l.close()
	return nil
}

func (l *listener) Addr() net.Addr { return net.TCPAddrFromAddrPort(l.addr) }
