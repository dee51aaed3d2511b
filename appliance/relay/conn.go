package relay

import (
	"io"
	"net"
	"slices"
	"sync"
	"time"
)

const (
	// flushTimeout is how long a closed connection may still send what was written, such as a logout.
	flushTimeout = 2 * time.Second
	maxQueued    = 64 // datagrams
)

// streamConn is a relayed TCP connection. The pipe gives it deadlines, which an upgraded HTTP connection lacks.
type streamConn struct {
	net.Conn
	flushThenClose func()
}

func newStreamConn(stream io.ReadWriteCloser) net.Conn {
	near, far := net.Pipe()
	go receive(stream, far)
	go func() {
		defer func() { _ = stream.Close() }()
		buffer := make([]byte, maxFrame)
		for {
			n, err := far.Read(buffer)
			if err != nil || writeFrame(stream, buffer[:n]) != nil {
				return
			}
		}
	}()
	return &streamConn{near, closeLater(stream)}
}

func (c *streamConn) Close() error {
	c.flushThenClose()
	return c.Conn.Close()
}

// closeLater returns a function that ends a stream even if a write to it is stuck.
func closeLater(stream io.Closer) func() {
	return sync.OnceFunc(func() {
		time.AfterFunc(flushTimeout, func() { _ = stream.Close() })
	})
}

// receive passes each frame on as one write, until either end is closed.
func receive(stream io.Reader, to net.Conn) {
	defer func() { _ = to.Close() }()
	for {
		data, err := readFrame(stream)
		if err != nil {
			return
		}
		if _, err := to.Write(data); err != nil {
			return
		}
	}
}

// packetConn is a relayed UDP socket. As with a real one, a write never blocks, and a read takes one datagram.
type packetConn struct {
	net.Conn // for reading
	queue    chan []byte
	closed   chan struct{}
	close    func()
}

func newPacketConn(stream io.ReadWriteCloser) net.Conn {
	near, far := net.Pipe()
	c := &packetConn{Conn: near, queue: make(chan []byte, maxQueued), closed: make(chan struct{})}
	c.close = sync.OnceFunc(func() {
		close(c.closed)
		closeLater(stream)()
	})
	go receive(stream, far)
	go c.send(stream)
	return c
}

func (c *packetConn) send(stream io.WriteCloser) {
	defer func() { _ = stream.Close() }()
	for {
		select {
		case datagram := <-c.queue:
			if writeFrame(stream, datagram) != nil {
				return
			}
		case <-c.closed:
			if len(c.queue) == 0 {
				return
			}
		}
	}
}

func (c *packetConn) Write(datagram []byte) (int, error) {
	select {
	case <-c.closed:
		return 0, net.ErrClosed
	default:
	}
	select {
	case c.queue <- slices.Clone(datagram):
	default: // lost, and the driver sends it again
	}
	return len(datagram), nil
}

func (c *packetConn) Read(p []byte) (int, error) {
	datagram := make([]byte, maxDatagram)
	n, err := c.Conn.Read(datagram)
	return copy(p, datagram[:n]), err
}

func (c *packetConn) Close() error {
	c.close()
	return c.Conn.Close()
}
