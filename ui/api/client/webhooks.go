package client

import (
	"context"
	"net/http"

	"github.com/lpmos/lpmos/ui/api"
)

// Webhooks lists the webhooks.
func (c *Client) Webhooks(ctx context.Context) ([]api.Webhook, error) {
	var list api.WebhookList
	err := c.request(ctx, http.MethodGet, "webhooks", nil, nil, &list)
	return list.Webhooks, err
}

// PutWebhook adds or replaces a webhook, and returns it with its new secret.
func (c *Client) PutWebhook(ctx context.Context, name, url string) (w api.Webhook, err error) {
	err = c.request(ctx, http.MethodPut, segment("webhooks", name), nil, api.WebhookTarget{URL: url}, &w)
	return w, err
}

// DeleteWebhook deletes a webhook.
func (c *Client) DeleteWebhook(ctx context.Context, name string) error {
	return c.request(ctx, http.MethodDelete, segment("webhooks", name), nil, nil, nil)
}
