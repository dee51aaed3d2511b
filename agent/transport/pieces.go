package transport

import (
	"io"
	"net"
	"syscall"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

// pieceTime is how long a read waits for the rest of a piece. Then it takes what has come, so that a trickle is
// not mistaken for a stall.
const pieceTime = 200 * time.Millisecond

// pieceBody has the kernel wake its reader when a piece is whole, and not for every packet. Nothing can be verified
// or passed on before that, and on a slow link the wake-ups take more processor time than unpacking does.
type pieceBody struct {
	io.ReadCloser
	socket     syscall.RawConn
	read, size int64
}

// byPieces wraps a body of a known size, if its bytes come straight from a socket.
func byPieces(body io.ReadCloser, size int64, conn net.Conn) io.ReadCloser {
	tcp, ok := conn.(*net.TCPConn)
	if !ok || size <= wire.PieceBytes {
		return body
	}
	socket, err := tcp.SyscallConn()
	if err != nil {
		return body
	}
	return &pieceBody{ReadCloser: body, socket: socket, size: size}
}

func (b *pieceBody) Read(p []byte) (int, error) {
	if b.read == b.size { // the connection may be serving another request
		return b.ReadCloser.Read(p)
	}
	// If net/http has some of these bytes in its buffer, it returns them without waiting.
	b.wakeAt(min(b.size-b.read, wire.PieceBytes-b.read%wire.PieceBytes))
	defer b.wakeAt(1) // the next reply on this connection may be short
	defer time.AfterFunc(pieceTime, func() { b.wakeAt(1) }).Stop()
	n, err := b.ReadCloser.Read(p)
	b.read += int64(n)
	return n, err
}

// wakeAt sets SO_RCVLOWAT, which epoll heeds. If the bytes are already there, Linux wakes the reader at once.
func (b *pieceBody) wakeAt(bytes int64) {
	_ = b.socket.Control(func(fd uintptr) { // on a closed socket the read fails too
		_ = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVLOWAT, int(bytes))
	})
}
