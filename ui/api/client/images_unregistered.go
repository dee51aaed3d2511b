package client

import (
	"context"
	"net/http"

	"github.com/lpmos/lpmos/ui/api/types"
)

// UnregisteredImages lists the images that the node stores and the cluster's records do not know.
func (c *Client) UnregisteredImages(ctx context.Context) ([]types.UnregisteredImage, error) {
	list, err := get[types.UnregisteredImageList](ctx, c, "unregistered-images")
	return list.Images, err
}

// RegisterImage makes an unregistered image available for installs. The first 12 digits of the digest are enough.
func (c *Client) RegisterImage(ctx context.Context, digest string, r types.ImageRegistration) (types.Image, error) {
	return call[types.Image](ctx, c, http.MethodPost, segment("unregistered-images", digest), nil, r)
}

// DeleteUnregisteredImage deletes an unregistered image from the node.
func (c *Client) DeleteUnregisteredImage(ctx context.Context, digest string) error {
	return c.request(ctx, http.MethodDelete, segment("unregistered-images", digest), nil, nil, nil)
}
