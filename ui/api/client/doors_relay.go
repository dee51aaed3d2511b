package client

import (
	"context"
	"net"
	"net/http"
	"net/url"

	"github.com/coder/websocket"

	"github.com/lpmos/lpmos/ui/api/types"
)

// BeginRelayedTakeover is BeginTakeover for a machine that has no route to a node.
func (c *Client) BeginRelayedTakeover(ctx context.Context) (types.Takeover, error) {
	return call[types.Takeover](ctx, c, http.MethodGet, segment("takeover"), url.Values{"relay": {"true"}}, nil)
}

// RelayStream opens one connection to the node for a machine's relayed agent. It lasts until it is closed or ctx
// ends. With an empty machineID, the node serves only the boot image on it.
func (c *Client) RelayStream(ctx context.Context, machineID string) (net.Conn, error) {
	u := c.base.JoinPath("/api/v1", segment("takeover", "stream"))
	u.RawQuery = url.Values{"machine": {machineID}}.Encode()
	conn, err := c.dial(ctx, u)
	if err != nil {
		return nil, err
	}
	return websocket.NetConn(ctx, conn, websocket.MessageBinary), nil
}

// Relays lists the unfinished relayed installs at an SSH destination, or all if that is empty, newest first.
func (c *Client) Relays(ctx context.Context, destination string) ([]types.Relay, error) {
	query := url.Values{"destination": {destination}}
	list, err := call[types.Relays](ctx, c, http.MethodGet, segment("takeover", "relays"), query, nil)
	return list.Relays, err
}

// ReportFirstBoot tells the node how the wait for the OS of a relayed install has ended.
func (c *Client) ReportFirstBoot(ctx context.Context, task string, report types.FirstBootReport) (types.Task, error) {
	return call[types.Task](ctx, c, http.MethodPost, segment("tasks", task, "relayed-boot"), nil, report)
}
