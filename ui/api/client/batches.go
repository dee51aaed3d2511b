package client

import (
	"context"
	"net/http"

	"github.com/lpmos/lpmos/ui/api/types"
)

// Presets lists every preset.
func (c *Client) Presets(ctx context.Context) ([]types.Preset, error) {
	l, err := get[types.PresetList](ctx, c, "presets")
	return l.Presets, err
}

// Preset returns one preset. Only operators get its user data.
func (c *Client) Preset(ctx context.Context, name string) (types.Preset, error) {
	return get[types.Preset](ctx, c, segment("presets", name))
}

// PutPreset creates or replaces a preset.
func (c *Client) PutPreset(ctx context.Context, p types.Preset) (types.Preset, error) {
	return call[types.Preset](ctx, c, http.MethodPut, segment("presets", p.Name), nil, p)
}

// DeletePreset deletes a preset.
func (c *Client) DeletePreset(ctx context.Context, name string) error {
	return c.request(ctx, http.MethodDelete, segment("presets", name), nil, nil, nil)
}

// PlanBatch says what a batch would erase and write.
func (c *Client) PlanBatch(ctx context.Context, r types.BatchRequest) (types.Review, error) {
	return call[types.Review](ctx, c, http.MethodPost, "batches/plan", nil, r)
}

// RequestAgent makes, renews or withdraws requests to boot the agent.
func (c *Client) RequestAgent(ctx context.Context, r types.AgentRequests) error {
	return c.request(ctx, http.MethodPost, "agent-requests", nil, r, nil)
}

// OwnSettings returns the settings that an install of the machines with OwnSettings starts from.
func (c *Client) OwnSettings(ctx context.Context, machines types.Selection) (types.OwnSettings, error) {
	return call[types.OwnSettings](ctx, c, http.MethodPost, "batches/settings", nil, machines)
}

// CreateBatch creates a batch and approves its plans.
func (c *Client) CreateBatch(ctx context.Context, b types.NewBatch) (types.Batch, error) {
	return call[types.Batch](ctx, c, http.MethodPost, "batches", nil, b)
}

// Batches lists batches, newest first.
func (c *Client) Batches(ctx context.Context) ([]types.Batch, error) {
	l, err := get[types.BatchList](ctx, c, "batches")
	return l.Batches, err
}

// Batch returns one batch with its machines.
func (c *Client) Batch(ctx context.Context, id string) (types.Batch, error) {
	return get[types.Batch](ctx, c, segment("batches", id))
}

// ReviewBatch returns the plans of a batch that wait for an approval.
func (c *Client) ReviewBatch(ctx context.Context, id string, restart bool) (types.Review, error) {
	return call[types.Review](ctx, c, http.MethodGet, segment("batches", id, "review"), restartQuery(restart), nil)
}

// ApproveBatch approves plans that ReviewBatch returned.
func (c *Client) ApproveBatch(ctx context.Context, id string, a types.BatchApproval) (types.Batch, error) {
	return call[types.Batch](ctx, c, http.MethodPost, segment("batches", id, "approve"), nil, a)
}

// CancelBatch cancels the open tasks of a batch.
func (c *Client) CancelBatch(ctx context.Context, id string) (types.Batch, error) {
	return call[types.Batch](ctx, c, http.MethodPost, segment("batches", id, "cancel"), nil, nil)
}

// CancelBatchIf is CancelBatch with a precondition. The machines whose tasks continue still have a Cancellation.
func (c *Client) CancelBatchIf(ctx context.Context, id string, r types.CancelRequest) (types.Batch, error) {
	return call[types.Batch](ctx, c, http.MethodPost, segment("batches", id, "cancel"), nil, r)
}

// RejectBatch rejects the plans that wait in a batch.
func (c *Client) RejectBatch(ctx context.Context, id string) (types.Batch, error) {
	return call[types.Batch](ctx, c, http.MethodPost, segment("batches", id, "reject"), nil, nil)
}

// SteerBatch pauses or resumes a rolling batch. The action is fleet.BatchPause, BatchResume or BatchSkip.
func (c *Client) SteerBatch(ctx context.Context, id, action string) (types.Batch, error) {
	return call[types.Batch](ctx, c, http.MethodPost, segment("batches", id, action), nil, nil)
}
