package tunnel

import (
	"bytes"
	"context"
	"crypto/rand"
	"io"
	"net"
	"sync"
	"testing"
	"time"
)

const secret = "0123456789abcdef0123456789abcdef"

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// memoryPort is a listening port for synctest's fake time.
type memoryPort struct {
	net.Listener
	conns  chan net.Conn
	closed chan struct{}
}

func (p *memoryPort) Accept() (net.Conn, error) {
	select {
	case conn := <-p.conns:
		return conn, nil
	case <-p.closed:
		return nil, net.ErrClosed
	}
}

func (p *memoryPort) Close() error {
	close(p.closed)
	return nil
}

func listen(t *testing.T) (*Listener, *memoryPort) {
	port := &memoryPort{conns: make(chan net.Conn), closed: make(chan struct{})}
	l := Listen(port, secret)
	t.Cleanup(func() { _ = l.Close() })
	return l, port
}

// path is a network path with huge buffers.
type path struct {
	from  byte // the last byte of the client's address
	kbit  int  // 0: unlimited
	delay time.Duration
	cut   chan struct{} // once closed, nothing arrives, not even a close
}

type addressedConn struct {
	net.Conn
	from byte
}

func (c addressedConn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(192, 0, 2, c.from)} }

func (p *memoryPort) dial(t *testing.T, over path) net.Conn {
	client, near := net.Pipe()
	far, server := net.Pipe()
	var carriers sync.WaitGroup
	carriers.Go(func() { over.carry(near, far) })
	carriers.Go(func() { over.carry(far, near) })
	t.Cleanup(func() {
		_, _ = near.Close(), far.Close()
		carriers.Wait()
	})
	p.conns <- addressedConn{server, over.from}
	return client
}

func (p path) carry(from, to net.Conn) {
	type packet struct {
		data []byte // empty: the end
		due  time.Time
	}
	queue := make(chan packet, 1024)
	go func() {
		defer close(queue)
		buffer, free := make([]byte, 20<<10), time.Now()
		for {
			n, err := from.Read(buffer)
			if free.Before(time.Now()) {
				free = time.Now()
			}
			if p.kbit > 0 {
				free = free.Add(time.Duration(8*n) * time.Millisecond / time.Duration(p.kbit))
			}
			queue <- packet{bytes.Clone(buffer[:n]), free.Add(p.delay)}
			if err != nil {
				return
			}
		}
	}()
	for next := range queue {
		time.Sleep(time.Until(next.due))
		select {
		case <-p.cut:
			continue
		default:
		}
		if len(next.data) == 0 {
			_ = to.Close()
		}
		_, _ = to.Write(next.data)
	}
}

// The first byte of a connection says what the fake node does.
const (
	askEcho  = "e"
	askFlood = "f"
	askWord  = "w"
)

func dialFakeNode(context.Context) (io.ReadWriteCloser, error) {
	client, node := net.Pipe()
	go func() {
		defer func() { _ = node.Close() }()
		ask := make([]byte, 1)
		_, err := node.Read(ask)
		switch string(ask) {
		case askEcho:
			_, _ = io.Copy(node, node)
		case askWord:
			_, _ = io.WriteString(node, "word")
		case askFlood:
			zeros := make([]byte, maxPayload)
			for err == nil {
				_, err = node.Write(zeros)
			}
		}
	}()
	return client, nil
}

// startRelay returns where the result of Serve arrives.
func startRelay(t *testing.T, conn io.ReadWriteCloser) <-chan error {
	t.Helper()
	relay, err := Connect(t.Context(), conn, secret)
	check(t, err)
	ended := make(chan error, 1)
	go func() { ended <- relay.Serve(t.Context(), dialFakeNode) }()
	return ended
}

func ask(t *testing.T, l *Listener, what string) net.Conn {
	t.Helper()
	conn, err := l.Dial(t.Context(), "tcp", "anywhere:80")
	check(t, err)
	_, err = io.WriteString(conn, what)
	check(t, err)
	return conn
}

func checkEcho(t *testing.T, conn net.Conn, size int) {
	t.Helper()
	sent, got := make([]byte, size), make([]byte, size)
	_, _ = rand.Read(sent)
	go func() { _, _ = conn.Write(sent) }()
	if _, err := io.ReadFull(conn, got); err != nil || !bytes.Equal(got, sent) {
		t.Errorf("%d bytes did not come back as sent: %v", size, err)
	}
}
