// Package transport sends the agent's HTTP requests. It adds two things to net/http: a
// request is signed for the TLS connection that carries it, and it fails when the node
// stalls, however long it may take otherwise. Redirects, proxies and compression are off.
package transport

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"os"
	"sync/atomic"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

const (
	maxHeaderBytes = 64 << 10 // of a reply and all the 1xx replies before it
	maxIdle        = 64
	maxIdlePerHost = wire.MaxLanes + 2
	idleTimeout    = 20 * time.Second // nodes limit their connections
	// A node is at most one region away, and a dead one must not keep its machines waiting.
	dialTimeout = 2500 * time.Millisecond
)

// Client sends requests. It is safe for concurrent use.
type Client struct {
	http  *http.Transport
	stall time.Duration
}

// New returns a client that verifies nodes with trust and gives up on one that sends
// nothing, not even a 1xx reply, for the duration stall. dial may be nil.
func New(trust *tls.Config, stall time.Duration, dial func(ctx context.Context, network, address string) (net.Conn, error)) *Client {
	if dial == nil {
		dial = (&net.Dialer{Timeout: dialTimeout}).DialContext
	}
	plain := func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return &watchedConn{Conn: conn}, nil
	}
	secure := func(ctx context.Context, network, address string) (net.Conn, error) {
		raw, err := plain(ctx, network, address)
		if err != nil {
			return nil, err
		}
		ctx, cancel := context.WithTimeout(ctx, stall)
		defer cancel()
		conn := tls.Client(raw, trust)
		if err := conn.HandshakeContext(ctx); err != nil {
			_ = raw.Close()
			return nil, &HandshakeError{err}
		}
		return conn, nil
	}
	return &Client{stall: stall, http: &http.Transport{
		DialContext:            plain,
		DialTLSContext:         secure,
		DisableCompression:     true,
		MaxResponseHeaderBytes: maxHeaderBytes,
		MaxIdleConns:           maxIdle,
		MaxIdleConnsPerHost:    maxIdlePerHost,
		IdleConnTimeout:        idleTimeout,
		ReadBufferSize:         16 << 10,
	}}
}

// Close closes the idle connections.
func (c *Client) Close() { c.http.CloseIdleConnections() }

// HandshakeError means that the peer accepted the connection, but did not prove its
// identity or does not speak TLS.
type HandshakeError struct{ Err error }

func (e *HandshakeError) Error() string { return "TLS: " + e.Err.Error() }
func (e *HandshakeError) Unwrap() error { return e.Err }

// Do sends a request, with a JSON body or none. Over TLS it is signed with key, unless
// that is nil. The caller closes the body of the reply.
func (c *Client) Do(ctx context.Context, key ed25519.PrivateKey, method, url string, body []byte) (*http.Response, error) {
	req, err := http.NewRequest(method, url, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	if body != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	// All requests of the agent are safe to repeat. This empty header is not sent; it lets
	// net/http retry a POST when a reused connection turns out to be dead.
	req.Header["Idempotency-Key"] = nil

	// A stall cancels the request. With a read deadline instead, net/http would retry and
	// wait again on every idle connection to the same node.
	ctx, cancel := context.WithCancelCause(ctx)
	watchdog := time.AfterFunc(c.stall, func() { cancel(os.ErrDeadlineExceeded) })
	defer watchdog.Stop()
	feed := func() { watchdog.Reset(c.stall) }
	var plain net.Conn // nil under TLS
	trace := &httptrace.ClientTrace{
		GetConn: func(string) { watchdog.Stop() }, // connecting has its own timeouts
		// GotConn runs on this goroutine before each attempt is written.
		GotConn: func(got httptrace.GotConnInfo) {
			conn := got.Conn
			if secure, ok := conn.(*tls.Conn); ok {
				conn = secure.NetConn()
				if err := sign(req, body, key, secure.ConnectionState()); err != nil {
					cancel(err)
				}
			} else {
				plain = conn.(*watchedConn).Conn
			}
			conn.(*watchedConn).onRead.Store(&feed)
			feed()
		},
		WroteRequest: func(httptrace.WroteRequestInfo) { feed() },
	}
	resp, err := c.http.RoundTrip(req.WithContext(httptrace.WithClientTrace(ctx, trace)))
	switch {
	case err == io.EOF: // no caller must mistake this for the end of a reply
		err = io.ErrUnexpectedEOF
	case err == nil && resp.StatusCode < 200: // after a 101, reads could not be cancelled
		_ = resp.Body.Close()
		err = fmt.Errorf("unexpected status %d", resp.StatusCode)
	}
	if err != nil {
		cancel(nil)
		return nil, err
	}
	resp.Body = &watchedBody{byPieces(resp.Body, resp.ContentLength, plain), watchdog, c.stall, cancel}
	return resp, nil
}

// sign proves that the request comes from the holder of key, on this connection.
func sign(req *http.Request, body []byte, key ed25519.PrivateKey, on tls.ConnectionState) error {
	if key == nil {
		return nil
	}
	exported, err := on.ExportKeyingMaterial(wire.ExporterLabel, nil, wire.ExporterBytes)
	if err != nil {
		return fmt.Errorf("sign the request: %w", err)
	}
	public, signature := wire.SignRequest(key, exported, req.Method, req.URL.RequestURI(), body)
	req.Header.Set(wire.HeaderKey, public)
	req.Header.Set(wire.HeaderSignature, signature)
	return nil
}

// watchedConn feeds the watchdog of its current request whenever bytes arrive.
type watchedConn struct {
	net.Conn
	onRead atomic.Pointer[func()]
}

func (c *watchedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if feed := c.onRead.Load(); feed != nil && n > 0 {
		(*feed)()
	}
	return n, err
}

// watchedBody runs the watchdog only during a read: a slow caller is not a stalled node.
type watchedBody struct {
	io.ReadCloser
	watchdog *time.Timer
	stall    time.Duration
	cancel   context.CancelCauseFunc
}

func (b *watchedBody) Read(p []byte) (int, error) {
	b.watchdog.Reset(b.stall)
	defer b.watchdog.Stop()
	return b.ReadCloser.Read(p)
}

func (b *watchedBody) Close() error {
	defer b.cancel(nil)
	return b.ReadCloser.Close()
}
