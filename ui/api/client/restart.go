package client

import (
	"context"
	"net/http"
	"net/url"
	"strconv"

	"github.com/lpmos/lpmos/ui/api/types"
)

// ReviewTask returns a task as an approval with or without a restart would find it.
func (c *Client) ReviewTask(ctx context.Context, id string, restart bool) (types.Task, error) {
	return call[types.Task](ctx, c, http.MethodGet, segment("tasks", id), restartQuery(restart), nil)
}

// StartTask retries a task, or has its machine scanned again: verb is retry or scan.
func (c *Client) StartTask(ctx context.Context, id, verb string, restart bool, shown types.ShownPower) (types.Task, error) {
	q := nonEmpty(map[string]string{"power": string(shown.Power)})
	if restart {
		q.Set("restart", "true")
	}
	if shown.Shutdowns != nil {
		q.Set("shutdowns", strconv.Itoa(*shown.Shutdowns))
	}
	return call[types.Task](ctx, c, http.MethodPost, segment("tasks", id, verb), q, nil)
}

// PlanAction says what an action would do to each machine, and changes nothing.
func (c *Client) PlanAction(ctx context.Context, a types.MachinesAction) (types.Outcomes, error) {
	a.DryRun = true
	return call[types.Outcomes](ctx, c, http.MethodPost, "machines/actions", nil, a)
}

func restartQuery(restart bool) url.Values {
	if !restart {
		return nil
	}
	return url.Values{"restart": {"true"}}
}
