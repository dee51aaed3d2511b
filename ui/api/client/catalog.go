package client

import (
	"context"
	"net/http"

	"github.com/lpmos/lpmos/ui/api/types"
)

// Catalog lists the systems that can be imported by name.
func (c *Client) Catalog(ctx context.Context) ([]types.CatalogEntry, error) {
	l, err := get[types.CatalogList](ctx, c, "catalog")
	return l.Entries, err
}

// CheckCatalog lets the node ask for the newest builds of the named systems, or else of those it has.
func (c *Client) CheckCatalog(ctx context.Context, names []string) ([]types.CatalogEntry, error) {
	l, err := call[types.CatalogList](ctx, c, http.MethodPost, "catalog/check", nil, types.CatalogCheck{Names: names})
	return l.Entries, err
}

// ChooseImage tells which image a name means for some machines.
func (c *Client) ChooseImage(ctx context.Context, q types.ImageQuestion) (types.ImageChoice, error) {
	return call[types.ImageChoice](ctx, c, http.MethodPost, "catalog/choose", nil, q)
}

// ImportFromCatalog lets the node import the newest build of a system.
func (c *Client) ImportFromCatalog(ctx context.Context, o types.CatalogOrder) (types.CatalogImport, error) {
	return call[types.CatalogImport](ctx, c, http.MethodPost, "catalog/import", nil, o)
}
