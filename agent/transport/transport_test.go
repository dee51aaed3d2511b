package transport

import (
	"bufio"
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lpmos/lpmos/agent/transport/transporttest"
	"github.com/lpmos/lpmos/agent/wire"
)

func TestAgainstARealServer(t *testing.T) {
	big := strings.Repeat("0123456789", 100_000)
	var conns atomic.Int32
	srv := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/echo":
			_, _ = io.Copy(w, r.Body)
		case "/chunked":
			w.(http.Flusher).Flush()
			_, _ = io.WriteString(w, big)
		case "/none":
			w.WriteHeader(http.StatusNoContent)
		case "/header":
			_, _ = io.WriteString(w, r.Header.Get("Content-Type")+" "+r.URL.RawQuery)
		case "/moved":
			http.Redirect(w, r, "/none", http.StatusTemporaryRedirect)
		case "/gzip":
			w.Header().Set("Content-Encoding", "gzip")
			_, _ = io.WriteString(w, "as sent"+r.Header.Get("Accept-Encoding"))
		case "/close":
			w.Header().Set("Connection", "close")
			_, _ = io.WriteString(w, "bye")
		}
	}))
	srv.Config.ConnState = func(_ net.Conn, s http.ConnState) {
		if s == http.StateNew {
			conns.Add(1)
		}
	}
	srv.Start()
	defer srv.Close()
	c := New(nil, time.Minute, nil)
	defer c.Close()
	for _, tc := range []struct {
		name         string
		method, path string
		body         []byte
		status       int
		want         string
	}{
		{"a body comes back", "POST", "/echo", []byte("hello"), 200, "hello"},
		{"an empty body", "POST", "/echo", nil, 200, ""},
		{"a chunked reply", "GET", "/chunked", nil, 200, big},
		{"no content", "GET", "/none", nil, 204, ""},
		{"headers and query", "POST", "/header?a=b", []byte("{}"), 200, "application/json a=b"},
		{"a redirect is not followed", "POST", "/moved", nil, 307, ""},
		{"gzip is neither requested nor unpacked", "GET", "/gzip", nil, 200, "as sent"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			resp, err := c.Do(t.Context(), nil, tc.method, srv.URL+tc.path, tc.body)
			if err != nil {
				t.Fatal(err)
			}
			got, err := io.ReadAll(resp.Body)
			if err != nil || string(got) != tc.want || resp.StatusCode != tc.status {
				t.Fatalf("status %d, %d bytes, %v", resp.StatusCode, len(got), err)
			}
			_ = resp.Body.Close()
		})
	}
	if n := conns.Load(); n != 1 {
		t.Errorf("%d connections for requests one after the other, want 1", n)
	}
	for range 2 {
		resp, err := c.Do(t.Context(), nil, "GET", srv.URL+"/close", nil)
		if err != nil {
			t.Fatal(err)
		}
		if got, _ := io.ReadAll(resp.Body); string(got) != "bye" {
			t.Fatalf("got %q", got)
		}
	}
}

// serve answers each connection with one fixed reply and closes it.
func serve(t *testing.T, reply string) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			_, _ = http.ReadRequest(bufio.NewReader(c))
			_, _ = io.WriteString(c, reply)
			_ = c.Close()
		}
	}()
	return "http://" + l.Addr().String() + "/"
}

func TestACutReplyIsNeverSuccess(t *testing.T) {
	for name, reply := range map[string]string{
		"in the status line": "HTTP/1.1 20",
		"in the header":      "HTTP/1.1 200 OK\r\nContent-Le",
		"in a stated body":   "HTTP/1.1 200 OK\r\nContent-Length: 10\r\n\r\n12345",
		"in a chunk":         "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\na\r\n12345",
		"before last chunk":  "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5\r\n12345\r\n",
		"in the trailer":     "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5\r\n12345\r\n0\r\n",
		"at once":            "",
	} {
		t.Run(name, func(t *testing.T) {
			resp, err := New(nil, time.Minute, nil).Do(t.Context(), nil, "GET", serve(t, reply), nil)
			if err == nil {
				_, err = io.ReadAll(resp.Body)
			}
			if err == nil || errors.Is(err, io.EOF) {
				t.Fatalf("error %v, want an unexpected end", err)
			}
		})
	}
}

func TestBadRepliesAreRefused(t *testing.T) {
	for name, reply := range map[string]string{
		"another protocol":        "SSH-2.0-OpenSSH\r\n\r\n",
		"two lengths":             "HTTP/1.1 200 OK\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\nab",
		"a negative length":       "HTTP/1.1 200 OK\r\nContent-Length: -1\r\n\r\n",
		"an empty length":         "HTTP/1.1 200 OK\r\nContent-Length:\r\n\r\n",
		"an unknown coding":       "HTTP/1.1 200 OK\r\nTransfer-Encoding: gzip, chunked\r\n\r\n",
		"a header for ever":       "HTTP/1.1 200 OK\r\n" + strings.Repeat("A: b\r\n", 20_000) + "\r\n",
		"interim for ever":        strings.Repeat("HTTP/1.1 103 Early\r\n\r\n", 5_000) + "HTTP/1.1 200 OK\r\n\r\n",
		"a field without a colon": "HTTP/1.1 200 OK\r\nA\r\n\r\n",
		"a protocol switch":       "HTTP/1.1 101 Switching\r\nConnection: Upgrade\r\nUpgrade: x\r\n\r\n",
	} {
		t.Run(name, func(t *testing.T) {
			if _, err := New(nil, time.Minute, nil).Do(t.Context(), nil, "GET", serve(t, reply), nil); err == nil {
				t.Fatal("accepted")
			}
		})
	}
}

func TestContextEndsARequest(t *testing.T) {
	release := make(chan struct{})
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { <-release }))
	defer srv.Close()
	defer close(release)
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if _, err := New(nil, time.Minute, nil).Do(ctx, nil, "GET", srv.URL, nil); !errors.Is(err, context.DeadlineExceeded) {
		t.Fatalf("error %v", err)
	}
}

func TestSilenceEndsARequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		release := make(chan struct{})
		var network transporttest.Network
		srv := network.Server(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Length", "5")
			w.(http.Flusher).Flush()
			<-release
		}))
		defer srv.Close()
		defer close(release)
		resp, err := New(nil, 50*time.Millisecond, network.Dial).Do(t.Context(), nil, "GET", srv.URL, nil)
		if err != nil {
			t.Fatal(err)
		}
		var timeout net.Error
		if _, err := io.ReadAll(resp.Body); !errors.As(err, &timeout) || !timeout.Timeout() {
			t.Fatalf("error %v, want a timeout", err)
		}
	})
}

// A busy node says so periodically, and the client waits. It does not wait for a stopped, silent one.
func TestAPeerThatSaysItIsAtWorkIsWaitedFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const stall = 300 * time.Millisecond
		stopped := make(chan struct{})
		var network transporttest.Network
		srv := network.Server(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			for range 8 {
				time.Sleep(stall / 4)
				w.WriteHeader(http.StatusProcessing)
			}
			if r.URL.Path == "/stops" {
				<-stopped
			}
			_, _ = io.WriteString(w, "done")
		}))
		defer srv.Close()
		defer close(stopped)
		c := New(nil, stall, network.Dial)
		resp, err := c.Do(t.Context(), nil, "GET", srv.URL+"/works", nil)
		if err != nil {
			t.Fatalf("given up after %v without a word, which it never was: %v", stall, err)
		}
		if got, err := io.ReadAll(resp.Body); string(got) != "done" || err != nil {
			t.Fatalf("%q, %v", got, err)
		}
		var timeout net.Error
		if _, err := c.Do(t.Context(), nil, "GET", srv.URL+"/stops", nil); !errors.As(err, &timeout) || !timeout.Timeout() {
			t.Fatalf("error %v, want a timeout", err)
		}
	})
}

// A peer that goes silent costs one wait, not one per pooled connection.
func TestSilenceIsWaitedForOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var frozen atomic.Bool
		var asked atomic.Int32
		stopped := make(chan struct{})
		var network transporttest.Network
		srv := network.Server(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if frozen.Load() {
				asked.Add(1)
				<-stopped
			}
			_, _ = io.Copy(w, r.Body)
		}))
		defer srv.Close()
		defer close(stopped)
		c := New(nil, 200*time.Millisecond, network.Dial)
		var open []*http.Response
		for range 4 { // at once, so that each has its connection
			resp, err := c.Do(t.Context(), nil, "POST", srv.URL, []byte("x"))
			if err != nil {
				t.Fatal(err)
			}
			open = append(open, resp)
		}
		for _, resp := range open {
			_, _ = io.ReadAll(resp.Body)
		}
		frozen.Store(true)
		if _, err := c.Do(t.Context(), nil, "POST", srv.URL, nil); err == nil {
			t.Fatal("answered")
		}
		if n := asked.Load(); n != 1 {
			t.Errorf("a silent peer was asked %d times", n)
		}
	})
}

func TestAPeerThatIsSilentInItsHandshakeIsLeft(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	c := New(anyServer, 100*time.Millisecond, nil)
	_, err = c.Do(t.Context(), nil, "GET", "https://"+l.Addr().String(), nil)
	var handshake *HandshakeError
	if !errors.As(err, &handshake) || !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("it ended with %v", err)
	}
}

var anyServer = &tls.Config{InsecureSkipVerify: true, MinVersion: tls.VersionTLS13}

// The server drops a reused connection after it has read the request. The retry needs a
// signature for the new connection.
func TestARetryIsSignedForItsOwnConnection(t *testing.T) {
	var requests atomic.Int32
	srv := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		exported, _ := r.TLS.ExportKeyingMaterial(wire.ExporterLabel, nil, wire.ExporterBytes)
		if _, err := wire.CheckRequest(r.Header.Get(wire.HeaderKey), r.Header.Get(wire.HeaderSignature), exported, r.Method, r.RequestURI, body); err != nil {
			t.Error(err)
		}
		if requests.Add(1) == 2 {
			panic(http.ErrAbortHandler)
		}
	}))
	defer srv.Close()
	_, key, _ := ed25519.GenerateKey(nil)
	c := New(anyServer, time.Minute, nil)
	for range 3 {
		resp, err := c.Do(t.Context(), key, "POST", srv.URL+"/a%2Fb?c=d", []byte("{}"))
		if err != nil {
			t.Fatal(err)
		}
		_ = resp.Body.Close()
	}
	if n := requests.Load(); n != 4 {
		t.Errorf("%d requests, want 3 and a retry", n)
	}
}

func TestPlainRequestsAreNotSignedAndShareNoConnectionWithTLS(t *testing.T) {
	srv := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.Header.Get(wire.HeaderSignature) != "" {
			t.Error("a plain request is signed")
		}
	}))
	defer srv.Close()
	_, key, _ := ed25519.GenerateKey(nil)
	c := New(anyServer, time.Minute, nil)
	if _, err := c.Do(t.Context(), key, "GET", srv.URL, nil); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Do(t.Context(), key, "GET", "https://"+srv.Listener.Addr().String(), nil); !errors.As(err, new(*HandshakeError)) {
		t.Errorf("error %v, want a failed handshake", err)
	}
}

// Neither a slow node, a slow caller nor an idle connection counts as a stall.
func TestSlowIsNotStalledAndIdleConnectionsExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const stall = time.Second
		near, far := net.Pipe()
		closed := make(chan time.Time, 1)
		go func() {
			_, _ = http.ReadRequest(bufio.NewReader(far))
			for _, b := range []byte("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n0\r\n\r\n") {
				time.Sleep(stall / 2)
				_, _ = far.Write([]byte{b})
			}
			_, _ = io.Copy(io.Discard, far)
			closed <- time.Now()
		}()
		c := New(nil, stall, func(context.Context, string, string) (net.Conn, error) { return near, nil })
		resp, err := c.Do(t.Context(), nil, "GET", "http://pipe.invalid/", nil)
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(3 * stall)
		if got, err := io.ReadAll(resp.Body); string(got) != "hello" || err != nil {
			t.Fatalf("%q, %v", got, err)
		}
		_ = resp.Body.Close()
		done := time.Now()
		if idle := (<-closed).Sub(done); idle != idleTimeout {
			t.Errorf("closed after %v, want %v", idle, idleTimeout)
		}
	})
}
