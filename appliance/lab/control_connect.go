//go:build linux

package lab

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"time"
)

// connectLimit is how long a machine may take to accept a connection.
const connectLimit = 10 * time.Second

// Connect joins in and out to a TCP port on the rack's network, which the host cannot reach by itself.
// It returns when the other end has closed the connection.
func (c *Client) Connect(ctx context.Context, to netip.AddrPort, in io.Reader, out io.Writer) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://rack/connect/"+url.PathEscape(to.String()), in)
	if err != nil {
		return fmt.Errorf("rack: %w", err)
	}
	resp, err := c.do(req)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	_, err = io.Copy(out, resp.Body)
	return err
}

// connect serves Client.Connect from the address of a node at the same site.
func (r *rack) connect(w http.ResponseWriter, req *http.Request) {
	stream := http.NewResponseController(w)
	if err := stream.EnableFullDuplex(); err != nil {
		reply(w, nil, err)
		return
	}
	w.Header().Set("Connection", "close") // the rest of the request may never come
	to, err := netip.ParseAddrPort(req.PathValue("address"))
	if err != nil {
		reply(w, nil, badRequest{err})
		return
	}
	var conn *net.TCPConn
	err = r.nodeNear(to.Addr()).cable.inside(func() (err error) {
		conn, err = (&net.Dialer{Timeout: connectLimit}).DialTCP(req.Context(), "tcp", netip.AddrPort{}, to)
		return err
	})
	if err != nil {
		reply(w, nil, fmt.Errorf("%w; is that machine installed and running?", err))
		return
	}
	sent := make(chan struct{})
	go func() {
		defer close(sent)
		_, _ = io.Copy(conn, req.Body) // either end may hang up at any time
		_ = conn.CloseWrite()
	}()
	_, _ = io.Copy(flushed{w}, conn)
	_ = conn.Close()
	_ = stream.SetReadDeadline(time.Now())
	<-sent
}
