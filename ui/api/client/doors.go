package client

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/ui/api/types"
)

// DraftMedium returns the settings that a machine's boot ISO would be built with.
func (c *Client) DraftMedium(ctx context.Context, machine string) (types.Medium, error) {
	return get[types.Medium](ctx, c, segment("machines", machine, "medium"))
}

// MakeMedium writes an ISO that starts the agent on the machine, once.
func (c *Client) MakeMedium(ctx context.Context, machine string, medium types.Medium, to io.Writer) error {
	res, err := c.open(ctx, http.MethodPost, segment("machines", machine, "medium"), nil, "application/json", strings.NewReader(plain.JSON(medium)))
	if err != nil {
		return err
	}
	defer func() { _ = res.Body.Close() }()
	_, err = io.Copy(to, res.Body)
	return err
}

// TakeoverAgent returns the agent for a running Linux.
func (c *Client) TakeoverAgent(ctx context.Context, arch string) ([]byte, error) {
	res, err := c.open(ctx, http.MethodGet, segment("takeover", "agent"), url.Values{"arch": {arch}}, "", nil)
	if err != nil {
		return nil, err
	}
	defer func() { _ = res.Body.Close() }()
	return c.readAll(res.Body)
}

// BeginTakeover returns the request that has that agent read its machine.
func (c *Client) BeginTakeover(ctx context.Context) (types.Takeover, error) {
	return get[types.Takeover](ctx, c, segment("takeover"))
}

// Survey records its answer.
func (c *Client) Survey(ctx context.Context, survey types.Survey) (types.Machine, error) {
	return call[types.Machine](ctx, c, http.MethodPost, segment("takeover", "survey"), nil, survey)
}

// StartTakeover returns the request that has it shut the system down for a task, or what that still waits for.
func (c *Client) StartTakeover(ctx context.Context, task string, ask types.TakeoverAsk) (types.Takeover, error) {
	return call[types.Takeover](ctx, c, http.MethodPost, segment("tasks", task, "takeover"), nil, ask)
}
