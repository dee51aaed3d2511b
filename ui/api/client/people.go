package client

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/lpmos/lpmos/ui/api/types"
)

// SignIn opens a session and gives its key.
func (c *Client) SignIn(ctx context.Context, s types.SignIn) (types.Who, Key, error) {
	return c.enter(ctx, "session", s)
}

// SetUp creates the first administrator and opens a session.
func (c *Client) SetUp(ctx context.Context, s types.SetUp) (types.Who, Key, error) {
	return c.enter(ctx, "setup", s)
}

func (c *Client) enter(ctx context.Context, path string, in any) (who types.Who, k Key, err error) {
	body, err := json.Marshal(in)
	if err != nil {
		return who, k, fmt.Errorf("failed to encode the request: %w", err)
	}
	res, err := c.open(ctx, http.MethodPost, path, nil, "application/json", bytes.NewReader(body))
	if err != nil {
		return who, k, err
	}
	defer res.Body.Close()
	answer, err := c.readAll(res.Body)
	if err != nil {
		return who, k, err
	}
	if err := json.Unmarshal(answer, &who); err != nil {
		return who, k, fmt.Errorf("invalid response from node %s: %w", c.Name(), err)
	}
	for _, cookie := range res.Cookies() {
		if strings.Contains(cookie.Name, "lpmos") && cookie.Value != "" {
			return who, Key{Cookie: cookie}, nil
		}
	}
	return who, k, errors.New("the node returned no session")
}

// SignOut ends the session.
func (c *Client) SignOut(ctx context.Context) error {
	return c.request(ctx, http.MethodDelete, "session", nil, nil, nil)
}

// WhoAmI is who the node takes the client for.
func (c *Client) WhoAmI(ctx context.Context) (types.Who, error) {
	return get[types.Who](ctx, c, "session")
}

// NewLoginCode makes a code that signs in once: the user of this name, or an
// administrator without an account.
func (c *Client) NewLoginCode(ctx context.Context, user string) (types.SignInCode, error) {
	return call[types.SignInCode](ctx, c, http.MethodPost, "login-links", nil, types.LinkFor{User: user})
}

// NewSetupCode returns a code for creating the first administrator.
func (c *Client) NewSetupCode(ctx context.Context) (types.SignInCode, error) {
	return call[types.SignInCode](ctx, c, http.MethodPost, "setup-codes", nil, nil)
}

// Users lists every user.
func (c *Client) Users(ctx context.Context) ([]types.User, error) {
	l, err := get[types.UserList](ctx, c, "users")
	return l.Users, err
}

// CreateUser creates a user.
func (c *Client) CreateUser(ctx context.Context, n types.NewUser) (types.User, error) {
	return call[types.User](ctx, c, http.MethodPost, "users", nil, n)
}

// ChangeUser changes the user of this name or id.
func (c *Client) ChangeUser(ctx context.Context, user string, change types.UserChange) (types.User, error) {
	return call[types.User](ctx, c, http.MethodPatch, segment("users", user), nil, change)
}

// ChangePassword changes the caller's own password, which ends the session.
func (c *Client) ChangePassword(ctx context.Context, p types.NewPassword) error {
	return c.request(ctx, http.MethodPost, "me/password", nil, p, nil)
}

// DeleteUser deletes a user.
func (c *Client) DeleteUser(ctx context.Context, user string) error {
	return c.request(ctx, http.MethodDelete, segment("users", user), nil, nil, nil)
}

// APITokens lists every API token.
func (c *Client) APITokens(ctx context.Context) ([]types.APIToken, error) {
	l, err := get[types.APITokenList](ctx, c, "tokens")
	return l.Tokens, err
}

// APITokensWithExpired also lists the expired tokens that the cluster still knows.
func (c *Client) APITokensWithExpired(ctx context.Context) ([]types.APIToken, error) {
	l, err := call[types.APITokenList](ctx, c, http.MethodGet, "tokens", map[string][]string{"expired": {"true"}}, nil)
	return l.Tokens, err
}

// CreateAPIToken creates an API token.
func (c *Client) CreateAPIToken(ctx context.Context, n types.NewAPIToken) (types.CreatedAPIToken, error) {
	return call[types.CreatedAPIToken](ctx, c, http.MethodPost, "tokens", nil, n)
}

// RevokeAPIToken ends the API token of this id or name.
func (c *Client) RevokeAPIToken(ctx context.Context, token string) error {
	return c.request(ctx, http.MethodDelete, segment("tokens", token), nil, nil, nil)
}

// Sessions lists who is signed in.
func (c *Client) Sessions(ctx context.Context) ([]types.Session, error) {
	l, err := get[types.SessionList](ctx, c, "sessions")
	return l.Sessions, err
}

// EndSession ends the session of this id.
func (c *Client) EndSession(ctx context.Context, id string) error {
	return c.request(ctx, http.MethodDelete, segment("sessions", id), nil, nil, nil)
}

// ExportAudit writes the whole audit, the oldest record first, one JSON document a line.
func (c *Client) ExportAudit(ctx context.Context, w io.Writer) error {
	return c.exportAudit(ctx, w, nil)
}

// ExportStoredAudit is ExportAudit without the sentences that no hash covers.
func (c *Client) ExportStoredAudit(ctx context.Context, w io.Writer) error {
	return c.exportAudit(ctx, w, url.Values{"stored": {"true"}})
}

func (c *Client) exportAudit(ctx context.Context, w io.Writer, query url.Values) error {
	res, err := c.open(ctx, http.MethodGet, "audit/export", query, "", nil)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	if _, err := io.Copy(w, res.Body); err != nil {
		return fmt.Errorf("failed to read the audit log from node %s: %w", c.Name(), err)
	}
	return nil
}
