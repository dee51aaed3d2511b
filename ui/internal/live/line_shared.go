package live

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"math"
	"net"
	"net/http"
	"time"

	"github.com/coder/websocket"
)

// feedSocket is a viewer's WebSocket. It frames shared messages itself, because the library would
// compress each one again for every connection, and make a system call for each. The library does
// everything else. Its control frames cannot land inside ours, since both are single writes.
type feedSocket struct {
	socketLine
	hub      *Hub
	raw      net.Conn
	compress bool
}

// accept upgrades the request. If it fails, it has answered.
func (l *feedSocket) accept(w http.ResponseWriter, r *http.Request, options *websocket.AcceptOptions) (err error) {
	recorder := &hijackRecorder{ResponseWriter: w}
	l.conn, err = websocket.Accept(recorder, r, options)
	l.raw = recorder.conn
	l.compress = w.Header().Get("Sec-WebSocket-Extensions") != ""
	return err
}

// hijackRecorder remembers the connection that the library takes over.
type hijackRecorder struct {
	http.ResponseWriter
	conn net.Conn
}

func (h *hijackRecorder) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	conn, buffers, err := http.NewResponseController(h.ResponseWriter).Hijack()
	h.conn = conn
	return conn, buffers, err
}

// minDeflate is the length below which a message does not get shorter.
const minDeflate = 128

func (l *feedSocket) sendAll(ctx context.Context, frames []outgoing) error {
	if err := context.Cause(ctx); err != nil {
		return err
	}
	buffer, ok := l.hub.buffers.Get().(*bytes.Buffer)
	if !ok {
		buffer = new(bytes.Buffer)
	}
	defer l.hub.buffers.Put(buffer)
	buffer.Reset()
	for _, f := range frames {
		payload := f.text
		compressed := l.compress && len(payload) >= minDeflate
		if compressed {
			payload = l.hub.deflater.deflate(f.message)
		}
		buffer.Write(appendTextHeader(buffer.AvailableBuffer(), len(payload), compressed))
		buffer.Write(payload)
	}
	l.sent.Add(int64(buffer.Len()))
	if err := l.raw.SetWriteDeadline(time.Now().Add(l.timeout)); err != nil {
		return err
	}
	if _, err := l.raw.Write(buffer.Bytes()); err != nil {
		_ = l.conn.CloseNow() // no close frame can follow half a frame
		return err
	}
	return l.raw.SetWriteDeadline(time.Time{})
}

// appendTextHeader appends the header of a server's unfragmented text frame (RFC 6455, section 5.2).
func appendTextHeader(b []byte, length int, compressed bool) []byte {
	const fin, rsv1, opText = 0x80, 0x40, 0x01
	first := byte(fin | opText)
	if compressed {
		first |= rsv1
	}
	switch {
	case length < 126:
		return append(b, first, byte(length))
	case length <= math.MaxUint16:
		return binary.BigEndian.AppendUint16(append(b, first, 126), uint16(length))
	default:
		return binary.BigEndian.AppendUint64(append(b, first, 127), uint64(length))
	}
}
