package client

import (
	"context"

	"github.com/lpmos/lpmos/ui/api"
)

// Authority returns the cluster's certificate authority.
func (c *Client) Authority(ctx context.Context) (api.Authority, error) {
	return get[api.Authority](ctx, c, "cluster/authority")
}
