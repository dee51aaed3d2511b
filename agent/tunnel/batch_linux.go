package tunnel

import (
	"bufio"
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"time"
)

const (
	// wakeBytes arrive within wakeTime from 26 Mbit/s on. The end of a burst is delayed by wakeTime at most.
	wakeBytes = 64 << 10
	wakeTime  = 20 * time.Millisecond
	// A read of bulkBytes, about a full packet, suggests that more is coming.
	bulkBytes = 1200
)

// batchedReader has the kernel wake it once for many packets while image data flows. On a slow CPU, a wake-up for
// each packet costs more than unpacking does.
type batchedReader struct {
	conn     *net.TCPConn
	socket   syscall.RawConn
	batching bool
}

func batchReads(conn net.Conn) io.Reader {
	tcp, isTCP := conn.(*net.TCPConn)
	if !isTCP {
		return conn
	}
	socket, err := tcp.SyscallConn()
	if err != nil {
		return conn
	}
	return bufio.NewReaderSize(&batchedReader{conn: tcp, socket: socket}, 4*wakeBytes) // TLS reads record by record
}

// Read ignores errors from setting options: on a closed socket the read fails too.
func (r *batchedReader) Read(p []byte) (int, error) {
	if r.batching {
		_ = r.conn.SetReadDeadline(time.Now().Add(wakeTime))
		n, err := r.conn.Read(p)
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			return n, err
		}
		_ = r.conn.SetReadDeadline(time.Time{})
		r.wakeAt(1)
	}
	n, err := r.conn.Read(p)
	r.batching = n >= bulkBytes
	if r.batching {
		r.wakeAt(wakeBytes)
	}
	return n, err
}

func (r *batchedReader) wakeAt(bytes int) {
	_ = r.socket.Control(func(fd uintptr) {
		_ = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVLOWAT, bytes)
	})
}
