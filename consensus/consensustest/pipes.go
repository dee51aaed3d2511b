package consensustest

import (
	"context"
	"net"
	"net/http"
	"sync"
	"syscall"
	"testing"
)

// Pipes is a net.Listener in memory, which a Bubble can wait for. Its connections seem to be of loopback.
type Pipes struct {
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

// NewPipes begins to listen.
func NewPipes() *Pipes { return &Pipes{conns: make(chan net.Conn), closed: make(chan struct{})} }

// Serve answers HTTP in memory until the test ends.
func Serve(t testing.TB, h http.Handler) *Pipes {
	p, server := NewPipes(), &http.Server{Handler: h}
	go func() { _ = server.Serve(p) }() // it ends with Close
	t.Cleanup(func() { _ = server.Close() })
	return p
}

// Dial connects to the listener.
func (p *Pipes) Dial() (net.Conn, error) {
	near, far := net.Pipe()
	select {
	case p.conns <- loopback{far}:
		return near, nil
	case <-p.closed:
		return nil, syscall.ECONNREFUSED
	}
}

// Client sends every request to the listener, whatever host its URL names.
func (p *Pipes) Client() *http.Client {
	dial := func(context.Context, string, string) (net.Conn, error) { return p.Dial() }
	return &http.Client{Transport: &http.Transport{DialContext: dial}}
}

// Accept waits for the next connection.
func (p *Pipes) Accept() (net.Conn, error) {
	select {
	case c := <-p.conns:
		return c, nil
	case <-p.closed:
		return nil, net.ErrClosed
	}
}

// Close refuses further connections.
func (p *Pipes) Close() error {
	p.once.Do(func() { close(p.closed) })
	return nil
}

// Addr is loopback without a port.
func (p *Pipes) Addr() net.Addr { return loopback{}.LocalAddr() }

type loopback struct{ net.Conn }

func (loopback) LocalAddr() net.Addr    { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)} }
func (l loopback) RemoteAddr() net.Addr { return l.LocalAddr() }
