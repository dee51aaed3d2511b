package client

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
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

// SiteRun tells how far the latest application of a site has got.
func (c *Client) SiteRun(ctx context.Context) (types.SiteRun, error) {
	return get[types.SiteRun](ctx, c, "site/run")
}

// SiteOptions are the parameters of POST /site/apply.
type SiteOptions struct {
	DryRun, Prune bool
	RunID         string

	Partial, RefuseRisky bool

	// Changes with cautions need AllowRisky, or the RisksHash of a dry run that had the same cautions.
	AllowRisky bool
	RisksHash  string
}

// ApplySite makes the cluster as a site says, or tells what that would change.
func (c *Client) ApplySite(ctx context.Context, s *site.Site, o SiteOptions) (report types.SiteReport, err error) {
	body, err := json.Marshal(s)
	if err != nil {
		return report, fmt.Errorf("failed to encode the site configuration: %w", err)
	}
	query := nonEmpty(map[string]string{"dry_run": strconv.FormatBool(o.DryRun), "prune": strconv.FormatBool(o.Prune), "run_id": o.RunID, "risks_hash": o.RisksHash})
	if o.AllowRisky {
		query.Set("allow_risky", "true")
	}
	if o.Partial {
		query.Set("partial", "true")
	}
	if o.RefuseRisky {
		query.Set("refuse_risky", "true")
	}
	err = c.send(ctx, http.MethodPost, "site/apply", query, "application/octet-stream", bytes.NewReader(body), &report)
	return report, err
}
