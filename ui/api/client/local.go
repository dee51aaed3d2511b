package client

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
)

// SocketIn returns the path of a node's local socket. Anyone who can open it is an administrator.
func SocketIn(dataDir string) string { return filepath.Join(dataDir, "lpmos.sock") }

// maxSocketPath is what sun_path holds (unix(7)).
const maxSocketPath = 107

// ShortPath returns a path to the socket that fits in a socket address. It is valid until done is
// called.
func ShortPath(path string) (short string, done func(), err error) {
	if len(path) <= maxSocketPath {
		return path, func() {}, nil
	}
	dir, err := os.Open(filepath.Dir(path))
	if err != nil {
		return "", nil, err
	}
	return fmt.Sprintf("/proc/self/fd/%d/%s", dir.Fd(), filepath.Base(path)), func() { dir.Close() }, nil
}

// AtTheNode returns a client that uses the local socket in this data directory.
func AtTheNode(dataDir string) *Client {
	path := SocketIn(dataDir)
	return &Client{base: &url.URL{Scheme: "http", Host: "localhost"}, name: path, local: true,
		http: &http.Client{Transport: &http.Transport{DialContext: DialAtTheNode(dataDir), MaxIdleConnsPerHost: 2}}}
}

// DialAtTheNode reaches the socket of the node with this data directory, whatever
// address is asked for.
func DialAtTheNode(dataDir string) func(ctx context.Context, network, address string) (net.Conn, error) {
	return func(ctx context.Context, _, _ string) (net.Conn, error) {
		short, done, err := ShortPath(SocketIn(dataDir))
		if err != nil {
			return nil, err
		}
		defer done()
		var d net.Dialer
		return d.DialContext(ctx, "unix", short)
	}
}

// Local reports whether the client uses a node's local socket.
func (c *Client) Local() bool { return c.local }

// DataDir returns the data directory whose socket the client uses, or "" if it is not local.
func (c *Client) DataDir() string {
	if !c.local {
		return ""
	}
	return filepath.Dir(c.name)
}

// LoginLink is the URL that signs a browser in. The code is in the fragment, which browsers do not
// send.
func LoginLink(dashboard, code string) string {
	return strings.TrimSuffix(dashboard, "/") + "/#login=" + code
}

// Key is a client's credential: an API token or a session cookie.
type Key struct {
	Token  string       // lpat_…
	Cookie *http.Cookie // its name and value count
}

// With returns a copy of the client that uses a key.
func (c *Client) With(k Key) *Client {
	other := *c
	other.key = k
	return &other
}

// At is a client of another node of the same cluster, which takes the same key.
func (c *Client) At(address string) (*Client, error) {
	if c.local {
		return nil, errors.New("other nodes cannot be reached through the local socket")
	}
	other, err := New(address, c.http)
	if err != nil {
		return nil, err
	}
	other.pin = c.pin
	if other.base.Scheme == "http" && c.base.Scheme == "https" {
		return nil, fmt.Errorf("node address %q: credentials obtained over https are only sent over https", address)
	}
	return other.With(c.key), nil
}

// show puts the key into a request.
func (c *Client) show(h http.Header) {
	switch {
	case c.key.Token != "":
		h.Set("Authorization", "Bearer "+c.key.Token)
	case c.key.Cookie != nil:
		h.Set("Cookie", c.key.Cookie.Name+"="+c.key.Cookie.Value)
	}
}
