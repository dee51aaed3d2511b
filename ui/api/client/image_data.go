package client

import (
	"context"
	"io"
	"net/http"
)

// ImageData opens "manifest/DIGEST" or "chunk/DIGEST" of the node's image store.
func (c *Client) ImageData(ctx context.Context, path string) (io.ReadCloser, error) {
	res, err := c.open(ctx, http.MethodGet, "image-data/"+path, nil, "", nil)
	if err != nil {
		return nil, err
	}
	return res.Body, nil
}
