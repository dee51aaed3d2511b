package client

import (
	"context"
	"net/http"
)

// RecordMachine has a machine that waits in the agent record its hardware, and returns the file.
func (c *Client) RecordMachine(ctx context.Context, id string) ([]byte, error) {
	res, err := c.open(ctx, http.MethodPost, segment("machines", id, "recording"), nil, "", nil)
	if err != nil {
		return nil, err
	}
	defer func() { _ = res.Body.Close() }()
	return c.readAll(res.Body)
}
