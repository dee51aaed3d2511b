package client

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strconv"

	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/site"
)

// ExportSite returns the site as YAML.
func (c *Client) ExportSite(ctx context.Context) ([]byte, error) {
	res, err := c.open(ctx, http.MethodGet, "site", nil, "", nil)
	if err != nil {
		return nil, err
	}
	defer func() { _ = res.Body.Close() }()
	return c.readAll(res.Body)
}

// ApplySite makes the cluster as a site says, or tells what that would change.
func (c *Client) ApplySite(ctx context.Context, s *site.Site, dryRun, prune bool) (report types.SiteReport, err error) {
	body, err := json.Marshal(s)
	if err != nil {
		return report, fmt.Errorf("encode the site: %w", err)
	}
	query := url.Values{"dry_run": {strconv.FormatBool(dryRun)}, "prune": {strconv.FormatBool(prune)}}
	err = c.send(ctx, http.MethodPost, "site/apply", query, "application/octet-stream", bytes.NewReader(body), &report)
	return report, err
}
