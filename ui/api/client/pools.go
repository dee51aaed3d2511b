package client

import (
	"context"
	"net/http"

	"github.com/lpmos/lpmos/ui/api/types"
)

// Pools lists the pools of machines.
func (c *Client) Pools(ctx context.Context) ([]types.MachinePool, error) {
	l, err := get[types.PoolList](ctx, c, "pools")
	return l.Pools, err
}

// Pool returns one of them.
func (c *Client) Pool(ctx context.Context, name string) (types.MachinePool, error) {
	return get[types.MachinePool](ctx, c, segment("pools", name))
}

// PutPool adds or replaces a pool, and approves nothing.
func (c *Client) PutPool(ctx context.Context, name string, p types.PoolChange) (types.MachinePool, error) {
	return call[types.MachinePool](ctx, c, http.MethodPut, segment("pools", name), nil, p)
}

// DeletePool deletes a pool.
func (c *Client) DeletePool(ctx context.Context, name string) error {
	return c.request(ctx, http.MethodDelete, segment("pools", name), nil, nil, nil)
}

// ReviewPool returns the disks that wait for a pool's approval.
func (c *Client) ReviewPool(ctx context.Context, name string) (types.Review, error) {
	return get[types.Review](ctx, c, segment("pools", name, "review"))
}

// ApprovePool approves rows of that review.
func (c *Client) ApprovePool(ctx context.Context, name string, a types.BatchApproval) (types.MachinePool, error) {
	return call[types.MachinePool](ctx, c, http.MethodPost, segment("pools", name, "approve"), nil, a)
}

// Allocate takes machines from a pool, all or none. It is safe to repeat if the request has a Key.
func (c *Client) Allocate(ctx context.Context, pool string, r types.AllocationRequest) (types.Allocated, error) {
	return call[types.Allocated](ctx, c, http.MethodPost, segment("pools", pool, "allocate"), nil, r)
}

// Extend gives an allocation another end.
func (c *Client) Extend(ctx context.Context, machine string, end types.AllocationEnd) (types.Machine, error) {
	return call[types.Machine](ctx, c, http.MethodPost, segment("machines", machine, "extend"), nil, end)
}

// Reassign gives a machine of a pool to a holder without erasing it.
func (c *Client) Reassign(ctx context.Context, machine string, r types.Reassignment) (types.Machine, error) {
	return call[types.Machine](ctx, c, http.MethodPost, segment("machines", machine, "reassign"), nil, r)
}

// Return hands a machine back to its pool, which erases it.
func (c *Client) Return(ctx context.Context, machine, allocationID string) (types.Machine, error) {
	return call[types.Machine](ctx, c, http.MethodPost, segment("machines", machine, "return"), nil, types.MachineReturn{AllocationID: allocationID})
}
