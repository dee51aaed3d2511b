package client

import (
	"context"
	"io"
	"net/http"
	"net/url"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// Profiles lists what machines can be booted into once.
func (c *Client) Profiles(ctx context.Context) ([]types.Profile, error) {
	l, err := get[types.ProfileList](ctx, c, "profiles")
	return l.Profiles, err
}

// Profile is one of them.
func (c *Client) Profile(ctx context.Context, name string) (types.Profile, error) {
	return get[types.Profile](ctx, c, segment("profiles", name))
}

// UploadProfileFile sends a file for a profile.
func (c *Client) UploadProfileFile(ctx context.Context, name string, file io.Reader) (f fleet.ProfileFile, err error) {
	err = c.send(ctx, http.MethodPost, "profile-files", url.Values{"name": {name}}, "application/octet-stream", file, &f)
	return f, err
}

// PutProfile creates or replaces a profile.
func (c *Client) PutProfile(ctx context.Context, w types.ProfileRequest) (types.Profile, error) {
	return call[types.Profile](ctx, c, http.MethodPost, "profiles", nil, w)
}

// DeleteProfile removes one.
func (c *Client) DeleteProfile(ctx context.Context, name string) error {
	return c.request(ctx, http.MethodDelete, segment("profiles", name), nil, nil, nil)
}

// PreviewBoot is a dry run of a one-time boot.
func (c *Client) PreviewBoot(ctx context.Context, machine, profile, disk string, alsoDisks ...string) (types.BootPreview, error) {
	q := url.Values{"profile": {profile}, "also_disk": alsoDisks}
	if disk != "" {
		q.Set("disk", disk)
	}
	return call[types.BootPreview](ctx, c, http.MethodGet, segment("machines", machine, "boot"), q, nil)
}

// AskBoot has a machine boot a profile once.
func (c *Client) AskBoot(ctx context.Context, machine string, w types.BootRequest) (types.Machine, error) {
	return call[types.Machine](ctx, c, http.MethodPost, segment("machines", machine, "boot"), nil, w)
}

// CancelBoot cancels a one-time boot.
func (c *Client) CancelBoot(ctx context.Context, machine string) (types.Machine, error) {
	return call[types.Machine](ctx, c, http.MethodDelete, segment("machines", machine, "boot"), nil, nil)
}

// SetEveryBoot has a machine boot a profile every time.
func (c *Client) SetEveryBoot(ctx context.Context, machine string, w types.EveryBootRequest) (types.Machine, error) {
	return call[types.Machine](ctx, c, http.MethodPut, segment("machines", machine, "every-boot"), nil, w)
}

// EndEveryBoot ends that.
func (c *Client) EndEveryBoot(ctx context.Context, machine string) (types.Machine, error) {
	return call[types.Machine](ctx, c, http.MethodDelete, segment("machines", machine, "every-boot"), nil, nil)
}
