package client

import (
	"context"
	"net/http"
	"net/url"

	"github.com/lpmos/lpmos/ui/api"
)

// ReviewTask returns a task as an approval with or without a restart would find it.
func (c *Client) ReviewTask(ctx context.Context, id string, restart bool) (api.Task, error) {
	return call[api.Task](ctx, c, http.MethodGet, segment("tasks", id), restartQuery(restart), nil)
}

// RetryWithRestart is RetryTask, and lets the task's machine be restarted.
func (c *Client) RetryWithRestart(ctx context.Context, id string) (api.Task, error) {
	return call[api.Task](ctx, c, http.MethodPost, segment("tasks", id, "retry"), restartQuery(true), nil)
}

func restartQuery(restart bool) url.Values {
	if !restart {
		return nil
	}
	return url.Values{"restart": {"true"}}
}
