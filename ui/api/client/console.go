package client

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"github.com/coder/websocket"

	"github.com/lpmos/lpmos/ui/api/types"
)

// Console is an open console of a machine.
type Console struct{ conn *websocket.Conn }

// Console opens a machine's console.
func (c *Client) Console(ctx context.Context, req types.ConsoleRequest) (*Console, error) {
	u := c.base.JoinPath("/api/v1", segment("machines", req.MachineID, "console"))
	u.RawQuery = url.Values{"agent": {strconv.FormatBool(req.Agent)}, "dump": {strconv.FormatBool(req.Dump)}}.Encode()
	conn, err := c.dial(ctx, u)
	if err != nil {
		return nil, err
	}
	return &Console{conn}, nil
}

// Next waits for a frame.
func (c *Console) Next(ctx context.Context) (f types.ConsoleFrame, err error) {
	_, b, err := c.conn.Read(ctx)
	if err == nil {
		err = json.Unmarshal(b, &f)
	}
	return f, err
}

// Type sends keys to the machine.
func (c *Console) Type(ctx context.Context, keys []byte) error {
	for part := range slices.Chunk(keys, types.MaxConsoleKeys) {
		if err := c.conn.Write(ctx, websocket.MessageBinary, part); err != nil {
			return err
		}
	}
	return nil
}

// Close leaves the console.
func (c *Console) Close() error { return c.conn.Close(websocket.StatusNormalClosure, "") }

// dial opens a WebSocket, or returns the node's refusal as an *Error.
func (c *Client) dial(ctx context.Context, u *url.URL) (*websocket.Conn, error) {
	// The node accepts only its own origin.
	header := http.Header{"Origin": {c.base.Scheme + "://" + c.base.Host}}
	c.show(header)
	conn, res, err := websocket.Dial(ctx, u.String(), &websocket.DialOptions{HTTPClient: c.http, HTTPHeader: header})
	if err != nil {
		if res != nil && res.StatusCode != http.StatusSwitchingProtocols {
			e := &Error{Problem: *types.NewProblem(res.StatusCode, "the node refused the WebSocket connection: "+res.Status)}
			_ = json.NewDecoder(res.Body).Decode(&e.Problem) // in the node's own words, if it gave any
			return nil, e
		}
		return nil, fmt.Errorf("failed to open a WebSocket to node %s: %w", c.name, err)
	}
	conn.SetReadLimit(maxAnswer)
	return conn, nil
}
