package client

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
)

// RawRequest is a request that this package has no method for.
type RawRequest struct {
	Method string
	Path   string // escaped, and from the root: /api/v1/machines
	Query  url.Values
	Header http.Header
	Body   io.Reader
}

// Raw sends a request with the client's key, and returns the answer whatever its status. It follows no
// redirect, so the key reaches this node only.
func (c *Client) Raw(ctx context.Context, r RawRequest) (*http.Response, error) {
	u := c.base.JoinPath(r.Path)
	u.RawQuery = r.Query.Encode()
	req, err := http.NewRequestWithContext(ctx, r.Method, u.String(), r.Body)
	if err != nil {
		return nil, err
	}
	if r.Header != nil {
		req.Header = r.Header.Clone()
	}
	c.show(req.Header)
	announceSize(req, r.Body)
	direct := *c.http
	direct.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	res, err := direct.Do(req)
	if err != nil {
		return nil, fmt.Errorf("cannot reach node %s: %w", c.name, err)
	}
	return res, nil
}

// Key is the credential that the client sends. It is empty on a node's local socket.
func (c *Client) Key() Key { return c.key }
