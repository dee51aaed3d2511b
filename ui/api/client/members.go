package client

import (
	"context"
	"net/http"

	"github.com/lpmos/lpmos/ui/api/types"
)

// RenewCertificate makes a node renew its certificate.
func (c *Client) RenewCertificate(ctx context.Context, id string) (r types.Renewal, err error) {
	err = c.request(ctx, http.MethodPost, segment("cluster", "nodes", id, "renew"), nil, nil, &r)
	return r, err
}

// Introduce makes the node tell the member at an address where it is.
func (c *Client) Introduce(ctx context.Context, address string) error {
	return c.request(ctx, http.MethodPost, "cluster/introduce", nil, types.Introduction{Address: address}, nil)
}
