package transport

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"syscall"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/testkit"
)

// markedBody notes the socket's low-water mark at each read.
type markedBody struct {
	io.ReadCloser
	conn  *net.TCPConn
	marks []int
}

func (b *markedBody) Read(p []byte) (int, error) {
	b.marks = append(b.marks, lowWater(b.conn))
	return b.ReadCloser.Read(p)
}

func lowWater(conn *net.TCPConn) (mark int) {
	socket, _ := conn.SyscallConn() // the mark stays 0
	_ = socket.Control(func(fd uintptr) { mark, _ = syscall.GetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVLOWAT) })
	return mark
}

func TestAReadWaitsForTheRestOfItsPiece(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	conn, err := net.DialTCP("tcp", nil, server.Listener.Addr().(*net.TCPAddr))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	const size = 2*wire.PieceBytes + 500
	marked := &markedBody{ReadCloser: io.NopCloser(bytes.NewReader(make([]byte, size))), conn: conn}
	body := byPieces(marked, size, conn)
	for _, n := range []int{100, wire.PieceBytes, wire.PieceBytes, 400, 1} {
		_, _ = body.Read(make([]byte, n)) // the last is at the end
		mark := lowWater(conn)
		if mark != 1 {
			t.Errorf("a read leaves the mark at %d, so a short reply would wake nobody", mark)
		}
	}
	want := []int{wire.PieceBytes, wire.PieceBytes - 100, wire.PieceBytes - 100, 400, 1}
	if fmt.Sprint(marked.marks) != fmt.Sprint(want) {
		t.Errorf("the reads waited for %v bytes, want %v", marked.marks, want)
	}
}

// A node with a low limit and many machines sends each far less than a piece before it would count as stalled.
func TestATrickleIsNoStall(t *testing.T) {
	taken := make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Length", fmt.Sprint(2*wire.PieceBytes))
		for {
			_, _ = w.Write([]byte{1}) // the client would miss it
			w.(http.Flusher).Flush()
			select {
			case <-taken:
				time.Sleep(pieceTime / 10) // the link's pace
			case <-r.Context().Done():
				return
			}
		}
	}))
	defer server.Close()
	c := New(nil, testkit.Patience, nil)
	resp, err := c.Do(t.Context(), nil, "GET", server.URL, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	_, ok := resp.Body.(*watchedBody).ReadCloser.(*pieceBody)
	if !ok {
		t.Fatal("the body is not read by pieces")
	}
	for i := range 3 {
		if _, err := resp.Body.Read(make([]byte, wire.PieceBytes)); err != nil {
			t.Fatalf("byte %d: %v", i, err)
		}
		taken <- struct{}{}
	}
}
