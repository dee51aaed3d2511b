package client

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"strings"

	"github.com/coder/websocket"

	"github.com/lpmos/lpmos/ui/api/types"
)

// Update is one frame of the socket: Snapshot if it is one, else Frame.
type Update struct {
	Frame    *types.Frame
	Snapshot *types.Snapshot
}

// Watch is an open socket.
type Watch struct{ conn *websocket.Conn }

// Watch follows the fleet: from a snapshot on, or from since if that is not 0
// and the node still has what came after it.
func (c *Client) Watch(ctx context.Context, since uint64) (*Watch, error) {
	return c.watch(ctx, sinceQuery(since))
}

// WatchTasks is Watch with only these tasks and their machines in snapshots, which may be none. Other frames are the same.
func (c *Client) WatchTasks(ctx context.Context, since uint64, tasks []string) (*Watch, error) {
	return c.watch(ctx, "snapshot_tasks="+url.QueryEscape(strings.Join(tasks, ","))+"&"+sinceQuery(since))
}

func (c *Client) watch(ctx context.Context, query string) (*Watch, error) {
	u := c.base.JoinPath("/ws")
	u.RawQuery = query
	conn, err := c.dial(ctx, u)
	if err != nil {
		return nil, err
	}
	return &Watch{conn: conn}, nil
}

// Subscribe chooses what is sent; see types.Subscribe.
func (w *Watch) Subscribe(ctx context.Context, s types.Subscribe) error {
	s.Type = "subscribe"
	b, err := json.Marshal(s)
	if err != nil {
		return fmt.Errorf("failed to encode the subscription: %w", err)
	}
	return w.Send(ctx, b)
}

// Send sends a frame as it is.
func (w *Watch) Send(ctx context.Context, frame []byte) error {
	return w.conn.Write(ctx, websocket.MessageText, frame)
}

// Next waits for a frame. After an error, watch again from the last index.
func (w *Watch) Next(ctx context.Context) (Update, error) {
	_, b, err := w.conn.Read(ctx)
	if err != nil {
		return Update{}, err
	}
	var head struct {
		Type string `json:"type"`
	}
	if err := json.Unmarshal(b, &head); err != nil {
		return Update{}, fmt.Errorf("failed to read an event frame: %w", err)
	}
	var u Update
	if head.Type == types.FrameSnapshot {
		u.Snapshot = new(types.Snapshot)
		err = json.Unmarshal(b, u.Snapshot)
	} else {
		u.Frame = new(types.Frame)
		err = json.Unmarshal(b, u.Frame)
	}
	if err != nil {
		return Update{}, fmt.Errorf("failed to read an event frame of type %q: %w", head.Type, err)
	}
	return u, nil
}

// Close ends the watch.
func (w *Watch) Close() error { return w.conn.Close(websocket.StatusNormalClosure, "") }
