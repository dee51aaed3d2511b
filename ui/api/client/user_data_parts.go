package client

import (
	"context"
	"net/http"

	"github.com/lpmos/lpmos/ui/api/types"
)

// SplitUserData returns stored user data as plain text parts.
func (c *Client) SplitUserData(ctx context.Context, userData string) (types.UserDataParts, error) {
	return call[types.UserDataParts](ctx, c, http.MethodPost, "user-data/split", nil, types.UserData{UserData: userData})
}

// CombineUserData returns user data in which each of the parts takes effect.
func (c *Client) CombineUserData(ctx context.Context, parts []types.UserDataPart) (types.UserData, error) {
	return call[types.UserData](ctx, c, http.MethodPost, "user-data/combine", nil, types.UserDataParts{Parts: parts})
}
