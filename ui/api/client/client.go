// Package client is the Go client for a node's REST API and event stream. The command line and the Terraform provider
// use it too.
//
// This package is stable, together with ui/api/types and every type that the two expose: a program that compiles
// against one release compiles against the next. All other packages of this module are internal. See
// docs/upgrade.md.
package client

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/lpmos/lpmos/ui/api/types"
)

// maxAnswer bounds what is read of an answer, in bytes.
const maxAnswer = 256 << 20

// Client speaks to one node.
type Client struct {
	base  *url.URL
	http  *http.Client
	name  string // in errors
	local bool
	key   Key
	pin   *revisionPin

	precondition http.Header // see IfVersion
}

// New makes a client of the node at an address such as http://127.0.0.1:8080.
// hc may be nil.
func New(address string, hc *http.Client) (*Client, error) {
	u, err := url.Parse(address)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" {
		return nil, fmt.Errorf("invalid node address %q; use a URL such as http://127.0.0.1:8080", address)
	}
	if hc == nil {
		hc = http.DefaultClient
	}
	return &Client{base: &url.URL{Scheme: u.Scheme, Host: u.Host}, http: hc, name: u.Host}, nil
}

// Name of the node in sentences: its host and port, or the file of its socket.
func (c *Client) Name() string { return c.name }

// Address of the node.
func (c *Client) Address() string { return c.base.String() }

// Error is a problem returned by the node.
type Error struct{ types.Problem }

// Error is the detail and what goes with it.
func (e *Error) Error() string {
	text := e.Detail
	if text == "" {
		text = strconv.Itoa(e.Status) + " " + e.Title
	}
	if len(e.Changed) > 0 {
		text += ": " + strings.Join(e.Changed, "; ")
	}
	return text
}

// StatusOf is the HTTP status of a refusal, or 0 for any other error.
func StatusOf(err error) int {
	var e *Error
	if errors.As(err, &e) {
		return e.Status
	}
	return 0
}

// ErrResultUnknown is wrapped by the error of a request that was sent, and that may have changed something, but
// whose response was lost.
var ErrResultUnknown = errors.New("the result is unknown, so check it before you try again")

// lostResponse adds ErrResultUnknown to an error, unless the request only reads.
func lostResponse(method, path string, err error) error {
	if method == http.MethodGet || path == lookupPath {
		return err
	}
	return fmt.Errorf("%w; %w", err, ErrResultUnknown)
}

// call makes a request that is answered with a T.
func call[T any](ctx context.Context, c *Client, method, path string, query url.Values, in any) (out T, err error) {
	err = c.request(ctx, method, path, query, in, &out)
	return out, err
}

func get[T any](ctx context.Context, c *Client, path string) (T, error) {
	return call[T](ctx, c, http.MethodGet, path, nil, nil)
}

// request is one call: in is a JSON body, out where the answer goes; both may be nil.
func (c *Client) request(ctx context.Context, method, path string, query url.Values, in, out any) error {
	var body io.Reader
	kind := ""
	if in != nil {
		b, err := json.Marshal(in)
		if err != nil {
			return fmt.Errorf("failed to encode the request: %w", err)
		}
		body, kind = bytes.NewReader(b), "application/json"
	}
	return c.send(ctx, method, path, query, kind, body, out)
}

func (c *Client) send(ctx context.Context, method, path string, query url.Values, kind string, body io.Reader, out any) error {
	res, err := c.open(ctx, method, path, query, kind, body)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	answer, err := c.readAll(res.Body)
	if err != nil {
		return lostResponse(method, path, err)
	}
	if out == nil {
		return nil
	}
	if err := json.Unmarshal(answer, out); err != nil {
		return fmt.Errorf("invalid response from node %s to %s %s: %w", c.name, method, path, err)
	}
	return nil
}

// open makes a call and gives its answer, to be read and closed, or the node's
// refusal as an *Error.
func (c *Client) open(ctx context.Context, method, path string, query url.Values, kind string, body io.Reader) (*http.Response, error) {
	u := c.base.JoinPath("/api/v1", path)
	u.RawQuery = query.Encode()
	var sent atomic.Bool
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{WroteHeaders: func() { sent.Store(true) }})
	req, err := http.NewRequestWithContext(ctx, method, u.String(), body)
	if err != nil {
		return nil, err
	}
	if kind != "" {
		req.Header.Set("Content-Type", kind)
	}
	c.show(req.Header)
	c.pin.addTo(req.Header)
	maps.Copy(req.Header, c.precondition)
	announceSize(req, body)
	res, err := c.http.Do(req)
	if err != nil && sent.Load() {
		return nil, lostResponse(method, path, fmt.Errorf("no response from node %s: %w", c.name, err))
	}
	if err != nil {
		return nil, fmt.Errorf("cannot reach node %s: %w", c.name, err)
	}
	c.pin.remember(res.Header)
	if res.StatusCode < 300 {
		return res, nil
	}
	defer res.Body.Close()
	answer, err := c.readAll(res.Body)
	if err != nil {
		return nil, err
	}
	e := &Error{Problem: *types.NewProblem(res.StatusCode, "")}
	if err := json.Unmarshal(answer, &e.Problem); err != nil {
		e.Detail = fmt.Sprintf("node %s returned %s", c.name, res.Status)
		if res.StatusCode == http.StatusBadGateway || res.StatusCode == http.StatusGatewayTimeout { // from a proxy
			return nil, lostResponse(method, path, e)
		}
	}
	return nil, e
}

// announceSize sends a file's size, so that a node without space can refuse it early.
func announceSize(req *http.Request, body io.Reader) {
	if f, ok := body.(interface{ Stat() (fs.FileInfo, error) }); ok {
		if fi, err := f.Stat(); err == nil && fi.Mode().IsRegular() {
			req.ContentLength = fi.Size()
		}
	}
}

func (c *Client) readAll(body io.Reader) ([]byte, error) {
	answer, err := io.ReadAll(io.LimitReader(body, maxAnswer))
	if err != nil {
		return nil, fmt.Errorf("failed to read the response from node %s: %w", c.name, err)
	}
	return answer, nil
}

// nonEmpty builds a query from the parameters that are set.
func nonEmpty(params map[string]string) url.Values {
	q := url.Values{}
	for name, v := range params {
		if v != "" {
			q.Set(name, v)
		}
	}
	return q
}

// segment escapes path elements and joins them.
func segment(words ...string) string {
	for i, w := range words {
		words[i] = url.PathEscape(w)
	}
	return strings.Join(words, "/")
}
