package client

import (
	"context"
	"net/http"
	"strings"

	"github.com/lpmos/lpmos/ui/api/types"
)

// SSO returns the settings of the identity provider.
func (c *Client) SSO(ctx context.Context) (types.SSOStatus, error) {
	return get[types.SSOStatus](ctx, c, "sso")
}

// PutSSO sets the identity provider.
func (c *Client) PutSSO(ctx context.Context, change types.SSOChange) (types.SSOStatus, error) {
	return call[types.SSOStatus](ctx, c, http.MethodPut, "sso", nil, change)
}

// DeleteSSO removes the identity provider.
func (c *Client) DeleteSSO(ctx context.Context) error {
	return c.request(ctx, http.MethodDelete, "sso", nil, nil, nil)
}

// CheckSSO has the node contact the identity provider.
func (c *Client) CheckSSO(ctx context.Context) (types.SSOCheck, error) {
	return call[types.SSOCheck](ctx, c, http.MethodPost, "sso/check", nil, nil)
}

// BeginSSOTest returns the ticket for a test of a sign-in.
func (c *Client) BeginSSOTest(ctx context.Context) (types.SSOTestTicket, error) {
	return call[types.SSOTestTicket](ctx, c, http.MethodPost, "sso/tests", nil, nil)
}

// SSOTest returns what has come of it so far.
func (c *Client) SSOTest(ctx context.Context, ticket string) (types.SSOTest, error) {
	return get[types.SSOTest](ctx, c, segment("sso", "tests", ticket))
}

// SwitchLocalAccounts switches passwords on or off.
func (c *Client) SwitchLocalAccounts(ctx context.Context, enabled bool) (types.SSOStatus, error) {
	return call[types.SSOStatus](ctx, c, http.MethodPut, "sso/local-accounts", nil, types.LocalAccounts{Enabled: enabled})
}

// TieUser ties a local account to a user of the identity provider, or with an empty one unties it.
func (c *Client) TieUser(ctx context.Context, local, to string) (types.User, error) {
	return call[types.User](ctx, c, http.MethodPut, segment("users", local)+"/tie", nil, types.UserTie{To: to})
}

// TerminalLink returns the URL to open in a browser to sign a terminal in through the identity provider.
func TerminalLink(dashboard, challenge string) string {
	return strings.TrimSuffix(dashboard, "/") + "/#terminal=" + challenge
}
