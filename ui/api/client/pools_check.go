package client

import (
	"context"
	"net/http"

	"github.com/lpmos/lpmos/ui/api/types"
)

// CheckAllocation refuses a request that would fail even if all of the pool's machines were free. It changes nothing.
func (c *Client) CheckAllocation(ctx context.Context, pool string, r types.AllocationCheck) (types.AllocationChecked, error) {
	return call[types.AllocationChecked](ctx, c, http.MethodPost, segment("pools", pool, "check"), nil, r)
}

// CompleteAllocation protects an allocation from takeover. It is safe to repeat.
func (c *Client) CompleteAllocation(ctx context.Context, machine, allocationID string) (types.Machine, error) {
	body := types.AllocationCompletion{AllocationID: allocationID}
	return call[types.Machine](ctx, c, http.MethodPost, segment("machines", machine, "complete-allocation"), nil, body)
}
