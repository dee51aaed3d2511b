package client

import (
	"context"

	"github.com/lpmos/lpmos/ui/api/types"
)

// Authority returns the cluster's certificate authority.
func (c *Client) Authority(ctx context.Context) (types.Authority, error) {
	return get[types.Authority](ctx, c, "cluster/authority")
}
