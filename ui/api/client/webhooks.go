package client

import (
	"context"
	"net/http"

	"github.com/lpmos/lpmos/ui/api/types"
)

// Webhooks lists the webhooks.
func (c *Client) Webhooks(ctx context.Context) ([]types.Webhook, error) {
	var list types.WebhookList
	err := c.request(ctx, http.MethodGet, "webhooks", nil, nil, &list)
	return list.Webhooks, err
}

// PutWebhook adds a webhook, and returns it with its secret.
func (c *Client) PutWebhook(ctx context.Context, name, url string, events ...string) (w types.Webhook, err error) {
	err = c.request(ctx, http.MethodPut, segment("webhooks", name), nil, types.WebhookTarget{URL: url, Events: events}, &w)
	return w, err
}

// ReplaceWebhook is PutWebhook even if the name is taken. Without events, an existing webhook keeps its choice.
func (c *Client) ReplaceWebhook(ctx context.Context, name, url string, events ...string) (types.Webhook, error) {
	return call[types.Webhook](ctx, c, http.MethodPut, segment("webhooks", name), nil, types.WebhookTarget{URL: url, Events: events, Replace: true})
}

// ChooseWebhookEvents changes what a webhook is sent.
func (c *Client) ChooseWebhookEvents(ctx context.Context, name string, events []string) (w types.Webhook, err error) {
	err = c.request(ctx, http.MethodPatch, segment("webhooks", name), nil, types.WebhookChange{Events: events}, &w)
	return w, err
}

// WebhookEvents lists what a webhook can choose from.
func (c *Client) WebhookEvents(ctx context.Context) (events types.WebhookEvents, err error) {
	err = c.request(ctx, http.MethodGet, "webhook-events", nil, nil, &events)
	return events, err
}

// TestWebhook has the node send one request to a webhook.
func (c *Client) TestWebhook(ctx context.Context, name string) (test types.WebhookTest, err error) {
	err = c.request(ctx, http.MethodPost, segment("webhooks", name)+"/test", nil, nil, &test)
	return test, err
}

// DeleteWebhook deletes a webhook.
func (c *Client) DeleteWebhook(ctx context.Context, name string) error {
	return c.request(ctx, http.MethodDelete, segment("webhooks", name), nil, nil, nil)
}
