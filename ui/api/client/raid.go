package client

import (
	"context"
	"net/http"

	"github.com/lpmos/lpmos/ui/api/types"
)

// RAID returns the stored reading of a machine's controllers, volumes and drives.
func (c *Client) RAID(ctx context.Context, machine string) (types.RAID, error) {
	return get[types.RAID](ctx, c, segment("machines", machine, "raid"))
}

// ReadRAID reads the selected machines' BMCs. Check Fresh and Problem in each result.
func (c *Client) ReadRAID(ctx context.Context, query types.RAIDQuery) (types.RAIDReadings, error) {
	return call[types.RAIDReadings](ctx, c, http.MethodPost, "raid-readings", nil, query)
}
