package client

import (
	"context"
	"net/http"

	"github.com/lpmos/lpmos/ui/api/types"
)

// DiscoverBMCs starts a search of a network.
func (c *Client) DiscoverBMCs(ctx context.Context, r types.BMCDiscoveryRequest) (types.BMCDiscovery, error) {
	return call[types.BMCDiscovery](ctx, c, http.MethodPost, "bmc-discoveries", nil, r)
}

// Discovery returns how far a search has come.
func (c *Client) Discovery(ctx context.Context, id string) (types.BMCDiscovery, error) {
	return get[types.BMCDiscovery](ctx, c, segment("bmc-discoveries", id))
}

// LogInToDiscovered starts the logins at hosts that a search has found.
func (c *Client) LogInToDiscovered(ctx context.Context, id string, login types.BMCLogin) (types.BMCDiscovery, error) {
	return call[types.BMCDiscovery](ctx, c, http.MethodPost, segment("bmc-discoveries", id, "login"), nil, login)
}

// ConfirmDiscovery stores what a search shows, provided that this is its number of changes.
func (c *Client) ConfirmDiscovery(ctx context.Context, id string, changes int) (types.BMCDiscovery, error) {
	return call[types.BMCDiscovery](ctx, c, http.MethodPost, segment("bmc-discoveries", id, "confirm"), nil, types.BMCConfirmation{Changes: changes})
}

// EndDiscovery stops a search and has the node forget it.
func (c *Client) EndDiscovery(ctx context.Context, id string) error {
	return c.request(ctx, http.MethodDelete, segment("bmc-discoveries", id), nil, nil, nil)
}

// MatchBMCPasswords assigns the rows of a delivery list to the hosts of a finished scan. LogInToDiscovered then
// sends each host its own password.
func (c *Client) MatchBMCPasswords(ctx context.Context, id string, list []types.BMCPassword) (types.BMCDiscovery, error) {
	return call[types.BMCDiscovery](ctx, c, http.MethodPost, segment("bmc-discoveries", id, "passwords"), nil, types.BMCPasswords{Passwords: list})
}

// EnableIPMI enables IPMI over LAN on a machine's Redfish BMC, which exposes its passwords to offline cracking.
func (c *Client) EnableIPMI(ctx context.Context, machineID string) (types.IPMIResult, error) {
	return call[types.IPMIResult](ctx, c, http.MethodPost, segment("machines", machineID, "bmc", "enable-ipmi"), nil, nil)
}
