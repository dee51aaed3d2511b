package client

import (
	"context"
	"net/http"
	"net/url"

	"github.com/lpmos/lpmos/ui/api/types"
)

// Power starts a power request. It is over when the machine's Power.Doing is empty.
func (c *Client) Power(ctx context.Context, id string, r types.PowerRequest) (types.Machine, error) {
	return call[types.Machine](ctx, c, http.MethodPost, segment("machines", id, "power"), nil, r)
}

// BMC returns the settings of a machine's BMC.
func (c *Client) BMC(ctx context.Context, id string) (types.MachineBMC, error) {
	return call[types.MachineBMC](ctx, c, http.MethodGet, segment("machines", id, "bmc"), nil, nil)
}

// SetBMC changes those settings, and has the node try them.
func (c *Client) SetBMC(ctx context.Context, id string, change types.BMCChange) (types.MachineBMC, error) {
	return call[types.MachineBMC](ctx, c, http.MethodPut, segment("machines", id, "bmc"), nil, change)
}

// DeleteBMC forgets a machine's BMC with its password.
func (c *Client) DeleteBMC(ctx context.Context, id string) error {
	return c.request(ctx, http.MethodDelete, segment("machines", id, "bmc"), nil, nil, nil)
}

// BMCNetworks lists the networks in which BMCs may be contacted.
func (c *Client) BMCNetworks(ctx context.Context) ([]types.BMCNetwork, error) {
	l, err := call[types.BMCNetworkList](ctx, c, http.MethodGet, "bmc-networks", nil, nil)
	return l.Networks, err
}

// PutBMCNetwork adds a BMC network, or changes its default user and password.
func (c *Client) PutBMCNetwork(ctx context.Context, change types.BMCNetworkChange) (types.BMCNetwork, error) {
	return call[types.BMCNetwork](ctx, c, http.MethodPut, "bmc-networks", nil, change)
}

// DeleteBMCNetwork removes a BMC network.
func (c *Client) DeleteBMCNetwork(ctx context.Context, network string) error {
	return c.request(ctx, http.MethodDelete, "bmc-networks", url.Values{"network": {network}}, nil, nil)
}
