package netboot

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/netboot/bootfile"
	"github.com/lpmos/lpmos/netboot/internal/limits"
	"github.com/lpmos/lpmos/netboot/pxe"
)

// End to end: queued machines see the wait on their timeline and eventually get the file. Requests
// that cost no bytes do not wait.
func TestMachinesWaitForTheirTurnWhereItIsSeen(t *testing.T) {
	big := bytes.Repeat([]byte("kernel"), limits.TurnBytes/6+1)
	fsys := testFilesWithout()
	kernel := *fsys[pxe.FileKernel]
	kernel.Data = big
	fsys[pxe.FileKernel] = &kernel
	s := newSetup(t, ModeDHCP)
	var err error
	if s.cfg.Files, err = bootfile.LoadFiles(fsys); err != nil {
		t.Fatal(err)
	}
	s.queue.Places = 1
	for n := range 3 {
		s.events.SetAddr(turnMAC(n), turnAddr(n))
	}
	// ask is a request of the nth machine.
	ask := func(n int, method string, header ...string) *httptest.ResponseRecorder {
		local := &net.TCPAddr{IP: net.IPv4(10, 77, 0, 1), Port: 80}
		req := httptest.NewRequestWithContext(context.WithValue(t.Context(), http.LocalAddrContextKey, local), method, "/boot/"+pxe.FileKernel, nil)
		req.RemoteAddr = netip.AddrPortFrom(turnAddr(n), 4000).String()
		for i := 0; i+1 < len(header); i += 2 {
			req.Header.Set(header[i], header[i+1])
		}
		w := httptest.NewRecorder()
		s.Handler().ServeHTTP(w, req)
		return w
	}
	place, err := s.queue.Take(t.Context(), turnAddr(9), nil)
	if err != nil {
		t.Fatal(err)
	}
	answers := make(chan *httptest.ResponseRecorder)
	for n := range 2 {
		go func() { answers <- ask(n, "GET") }()
		for s.Transfers().Waiting != n+1 {
			time.Sleep(time.Millisecond)
		}
	}
	etag := s.get("HEAD", "/boot/"+pxe.FileKernel).Header().Get("ETag")
	if w := ask(2, "GET", "If-None-Match", etag); w.Code != 304 || len(etag) != 66 {
		t.Errorf("who has the file is told %d; the tag is %s", w.Code, etag)
	}
	place()
	for range 2 {
		if w := <-answers; w.Code != 200 || !bytes.Equal(w.Body.Bytes(), big) {
			t.Errorf("a machine has %d bytes, %d", w.Body.Len(), w.Code)
		}
	}
	for n, want := range []string{"is queued to download vmlinuz behind 0 other machines", "is queued to download vmlinuz behind 1 other machine"} {
		seen := s.Events().Of(turnMAC(n))
		if len(seen) != 3 || seen[0].Text != want || !strings.HasPrefix(seen[1].Text, "is downloading vmlinuz over HTTP after waiting for ") || !strings.HasPrefix(seen[2].Text, "downloaded vmlinuz over HTTP") {
			t.Errorf("machine %d: %+v", n, seen)
		}
	}
	if st := s.Stats(); st["http.wait"] != 2 || st["http.wait.given up"] != 0 || st["http.overtime"] != 0 {
		t.Errorf("stats %v", st)
	}
	// A part of the file is a transfer as well, and its tag is the same.
	if w := ask(2, "GET", "Range", "bytes=5-9"); w.Code != 206 || w.Body.String() != "lkern" || w.Header().Get("ETag") != etag {
		t.Errorf("a range: %d %q %s", w.Code, w.Body, w.Header().Get("ETag"))
	}
}

func turnAddr(n int) netip.Addr { return netip.AddrFrom4([4]byte{10, 77, 1, byte(n)}) }

func turnMAC(n int) string { return fmt.Sprintf("52:54:00:00:0d:%02x", n) }
