package live

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"runtime"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/coder/websocket"
	"golang.org/x/sys/unix"
)

// pieceBytes is how much of a long frame has to leave within Limits.Write. A viewer that keeps reading
// never times out, however long the frame.
const pieceBytes = 32 << 10

// line carries frames to a viewer. Once ctx has ended, nothing more is begun.
type line interface {
	// sendAll sends frames in one write.
	sendAll(ctx context.Context, frames []outgoing) error
	// stream sends what write writes as one frame, piece by piece.
	stream(ctx context.Context, write func(*bufio.Writer) error) error
}

// outgoing is a message on its way to one viewer.
type outgoing struct {
	*message
	resumeAt uint64 // for a client that has received it
}

// pieces is a writer that hands on at most pieceBytes at a time.
type pieces func([]byte) error

func (send pieces) Write(b []byte) (n int, err error) {
	for piece := range slices.Chunk(b, pieceBytes) {
		if err := send(piece); err != nil {
			return n, err
		}
		n += len(piece)
	}
	return n, nil
}

// inPieces passes what write writes to send, a piece at a time.
func inPieces(ctx context.Context, write func(*bufio.Writer) error, send pieces) error {
	buffer := bufio.NewWriterSize(pieces(func(piece []byte) error {
		if err := context.Cause(ctx); err != nil {
			return err
		}
		// With 64 viewers that each use up a time slice, heartbeats would wait a third of a second.
		runtime.Gosched()
		return send(piece)
	}), pieceBytes)
	if err := write(buffer); err != nil {
		return err
	}
	return buffer.Flush()
}

// socketLine is a WebSocket. A write that has begun finishes or times out: cancelling it makes the
// library close the connection without a close frame.
type socketLine struct {
	conn    *websocket.Conn
	timeout time.Duration
	sent    atomic.Int64 // bytes, roughly, since keepAlive last looked
}

func (l *socketLine) stream(ctx context.Context, write func(*bufio.Writer) error) error {
	writing, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	stuck := time.AfterFunc(l.timeout, cancel)
	defer stuck.Stop()
	w, err := l.conn.Writer(writing, websocket.MessageText)
	if err != nil {
		return err
	}
	stuck.Stop() // only writes are timed: a snapshot may wait for its turn between them
	err = inPieces(ctx, write, func(piece []byte) error {
		stuck.Reset(l.timeout)
		defer stuck.Stop()
		l.sent.Add(pieceBytes)
		_, err := w.Write(piece)
		return err
	})
	if err != nil {
		return err
	}
	stuck.Reset(l.timeout)
	return w.Close()
}

// keepAlive returns when the viewer of a quiet line stops answering. On a busy line a ping waits behind
// the data, so there the timeout of writes decides.
func (l *socketLine) keepAlive(ctx context.Context, every time.Duration) error {
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(every):
		}
		if l.sent.Swap(0) > pieceBytes {
			continue
		}
		pingCtx, done := context.WithTimeout(context.WithoutCancel(ctx), every)
		err := l.conn.Ping(pingCtx)
		done()
		if err != nil && l.sent.Load() <= pieceBytes {
			return fmt.Errorf("the client is not responding: %w", err)
		}
	}
}

// eventLine is a stream of server-sent events.
type eventLine struct {
	w        http.ResponseWriter
	timeout  time.Duration
	resumeAt *uint64 // for a client that has received the frame being streamed
}

func (l eventLine) sendAll(ctx context.Context, frames []outgoing) error {
	if err := context.Cause(ctx); err != nil {
		return err
	}
	l.renew()
	for _, f := range frames {
		if _, err := fmt.Fprintf(l.w, "data: %s\n%s\n", f.text, eventID(f.resumeAt)); err != nil {
			return err
		}
	}
	return http.NewResponseController(l.w).Flush()
}

func (l eventLine) stream(ctx context.Context, write func(*bufio.Writer) error) error {
	if err := l.print("data: "); err != nil {
		return err
	}
	err := inPieces(ctx, write, func(piece []byte) error {
		l.renew()
		_, err := l.w.Write(piece)
		return err
	})
	if err != nil {
		return err
	}
	return l.print("\n%s\n", eventID(*l.resumeAt))
}

// eventID is the line whose value a client sends back as Last-Event-ID. The hello has none.
func eventID(resumeAt uint64) string {
	if resumeAt == 0 {
		return ""
	}
	return fmt.Sprintf("id: %d\n", resumeAt)
}

func (l eventLine) print(format string, args ...any) error {
	l.renew()
	if _, err := fmt.Fprintf(l.w, format, args...); err != nil {
		return err
	}
	return http.NewResponseController(l.w).Flush()
}

func (l eventLine) renew() {
	_ = http.NewResponseController(l.w).SetWriteDeadline(time.Now().Add(l.timeout)) // only writers in tests lack deadlines
}

// LimitUnsent is the ConnState hook for the dashboard's server. Left alone, the kernel queues up to 4 MB
// for a viewer and wakes the writer when a third has gone. A slow line then looks dead, its progress
// is half a minute old, and a client that has stopped reading goes unnoticed for hours.
func LimitUnsent(c net.Conn, state http.ConnState) {
	if secure, ok := c.(*tls.Conn); ok {
		c = secure.NetConn()
	}
	socket, ok := c.(syscall.Conn)
	if !ok || state != http.StateNew {
		return
	}
	if raw, err := socket.SyscallConn(); err == nil {
		// The connection works without it.
		_ = raw.Control(func(fd uintptr) {
			_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, pieceBytes)
		})
	}
}
