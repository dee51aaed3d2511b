// Package transporttest has HTTP servers without sockets, so that tests of timeouts can run under synctest.
package transporttest

import (
	"bufio"
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"syscall"
)

// Network connects clients to its servers by pipes. The zero value is ready.
type Network struct {
	ports     atomic.Int32
	listeners sync.Map // by address
}

// Server starts a server, which the caller closes. With a certificate it speaks TLS and plain HTTP on one
// port, as a node does.
func (n *Network) Server(h http.Handler, certificates ...tls.Certificate) *httptest.Server {
	l := &listener{
		addr:  &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: int(n.ports.Add(1))},
		tls:   &tls.Config{MinVersion: tls.VersionTLS13, Certificates: certificates},
		conns: make(chan net.Conn),
	}
	l.open, l.close = context.WithCancel(context.Background())
	n.listeners.Store(l.addr.String(), l)
	s := &httptest.Server{Listener: l, Config: &http.Server{Handler: h}}
	s.Start()
	s.Client().Transport = &http.Transport{DialContext: n.Dial}
	if len(certificates) > 0 {
		s.URL = "https://" + l.addr.String()
	}
	return s
}

// Dial connects to a server of the network.
func (n *Network) Dial(_ context.Context, network, address string) (net.Conn, error) {
	found, _ := n.listeners.Load(address)
	l, ok := found.(*listener)
	if !ok || l.open.Err() != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Err: syscall.ECONNREFUSED}
	}
	near, far := net.Pipe()
	go l.relay(far)
	return near, nil
}

type listener struct {
	addr  net.Addr
	tls   *tls.Config
	conns chan net.Conn
	open  context.Context
	close context.CancelFunc
}

// tlsHandshake is the first byte that a TLS client sends.
const tlsHandshake = 0x16

// relay stands in for a socket's buffers: on a bare pipe, two ends that write at once wait for each other.
func (l *listener) relay(client net.Conn) {
	server, accepted := net.Pipe()
	hangUp := func() { _, _ = client.Close(), server.Close() }
	defer hangUp()
	defer context.AfterFunc(l.open, hangUp)()
	sent := bufio.NewReader(client)
	first, err := sent.Peek(1)
	if err != nil {
		return
	}
	if first[0] == tlsHandshake {
		accepted = tls.Server(accepted, l.tls)
	}
	select {
	case l.conns <- accepted:
	case <-l.open.Done():
		return
	}
	go func() {
		_, _ = io.Copy(server, sent)
		_ = server.Close()
	}()
	_, _ = io.Copy(client, server)
}

func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.open.Done():
		return nil, net.ErrClosed
	}
}

func (l *listener) Addr() net.Addr { return l.addr }

// Close also ends the connections.
func (l *listener) Close() error {
	l.close()
	return nil
}
