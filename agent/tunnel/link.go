package tunnel

import (
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

// deadTime is how long a connection may be silent.
const deadTime = 30 * time.Second

var errSilent = fmt.Errorf("no data received for %s", deadTime)

// link makes a net.Conn of a socket, or of the pipes of ssh. It closes itself when a read has waited for deadTime.
type link struct {
	io.ReadWriteCloser
	noSocket
	close    func() error
	watchdog *time.Timer
	timedOut atomic.Bool
}

func newLink(conn io.ReadWriteCloser) *link {
	l := &link{ReadWriteCloser: conn, close: sync.OnceValue(conn.Close)}
	l.watchdog = time.AfterFunc(deadTime, func() {
		l.timedOut.Store(true)
		_ = l.Close()
	})
	return l
}

func (l *link) Read(p []byte) (int, error) {
	l.watchdog.Reset(deadTime)
	defer l.watchdog.Stop()
	n, err := l.ReadWriteCloser.Read(p)
	return n, l.explain(err)
}

func (l *link) Write(p []byte) (int, error) {
	n, err := l.ReadWriteCloser.Write(p)
	return n, l.explain(err)
}

func (l *link) Close() error { return l.close() }

func (l *link) explain(err error) error {
	if err != nil && l.timedOut.Load() {
		return errSilent
	}
	return err
}

// noSocket completes a net.Conn that has neither addresses nor deadlines. The HTTP client and TLS need none:
// they cancel by closing.
type noSocket struct{}

func (noSocket) LocalAddr() net.Addr              { return &net.TCPAddr{} }
func (noSocket) RemoteAddr() net.Addr             { return &net.TCPAddr{} }
func (noSocket) SetDeadline(time.Time) error      { return os.ErrNoDeadline }
func (noSocket) SetReadDeadline(time.Time) error  { return os.ErrNoDeadline }
func (noSocket) SetWriteDeadline(time.Time) error { return os.ErrNoDeadline }
